import type { Clock } from '@dle/common';
import { doubledDelay, sleep } from '@dle/common/internal';
import type { Socket } from '@dle/net';
import type { SharedDirectory } from '@dle/storage/internal/sharing';
import type { ServedNode } from './options.js';

/** The backoff between two checks whether the sessions of a client have ended, in milliseconds. */
const RECHECK_MS = [4, 500] as const;

export interface ClientWatchComponents {
  readonly clock: Clock;
  readonly shared: SharedDirectory<Socket>;
  readonly node: ServedNode;
  /** Aborts when the node closes. */
  readonly signal: AbortSignal;
}

/** Lets the locks of a client of a directory pass on as soon as its process has ended. */
export class ClientWatch {
  readonly #components: ClientWatchComponents;
  /** The clients to whose sockets the node stays connected. */
  readonly #watched = new Set<number>();
  /** The clients that are gone, and may still have sessions. */
  readonly #gone = new Set<number>();
  #isDue = false;
  #isReviewing = false;

  constructor(components: ClientWatchComponents) {
    this.#components = components;
  }

  /** To be called whenever a client may be without a connection. */
  review(): void {
    this.#isDue = true;
    if (!this.#isReviewing) void this.#review();
  }

  /** It asks one client at a time, so that any number of them take one descriptor. */
  async #review(): Promise<void> {
    const { shared, node, signal } = this.#components;
    this.#isReviewing = true;
    while (this.#isDue && !signal.aborted) {
      this.#isDue = false;
      for (const mark of await shared.clients()) {
        if (signal.aborted || this.#watched.has(mark) || this.#gone.has(mark)) continue;
        if (await shared.isGone(mark)) void this.#endSessions(mark);
        // `Admission` leaves a descriptor for this beside each connection of a directory.
        else if (this.#watched.size < node.maxConnections / 2) void this.#watch(mark);
      }
    }
    this.#isReviewing = false;
  }

  /** The system closes the sockets of a process in any order, so a client may be about to go. */
  async #watch(mark: number): Promise<void> {
    const { shared, signal } = this.#components;
    this.#watched.add(mark);
    const isGone = await shared.untilGone(mark, signal);
    this.#watched.delete(mark);
    if (isGone) await this.#endSessions(mark);
  }

  async #endSessions(mark: number): Promise<void> {
    const { clock, shared, node, signal } = this.#components;
    this.#gone.add(mark);
    for (let attempt = 0; !signal.aborted; attempt++) {
      if (node.consensus?.coordinator.endSessionsOf(mark) === true) {
        shared.forgetClient(mark);
        break;
      }
      // This process may end before it checks again, and should leave no socket.
      if (attempt === 0) shared.markGone(mark);
      await sleep(clock, doubledDelay(...RECHECK_MS, attempt), signal);
    }
    this.#gone.delete(mark);
  }
}
