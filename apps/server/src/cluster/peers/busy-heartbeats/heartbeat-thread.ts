import type { Control, Hello } from '@dle/net';
import type { MemberTls } from '../../../base/security/credentials.js';
import type { BusyCounters } from '../../../base/shared/busy.js';
import type { Waits } from '../../../base/shared/waits.js';

/* The messages between the main thread of a node and its heartbeat thread. */

/** The settings of the heartbeat thread, which never change while it runs. */
export interface BeatSettings extends BusyCounters, Pick<Waits, 'beatMs' | 'maxBusyMs'> {
  readonly hello: Hello;
  readonly connectTimeoutMs: number;
}

/** Another member, and where to reach it. */
export interface BusyHeartbeatTarget {
  readonly id: number;
  readonly instance: string;
  readonly addresses: readonly string[];
  /**
   * Rises when the main thread loses its connection, so that the heartbeat thread reconnects too.
   */
  readonly losses: number;
}

export interface BusyHeartbeatState {
  readonly targets: readonly BusyHeartbeatTarget[];
  /** The Raft message that serves as a busy heartbeat, without `to`. Undefined without Raft. */
  readonly beat: (Control & { readonly term: number }) | undefined;
  /** A quorum is a majority of each of these lists. */
  readonly voters: readonly (readonly number[])[];
}

/** A message from the main thread to the heartbeat thread. Session ids are Latin-1 text. */
export type BusyHeartbeatOrder =
  | { readonly type: 'state'; readonly state: BusyHeartbeatState }
  | { readonly type: 'tls'; readonly tls: MemberTls }
  | { readonly type: 'sessionsLive'; readonly ids: readonly string[] }
  | { readonly type: 'sessionOver'; readonly id: string }
  | { readonly type: 'noSessions' }
  | { readonly type: 'wake' };

/**
 * A message from the heartbeat thread: the id of a session that it has renewed, or the members that
 * it is connected to.
 */
export type BusyHeartbeatNews = string | { readonly linked: readonly number[] };

/** One end of the channel between the two threads. */
export interface ThreadPort<In, Out> {
  /** The other end can take the message as soon as this call returns. */
  post(message: Out): void;
  /** Sets the listener. It gets each message in a later turn, or within `drain`. */
  listen(listener: (message: In) => void): void;
  /** Passes all messages that have been posted so far to the listener. */
  drain(): void;
}

/** The heartbeat thread as the main thread sees it. */
export interface BusyHeartbeatThread extends ThreadPort<BusyHeartbeatNews, BusyHeartbeatOrder> {
  stop(): Promise<void>;
}

/**
 * Starts a thread that runs a `BusyHeartbeatSender`. If the thread ends by itself, `failed` is
 * called later.
 */
export type StartBeatThread = (
  settings: BeatSettings,
  failed: (thrown: unknown) => void,
) => BusyHeartbeatThread;
