import { DleError, type Logger } from '@dle/common';
import { keepLarge } from '@dle/common/internal';
import type { AppendRequest, NodeId } from '../core/types.js';
import type { LogPort, Proposal, Transport } from './ports.js';

/**
 * Sends append requests with their entries. Recent entries are in memory and are sent at once.
 * Older ones are read from disk. Later requests to the same peer wait for them, because the peer
 * would reject a request that arrives out of order.
 */
export class AppendSender {
  readonly #log: LogPort<Proposal>;
  readonly #transport: Transport;
  readonly #logger: Logger;
  /** Whether this node still leads in the term of the message and has the entries in its log. */
  readonly #isCurrent: (message: AppendRequest) => boolean;
  /** The last delayed request to each peer. */
  readonly #lastDelayed = new Map<NodeId, Promise<void>>();
  /** The last logged error. It is not logged again for each request. */
  #lastError = '';
  /** How many requests have waited for the disk, and wait no longer. */
  finished = 0;

  constructor(
    components: {
      readonly log: LogPort<Proposal>;
      readonly transport: Transport;
      readonly logger: Logger;
    },
    isCurrent: (message: AppendRequest) => boolean,
  ) {
    this.#log = components.log;
    this.#transport = components.transport;
    this.#logger = components.logger;
    this.#isCurrent = isCurrent;
  }

  /** Whether a request waits for the disk. */
  get isDelayed(): boolean {
    return this.#lastDelayed.size > 0;
  }

  /** Returns false for a request whose entries are outdated, which is not sent. */
  send(message: AppendRequest): boolean {
    if (message.lastIndex > message.previousIndex && !this.#isCurrent(message)) return false;
    const previous = this.#lastDelayed.get(message.to);
    if (previous !== undefined) {
      this.#sendLater(
        message,
        previous.then(() => {
          const entries = this.#isCurrent(message) ? this.#read(message) : undefined;
          // The log could reuse their memory before the next callback sends them.
          if (entries !== undefined && !(entries instanceof Promise)) keepLarge(entries);
          return entries;
        }),
      );
      return true;
    }
    const entries = this.#read(message);
    if (entries instanceof Promise) this.#sendLater(message, entries);
    else this.#transport.send(message, entries);
    return true;
  }

  #read(message: AppendRequest): Uint8Array | undefined | Promise<Uint8Array | undefined> {
    if (message.lastIndex === message.previousIndex) return undefined;
    return this.#log.read(message.previousIndex + 1, message.lastIndex);
  }

  #sendLater(message: AppendRequest, entries: Promise<Uint8Array | undefined>): void {
    const done = entries
      .then(
        (bytes) => {
          // The entries may have been replaced meanwhile.
          if (this.#isCurrent(message)) this.#transport.send(message, bytes);
        },
        (thrown: unknown) => {
          // The request counts as lost, and the leader retries it.
          if (!this.#isCurrent(message)) return;
          const { code, message: text } = DleError.from(thrown);
          if (text === this.#lastError) return;
          this.#lastError = text;
          this.#logger.error({ code, peer: message.to }, `cannot read the log: ${text}`);
        },
      )
      .finally(() => {
        this.finished++;
        if (this.#lastDelayed.get(message.to) === done) this.#lastDelayed.delete(message.to);
      });
    this.#lastDelayed.set(message.to, done);
  }
}
