import { type Clock, systemClock } from '@dle/common';
import { latin1, timeOfDayOn } from '@dle/common/internal';
import type { Backend, Command } from '../../backend.js';
import { bytesOf, peerRequest } from '../peer-request-words.js';
import { shownWords } from './shown-words.js';

/** The slow log keeps at most this much of a command, as in Redis. */
const MAX_WORDS = 32;
const MAX_WORD_BYTES = 128;
/** The hard limit for entries, whatever `slowlog-max-len` says. An entry takes up to 5 KB. */
const MAX_CALLS = 1_024;

/** The client of a call in the slow log. */
export interface CallSource {
  /** `host:port` */
  readonly address: string;
  readonly name: string;
  /** The id of its token, if the cluster has tokens. */
  readonly token?: string | undefined;
}

export interface SlowCall extends CallSource {
  /** The time at which the call ended, in microseconds since 1970, so ids sort across nodes. */
  readonly id: number;
  /** How long the call has run, in microseconds. Its waiting counts only with `waitedFor`. */
  readonly micros: number;
  /** Set if the call is listed because it has waited too long: one word for the main cause. */
  readonly waitedFor?: string;
  /** The words of the command, as Latin-1 text. */
  readonly words: readonly string[];
  readonly node: number;
}

/** A query to the slow logs of all nodes. Without `token`, it covers the calls of all tokens. */
export interface SlowLogRequest {
  readonly token?: string | undefined;
  /** The number of newest calls to return. */
  readonly count?: number;
  readonly reset?: boolean;
  readonly thresholdMicros?: number | undefined;
  readonly maxLength?: number | undefined;
}

export interface SlowCalls {
  readonly length: number;
  /** The newest first. */
  readonly calls: readonly SlowCall[];
}

/** The newest calls at one node that have run or waited for long, whichever port they came through. */
export class SlowLog {
  /** `slowlog-log-slower-than`. Nothing is logged if it is negative. */
  thresholdMicros = 10_000;
  /** `slowlog-max-len` */
  maxLength = 128;
  readonly #node: number;
  readonly #clock: Clock;
  #calls: SlowCall[] = [];
  #lastId = 0;

  constructor(node: number, clock: Clock = systemClock) {
    this.#node = node;
    this.#clock = clock;
  }

  isSlow(ms: number): boolean {
    return ms * 1_000 >= this.thresholdMicros && this.thresholdMicros >= 0;
  }

  add(ms: number, words: Command, source: CallSource, waitedFor?: string): void {
    const id = Math.max(this.#lastId + 1, Math.floor(timeOfDayOn(this.#clock) * 1_000));
    const shown = shownWords(words, MAX_WORDS, MAX_WORD_BYTES);
    this.#lastId = id;
    this.#calls.unshift({
      ...source,
      id,
      micros: Math.round(ms * 1_000),
      words: shown,
      node: this.#node,
      ...(waitedFor !== undefined && { waitedFor }),
    });
    this.#trim();
  }

  /** Serves `request` here and at the nodes that `ask` reaches. */
  async askAll(request: SlowLogRequest, ask: Backend['ask']): Promise<SlowCalls> {
    const own = this.#serve(request);
    const answers = await ask(peerRequest('slowLog', [bytesOf(JSON.stringify(request))]));
    const all = [own, ...answers.flat().map((word) => JSON.parse(latin1(word)) as SlowCalls)];
    const calls = all.flatMap((one) => one.calls).sort((a, b) => b.id - a.id);
    const length = all.reduce((sum, one) => sum + one.length, 0);
    return { length, calls: calls.slice(0, request.count ?? 0) };
  }

  /** Answers what `askAll` has sent from another node. Other requests get an empty answer. */
  answer([name, request]: Command): Command {
    if (latin1(name!) !== 'slowLog') return [];
    return [bytesOf(JSON.stringify(this.#serve(JSON.parse(latin1(request!)))))];
  }

  #serve({ token, count = 0, reset, ...settings }: SlowLogRequest): SlowCalls {
    const isOwn = (call: SlowCall): boolean => token === undefined || call.token === token;
    this.thresholdMicros = settings.thresholdMicros ?? this.thresholdMicros;
    this.maxLength = settings.maxLength ?? this.maxLength;
    this.#trim();
    if (reset) this.#calls = this.#calls.filter((call) => !isOwn(call));
    const calls = this.#calls.filter(isOwn);
    return { length: calls.length, calls: calls.slice(0, count) };
  }

  #trim(): void {
    this.#calls.length = Math.min(this.#calls.length, this.maxLength, MAX_CALLS);
  }
}
