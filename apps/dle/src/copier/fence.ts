import { DleError } from '@dle/common';
import type { Connection, Words } from './connection.js';
import { RemoteClock } from './expiry.js';
import { Refused, type Reply } from './replies.js';

/**
 * The key of the fence. All runs use the same one, so each run also aborts the pending writes of
 * earlier runs.
 */
const NAME = 'dle-import-fence';
/**
 * A name that is derived from a key uses at most this many of its bytes, which leaves room for a
 * suffix.
 */
export const PREFIX_BYTES = 3_900;
const FAR_TIME = 2 ** 46;

interface Place {
  readonly database: number;
  readonly key: string;
}

/**
 * Prevents a write whose reply was lost from taking effect later, as it could at a node that hangs
 * and then resumes.
 *
 * Each write is a transaction under a `WATCH` of the fence, and is sent only after the reply of
 * that `WATCH`. Raising the fence changes that key, and so aborts all transactions that are still
 * in flight. The key is deleted in the same transaction that sets it, so no client sees it.
 */
export class Fence {
  /** The clock by which the target expires keys. */
  readonly clock: RemoteClock = new RemoteClock();
  /** Whether the connection was lost while a write waited for its reply. */
  hasLostWrite = false;
  /**
   * The database and key of the fence. Undefined as long as the user may write none of the names
   * that were tried.
   */
  #place: Place | undefined;
  #hasLostUnfenced = false;
  readonly #watching = new WeakSet<Connection>();

  /**
   * Raises the fence, so that no earlier write can take effect any more. Call it for each new
   * connection.
   *
   * @throws DleError
   */
  async raise(server: Connection): Promise<void> {
    this.#watching.delete(server);
    const isRaised = await this.#raiseAt(server, this.#place ?? { database: 0, key: NAME });
    if (!this.#hasLostUnfenced && (isRaised || !this.hasLostWrite)) return;
    throw new DleError(
      'DLE_FORBIDDEN',
      `${server.name} was lost during a write, which may still take effect: ` +
        `allow its user WATCH, MULTI and the key ${NAME}`,
    );
  }

  /**
   * Runs the commands as one fenced transaction. Returns their replies, or the error because of
   * which none has run. `key` is one of their keys.
   */
  async run(
    server: Connection,
    commands: readonly Words[],
    key: string,
  ): Promise<Reply[] | Refused> {
    // If there is no fence yet, try names that begin like `key`, because a role may allow only some
    // prefixes.
    for (const prefix of [/^[^:/]*[:/]?/.exec(key)![0], `${key.slice(0, PREFIX_BYTES)}:`]) {
      if (this.#place !== undefined) break;
      await this.#raiseAt(server, { database: server.database, key: prefix + NAME });
    }
    for (;;) {
      const watch = this.#place ? at(server, this.#place, [['WATCH', this.#place.key]]) : [];
      if (!this.#watching.has(server)) this.#noteWatch(server, await server.send(watch));
      const isFenced = this.#watching.delete(server);
      const replies = await server
        .send([['MULTI'], ...commands, ['EXEC'], ...watch], true)
        .catch((thrown) => {
          this.hasLostWrite = true;
          this.#hasLostUnfenced ||= !isFenced;
          throw thrown;
        });
      this.#noteWatch(server, replies.splice(commands.length + 2));
      // Without the right to `MULTI`, the commands have run one by one.
      if (replies[0] instanceof Refused) return replies.slice(1, -1);
      // The transaction was aborted: another connection has raised the fence, or dle has a new
      // leader.
      if (replies.at(-1) === null) continue;
      return replies.find((reply) => reply instanceof Refused) ?? (replies.at(-1) as Reply[]);
    }
  }

  /** Updates the estimate of the target's clock from the replies to `clockProbe`. */
  readClock(replies: readonly Reply[], sentAt: number): void {
    const ttlMs = replies[2];
    if (typeof ttlMs === 'number' && ttlMs > 0) this.clock.observe(FAR_TIME - ttlMs, sentAt);
  }

  #noteWatch(server: Connection, replies: readonly Reply[]): void {
    if (replies.length > 0 && replies.every((reply) => reply === 'OK')) this.#watching.add(server);
  }

  async #raiseAt(server: Connection, place: Place): Promise<boolean> {
    const sentAt = performance.now();
    const commands = at(server, place, [['MULTI'], ...clockProbe(place.key), ['EXEC']]);
    const replies = (await server.send(commands)).find(Array.isArray);
    if (replies === undefined) return false;
    this.readClock(replies, sentAt);
    this.#place ??= place;
    return true;
  }
}

/**
 * Returns commands that set a key, read its expiry and delete it again. Unlike `TIME`, they reveal
 * the clock by which the server expires keys.
 */
export function clockProbe(key: string): Words[] {
  return [
    ['SET', key, ''],
    ['PEXPIREAT', key, `${FAR_TIME}`],
    ['PTTL', key],
    ['DEL', key],
  ];
}

function at(server: Connection, { database }: Place, commands: Words[]): Words[] {
  if (database === server.database) return commands;
  return [['SELECT', `${database}`], ...commands, ['SELECT', `${server.database}`]];
}
