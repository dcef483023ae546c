import type { Command } from '../backend.js';
import { errorMessage, QUEUED } from '../protocol/replies.js';
import type { Answer } from './answers.js';

/** All commands of a transaction together, in bytes. */
const MAX_BYTES = 16 * 1024 * 1024;
/** What a command takes in memory in addition to its words. */
const OVERHEAD = 256;

const TOO_LARGE = errorMessage('ERR the transaction is too large: send fewer commands at once');

export interface Queued {
  readonly words: Command;
  /** Whether the backend needs a position in place of a cursor. */
  readonly hasCursor: boolean;
  /** Answers a command that the port does not leave to the backend. */
  readonly answer: (() => Answer) | undefined;
}

/** The commands since `MULTI`. */
export class TransactionQueue {
  readonly commands: Queued[] = [];
  /** Whether a command was refused. `EXEC` then runs none. */
  isBroken = false;
  /** Whether `SELECT 0` is queued. */
  hasSelected = false;
  #bytes = 0;

  add(queued: Queued): Uint8Array {
    this.#bytes += OVERHEAD;
    for (const word of queued.words) this.#bytes += word.length;
    if (this.#bytes > MAX_BYTES) {
      this.isBroken = true;
      this.commands.length = 0;
      return TOO_LARGE;
    }
    this.commands.push(queued);
    return QUEUED;
  }
}
