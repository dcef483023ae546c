import type { Command } from '../../backend.js';
import { errorMessage } from '../../protocol/replies.js';
import {
  ProtocolError,
  RequestParser,
  UNFINISHED,
  WORD_MEMORY,
} from '../../protocol/request-parser.js';
import { type Answer, failure, isLater, isStep, type PortWork, workOf } from '../answers.js';
import type { PortClient } from '../client.js';
import { isDropped } from '../dropped.js';
import type { PortHost } from '../host.js';
import type { TransactionQueue } from '../keys/transaction-queue.js';
import { answer } from './answer.js';
import { Burst } from './pipeline.js';
import type { Tally } from './tally.js';

/** The time budget is checked after this many bytes of commands, and of replies of the port. */
const BYTES_BETWEEN_CHECKS = 4_096;
const NOWHERE = Number.POSITIVE_INFINITY;

/**
 * Turns the received bytes of a connection into bursts. A command that the port answers only when
 * all earlier ones are answered ends its burst, and becomes `work`. No command is taken while there
 * is `work`, so `work` can change the state of the client: its password, its protocol or its
 * tracking.
 */
export class CommandReader {
  readonly parser: RequestParser = new RequestParser();
  /** Whether the parser may have another command. */
  hasInput = false;
  /** The burst that is being collected, during `collect`. */
  burst: Burst | undefined;
  work: PortWork | undefined;
  /** Whether the first piece of `work` has run. */
  hasWorkBegun = false;
  /** When `work` was taken, or when its last wait for a key has ended. */
  workBeganAt = 0;
  readonly #client: PortClient;
  readonly #host: PortHost;
  readonly #tally: Tally;
  /** See `keptFrom`. */
  #workFrom = NOWHERE;
  #transactionFrom = NOWHERE;
  #transaction: TransactionQueue | undefined;

  constructor(client: PortClient, host: PortHost, tally: Tally) {
    this.#client = client;
    this.#host = host;
    this.#tally = tally;
  }

  push(chunk: Buffer): void {
    this.hasInput = true;
    this.parser.push(chunk);
  }

  /**
   * Returns the position from which the received bytes must stay in memory, because the words of
   * `work` or of an open transaction are views of them.
   */
  keptFrom(): number {
    return Math.min(this.#workFrom, this.#transactionFrom);
  }

  /** Takes the next burst from the parser. The burst ends at a command that has to wait for it. */
  collect(now: number): Burst {
    const client = this.#client;
    const { keptFrom } = this.parser;
    const burst = new Burst(Math.min(keptFrom, this.#transactionFrom), now);
    this.burst = burst;
    this.#workFrom = burst.from;
    this.workBeganAt = now;
    this.#tally.begin(now);
    client.activeAt = now;
    this.#parse(burst);
    this.burst = undefined;
    const { transaction } = client;
    if (transaction === undefined || transaction.isBroken) this.#transactionFrom = NOWHERE;
    else if (transaction !== this.#transaction) this.#transactionFrom = keptFrom;
    this.#transaction = transaction;
    if (this.work === undefined) {
      burst.bytes = client.runningBytes;
      this.endWork();
    }
    return burst;
  }

  endWork(): void {
    this.work = undefined;
    this.hasWorkBegun = false;
    this.#workFrom = NOWHERE;
    this.#client.runningBytes = 0;
    this.#client.reservedBytes = 0;
  }

  #parse(burst: Burst): void {
    const client = this.#client;
    const { parser } = this;
    parser.isTrusted = client.caller !== undefined;
    try {
      // Port commands that take long either have long words or give long replies.
      let checkAt = parser.position + BYTES_BETWEEN_CHECKS;
      const { share } = client.port.stepShares;
      while (this.work === undefined && burst.isOpen(share)) {
        const words = parser.next();
        if (words === undefined) this.hasInput = false;
        if (words === undefined || words === UNFINISHED) return;
        checkAt -= this.#take(words, burst);
        if (parser.position < checkAt) continue;
        if (!this.#host.hasTime(this.#host.now())) return;
        checkAt = parser.position + BYTES_BETWEEN_CHECKS;
      }
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      this.#tally.note('other');
      // This work must not be refused: it ends the connection, whose parser cannot go on.
      this.hasWorkBegun = true;
      this.work = workOf(() => {
        client.isLeaving = true;
        return errorMessage(`ERR Protocol error: ${error.message}`);
      });
    }
  }

  /** Adds a command to the burst. Returns the size of its reply, if it has one already. */
  #take(words: Command, burst: Burst): number {
    const client = this.#client;
    let found: Answer;
    try {
      found = answer(words, client);
    } catch (error) {
      // An unexpected error must fail only this command, and not the other connections of the
      // process.
      found = failure(error);
    }
    // As work, the error breaks the pipeline in its turn, before a later command is taken.
    if (found instanceof Uint8Array && isDropped(found)) found = workOf(found);
    if (found instanceof Uint8Array) {
      this.#tally.note(client.kind, client.stats, words);
      burst.add(found);
      return found.length;
    }
    const timed = isLater(found) ? client.work : undefined;
    this.#tally.note(client.kind, client.stats, words, isStep(found) ? found : timed);
    client.runningBytes += words.length * WORD_MEMORY;
    if (isLater(found)) this.work = workOf(found);
    else burst.add(found);
    if (timed !== undefined) timed.runMs = 0;
    return 0;
  }
}
