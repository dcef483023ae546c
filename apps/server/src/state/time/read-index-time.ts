import type { Message } from '@dle/raft';
import type { Moment } from '../records/system-keys.js';

/** What the leader knows of expiry at one moment. */
export interface LeaderMoment extends Moment {
  /** A log index at which the state has no key that has expired by this moment, if one is known. */
  readonly cleanAt: number | undefined;
}

/**
 * Sends the leader's time with each read index. That time is later than the start of the reads that
 * the index confirms, so a follower need not ask again about a key with a later deadline.
 */
export class ReadIndexTime {
  readonly #timeOfLeader: () => LeaderMoment | undefined;
  #newest: { readonly term: number; readonly time: LeaderMoment } | undefined;

  /** Once `timeOfLeader` has returned a time, it must do so for the rest of the term. */
  constructor(timeOfLeader: () => LeaderMoment | undefined) {
    this.#timeOfLeader = timeOfLeader;
  }

  /**
   * Returns `message`, with the leader's time added if it is the response to a read index request.
   */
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

  /** Returns the newest time from the leader of `term`, if it has sent one. */
  in(term: number): LeaderMoment | undefined {
    return this.#newest?.term === term ? this.#newest.time : undefined;
  }
}
