import { latin1 } from '@dle/common/internal';
import type { Command, Step } from '../../backend.js';
import { isError } from '../../protocol/replies.js';
import type { CommandStats } from '../admin/totals.js';
import type { PortClient } from '../client.js';
import type { CommandKind, Outcome, PortHost } from '../host.js';

/** How the errors begin that stand for failures of the cluster. Some come from the leader. */
const UNAVAILABLE = /^(LOADING|OOM|ERR DLE_(CORRUPT|IO|STORAGE_POISONED|INTERNAL)) /;
const UNKNOWN = 'ERR DLE_OUTCOME_UNKNOWN ';
const NO_WORDS: Command = [];

/** A command that has no reply yet. The objects are used again. */
interface Call {
  kind: CommandKind;
  /** The statistics of the command. Undefined if the command was refused. */
  stats: CommandStats | undefined;
  words: Command;
  /** The object that measures the run time of the command. Undefined if it was answered at once. */
  timed: Pick<Step, 'runMs'> | undefined;
}

/**
 * Counts the commands of a connection, for the metrics, `INFO` and the slow log. In the metrics,
 * those that are answered together share one measurement.
 */
export class Tally {
  readonly #host: PortHost;
  readonly #client: PortClient;
  /** The commands from `#first` to `#end` are not answered yet. */
  readonly #calls: Call[] = [];
  #first = 0;
  #end = 0;
  /** The command whose reply is being sent in slices. */
  #sliced: Call | undefined;

  constructor(host: PortHost, client: PortClient) {
    this.#host = host;
    this.#client = client;
  }

  /** Call this before the commands of a burst are noted. */
  begin(now: number): void {
    if (this.#first < this.#end) this.#calls.push(...this.#calls.splice(0, this.#first));
    this.#end -= this.#first;
    this.#first = 0;
    this.#client.port.totals.advance(now);
  }

  note(
    kind: CommandKind,
    stats?: CommandStats,
    words: Command = NO_WORDS,
    timed?: Call['timed'],
  ): void {
    const call = this.#calls[this.#end++];
    if (call === undefined) {
      this.#calls.push({ kind, stats, words, timed });
      return;
    }
    call.kind = kind;
    call.stats = stats;
    call.words = words;
    call.timed = timed;
  }

  /** Counts the oldest commands, which got `replies`. With `hasRest`, the last reply continues. */
  answered(replies: readonly Uint8Array[], hasRest: boolean, beganAt: number): void {
    const host = this.#host;
    const { totals } = this.#client.port;
    const ms = host.now() - beganAt;
    const last = this.#first + replies.length;
    let reads = 0;
    let writes = 0;
    let others = 0;
    for (const reply of replies) {
      const call = this.#calls[this.#first++]!;
      if (isError(reply)) this.#failed(call, latin1(reply.subarray(1, 40)), ms);
      else if (call.kind === 'read') reads++;
      else if (call.kind === 'write') writes++;
      else others++;
      if (hasRest && this.#first === last) this.#sliced = { ...call };
      else this.#ran(call);
      // The words are released, because they keep the received bytes in memory.
      call.words = NO_WORDS;
      call.timed = undefined;
    }
    totals.commands += replies.length;
    if (reads > 0) host.count('read', 'ok', reads, ms);
    if (writes > 0) host.count('write', 'ok', writes, ms);
    if (others > 0) host.count('other', 'ok', others, ms);
  }

  /** Adds the time of a slice to its command. */
  sliced(ms: number, isLast: boolean): void {
    const call = this.#sliced;
    if (call?.timed === undefined) return;
    call.timed.runMs = (call.timed.runMs ?? 0) + ms;
    if (!isLast) return;
    this.#sliced = undefined;
    this.#ran(call);
  }

  #ran({ stats, words, timed }: Call): void {
    if (stats === undefined) return;
    const ms = timed?.runMs ?? 0;
    const { slowLog } = this.#client.port;
    stats.calls++;
    stats.ms += ms;
    stats.buckets[32 - Math.clz32(ms * 1_000)]!++;
    if (slowLog.isSlow(ms)) slowLog.add(ms, words, this.#client.source);
  }

  #failed({ kind, stats }: Call, error: string, ms: number): void {
    if (stats !== undefined) stats.failed++;
    this.#client.port.totals.countError(error.split(/\s/, 1)[0]!);
    this.#host.count(kind, outcomeOf(error), 1, ms);
  }
}

function outcomeOf(error: string): Outcome {
  if (error.startsWith(UNKNOWN)) return 'unknown';
  return UNAVAILABLE.test(error) ? 'unavailable' : 'refused';
}
