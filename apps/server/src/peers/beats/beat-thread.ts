import type { Control, Hello } from '@dle/net';
import type { MemberTls } from '../../security/credentials.js';
import type { BusyCounters } from '../../shared/busy.js';
import type { Waits } from '../../shared/waits.js';

/* What the main thread of a node and its thread for beats tell each other. */

/** What never changes while the thread runs. */
export interface BeatSettings extends BusyCounters, Pick<Waits, 'beatMs' | 'maxBusyMs'> {
  readonly hello: Hello;
  readonly connectTimeoutMs: number;
}

/** Another member, and where to reach it. */
export interface BeatTarget {
  readonly id: number;
  readonly instance: string;
  readonly addresses: readonly string[];
  /** Changes when the main thread has lost its connection, so the thread opens a new one too. */
  readonly losses: number;
}

export interface BeatState {
  readonly targets: readonly BeatTarget[];
  /** The Raft message that serves as a beat, without its receiver. Undefined without Raft. */
  readonly beat: (Control & { readonly term: number }) | undefined;
  /** A quorum is a majority of each of these lists. */
  readonly voters: readonly (readonly number[])[];
}

/** From the main thread. Ids of sessions are text in Latin-1. */
export type BeatOrder =
  | { readonly type: 'state'; readonly state: BeatState }
  | { readonly type: 'tls'; readonly tls: MemberTls }
  | { readonly type: 'sessionsLive'; readonly ids: readonly string[] }
  | { readonly type: 'sessionOver'; readonly id: string }
  | { readonly type: 'noSessions' }
  | { readonly type: 'wake' };

/** From the thread: the id of a session that it has renewed, or the members that beats can reach. */
export type BeatNews = string | { readonly linked: readonly number[] };

/** One end of the channel between the two threads. */
export interface ThreadPort<In, Out> {
  /** The other end can take the message as soon as this call returns. */
  post(message: Out): void;
  /** Sets the listener. It gets each message in a later turn, or within `drain`. */
  listen(listener: (message: In) => void): void;
  /** Passes all messages that have been posted so far to the listener. */
  drain(): void;
}

/** The thread as the main thread sees it. */
export interface BeatThread extends ThreadPort<BeatNews, BeatOrder> {
  stop(): Promise<void>;
}

/** Starts a thread that runs a `Beater`. If it ends by itself, `failed` is called later. */
export type StartBeatThread = (
  settings: BeatSettings,
  failed: (thrown: unknown) => void,
) => BeatThread;
