import { DleError } from '@dle/common';
import type { Connection, Words } from './connection.js';
import { RemoteClock } from './expiry.js';
import { Refused, type Reply } from './replies.js';

/** All runs use this name, so that each one also stops the writes of those before it. */
const NAME = 'dle-import-fence';
/** So much of a key leaves room for a suffix. */
export const PREFIX_BYTES = 3_900;
const FAR_TIME = 2 ** 46;

interface Place {
  readonly database: number;
  readonly key: string;
}

/**
 * Keeps a write whose reply was lost from taking effect later, as it would at a node that hangs.
 *
 * Each write is a transaction under a `WATCH` of the fence, and is sent only after the reply of
 * that `WATCH`. Raising the fence changes that key, and so aborts all transactions on their way.
 * The key is deleted in the step that sets it, so no client sees it.
 */
export class Fence {
  /** The clock by which the target expires keys. */
  readonly clock: RemoteClock = new RemoteClock();
  /** Whether a write has lost its reply. */
  hasLostWrite = false;
  /** Undefined while the user may write none of the names that were tried. */
  #place: Place | undefined;
  #hasLostUnfenced = false;
  readonly #watching = new WeakSet<Connection>();

  /** For each new connection. After this, no earlier write takes effect. @throws DleError */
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
   * Runs the commands as one transaction, and returns their replies, or why none has run.
   * `key` is one of their keys.
   */
  async run(
    server: Connection,
    commands: readonly Words[],
    key: string,
  ): Promise<Reply[] | Refused> {
    // A role may allow only some prefixes.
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
      // Null: another connection has raised the fence, or dle has a new leader.
      if (replies.at(-1) === null) continue;
      return replies.find((reply) => reply instanceof Refused) ?? (replies.at(-1) as Reply[]);
    }
  }

  /** Takes the replies of `clockProbe`. */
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

/** Changes a key, and leaves none. Unlike `TIME`, it shows the very clock by which keys expire. */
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
