import type { Message } from '@dle/raft';
import type { Moment } from '../state/system-keys.js';

/** What the leader knows of expiry at one moment. */
export interface LeaderMoment extends Moment {
  /** The state at this index has no key that has expired by then. Undefined if it knows none. */
  readonly cleanAt: number | undefined;
}

/**
 * Lets the time of the leader travel with each read index. That time is later than the beginning
 * of the reads that the index confirms, so a follower needs no further question for a key with a
 * later deadline.
 */
export class ReadIndexTime {
  readonly #timeOfLeader: () => LeaderMoment | undefined;
  #newest: { readonly term: number; readonly time: LeaderMoment } | undefined;

  /** Once `timeOfLeader` has returned a time, it must do so for the rest of the term. */
  constructor(timeOfLeader: () => LeaderMoment | undefined) {
    this.#timeOfLeader = timeOfLeader;
  }

  /** Returns the message to send. */
  addTo(message: Message): Message {
    const time = message.type === 'readIndexResponse' ? this.#timeOfLeader() : undefined;
    return time === undefined ? message : Object.assign({ time }, message);
  }

  /** To be called for each message, before Raft gets it. */
  hear(message: Message): void {
    if (message.type !== 'readIndexResponse') return;
    const { time } = message as { readonly time?: LeaderMoment };
    if (!Number.isFinite(time?.slow) || !Number.isFinite(time?.real)) return;
    const { term } = message;
    const known = this.#newest;
    const isOlder = known && (term - known.term || time!.slow - known.time.slow) < 0;
    if (!isOlder) this.#newest = { term, time: time! };
  }

  /** Undefined if the leader of `term` has sent no time, as one of an earlier release. */
  in(term: number): LeaderMoment | undefined {
    return this.#newest?.term === term ? this.#newest.time : undefined;
  }
}
