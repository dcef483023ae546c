import type { Command } from '../../backend.js';
import { commandAdvice, MAX_COMMAND_BYTES } from '../../protocol/command-limit.js';
import { errorMessage, QUEUED } from '../../protocol/replies.js';
import { WORD_MEMORY, WORD_OVERHEAD } from '../../protocol/request-parser.js';
import type { Answer } from '../answers.js';

/** What a command takes in memory in addition to its words. */
const OVERHEAD = 96;

export interface Queued {
  readonly words: Command;
  /** Whether the backend needs a position in place of a cursor. */
  readonly hasCursor: boolean;
  /** Answers a command that the port does not leave to the backend. */
  readonly answer: (() => Answer) | undefined;
  /** See `BEFORE_KEYS`. */
  readonly isEarly: boolean;
  /** The database of a `SELECT`. */
  readonly selects: number | undefined;
}

/** The commands since `MULTI`. */
export class TransactionQueue {
  readonly commands: Queued[] = [];
  /** Whether a `SELECT` is queued. */
  hasSelected = false;
  #isBroken = false;
  #size = 0;
  #words = 0;

  /** Whether a command was refused. `EXEC` then runs nothing, so the commands are not kept. */
  get isBroken(): boolean {
    return this.#isBroken;
  }

  /** The size of the commands. */
  get size(): number {
    return this.#isBroken ? 0 : this.#size;
  }

  /** The memory of the commands, without the received bytes that their words point to. */
  get bytes(): number {
    return this.#isBroken ? 0 : this.commands.length * OVERHEAD + this.#words * WORD_MEMORY;
  }

  break(): void {
    this.#isBroken = true;
    this.commands.length = 0;
  }

  add(queued: Queued): Uint8Array {
    this.#words += queued.words.length;
    for (const word of queued.words) this.#size += word.length + WORD_OVERHEAD;
    if (this.#size > MAX_COMMAND_BYTES) {
      const limit = `${MAX_COMMAND_BYTES} bytes, where each argument counts ${WORD_OVERHEAD} more`;
      const advice = commandAdvice(this.#size);
      this.break();
      return errorMessage(`ERR the transaction is too large: it can have ${limit}${advice}`);
    }
    if (!this.#isBroken) this.commands.push(queued);
    return QUEUED;
  }
}
