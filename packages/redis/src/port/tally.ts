import { latin1 } from '@dle/common/internal';
import type { CommandKind, Outcome, PortHost } from './host.js';
import type { Totals } from './totals.js';

const MINUS = 45;
/** How the errors begin that `errorReply` makes of failures of the cluster. */
const UNAVAILABLE = /^-(LOADING|OOM|ERR DLE_(CORRUPT|IO|STORAGE_POISONED|INTERNAL)) /;
const UNKNOWN = '-ERR DLE_OUTCOME_UNKNOWN ';

/** Counts the commands of a connection. Those that are answered together share one measurement. */
export class Tally {
  readonly #host: PortHost;
  readonly #totals: Totals;
  /** The commands from `#first` to `#end` are not answered yet. */
  readonly #kinds: CommandKind[] = [];
  #first = 0;
  #end = 0;
  #beganAt = 0;

  constructor(host: PortHost, totals: Totals) {
    this.#host = host;
    this.#totals = totals;
  }

  /** Call this before the commands of a run are noted. */
  begin(now: number): void {
    if (this.#first < this.#end) this.#kinds.copyWithin(0, this.#first, this.#end);
    this.#end -= this.#first;
    this.#first = 0;
    this.#beganAt = now;
    this.#totals.advance(now);
  }

  /** The time so far was no work of the node. */
  restart(): void {
    this.#beganAt = this.#host.now();
  }

  note(kind: CommandKind): void {
    this.#kinds[this.#end++] = kind;
  }

  /** Counts the oldest commands, which have got these replies. */
  answered(replies: readonly Uint8Array[]): void {
    const host = this.#host;
    const ms = host.now() - this.#beganAt;
    let reads = 0;
    let writes = 0;
    let others = 0;
    for (const reply of replies) {
      const kind = this.#kinds[this.#first++]!;
      if (reply[0] === MINUS) host.count(kind, outcomeOf(reply), 1, ms);
      else if (kind === 'read') reads++;
      else if (kind === 'write') writes++;
      else others++;
    }
    this.#totals.commands += replies.length;
    this.#totals.errors += replies.length - reads - writes - others;
    if (reads > 0) host.count('read', 'ok', reads, ms);
    if (writes > 0) host.count('write', 'ok', writes, ms);
    if (others > 0) host.count('other', 'ok', others, ms);
  }
}

function outcomeOf(error: Uint8Array): Outcome {
  const text = latin1(error.subarray(0, 32));
  if (text.startsWith(UNKNOWN)) return 'unknown';
  return UNAVAILABLE.test(text) ? 'unavailable' : 'refused';
}
