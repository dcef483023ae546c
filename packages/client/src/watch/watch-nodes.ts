import type { Reply } from '@dle/net';
import { parseStatus, statusRequest } from '@dle/protocol';
import type { Calls } from '../transport/calls.js';
import type { NodeConnection } from '../transport/node-connection.js';

/** Timeout for asking a member that the client does not usually ask, in milliseconds. */
export const ASK_OTHERS_MS = 3_000;

/** A connection that stays open until `release` is called. */
export interface HeldConnection {
  readonly connection: NodeConnection;
  readonly release: () => Promise<void>;
}

/**
 * The connections and the member list that a client's watches share, so that thousands of watches
 * can move to other members at once.
 */
export class WatchNodes {
  /** Number of watches that have begun and not ended. */
  watches = 0;
  readonly #calls: Calls;
  readonly #held = new Map<string, HeldConnection & { users: number }>();
  #asking: Promise<string[]> | undefined;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Returns the addresses of all members. */
  addresses(): Promise<string[]> {
    const parse = ({ control }: Reply) => parseStatus(control).members.map((one) => one.address);
    const request = { name: 'watch', envelope: statusRequest(), idempotent: true, anyNode: true };
    this.#asking ??= this.#calls
      .perform({ ...request, parse }, { timeoutMs: ASK_OTHERS_MS })
      .finally(() => {
        this.#asking = undefined;
      });
    return this.#asking;
  }

  hold(address: string): HeldConnection {
    const { pool } = this.#calls.components;
    const held = this.#held.get(address) ?? { ...pool.acquire(address, false), users: 0 };
    this.#held.set(address, held);
    held.users++;
    const release = async (): Promise<void> => {
      if (--held.users > 0) return;
      this.#held.delete(address);
      await held.release();
    };
    return { connection: held.connection, release };
  }
}
