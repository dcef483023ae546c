import { type Clock, DleError } from '@dle/common';
import type { LogProposal, RaftNode } from '@dle/raft';

/* All times are in election timeouts. */

/** A long step may take this time. Clients of dle leave a node that is silent for four. */
const RUN_TIMEOUTS = 3;
/** The pause that the leader announces. It includes the time until the step begins. */
const PAUSE_TIMEOUTS = 4;
/** A step waits this time for others. */
const WAIT_TIMEOUTS = 5;
/** A member waits this much longer for the answer: the first attempts of other steps take time too. */
export const LONG_STEP_TIMEOUTS: number = 2 * (WAIT_TIMEOUTS + PAUSE_TIMEOUTS);
/** After a long step, the other clients have the leader for this part of its time. */
const REST_SHARE = 1 / 2;

export interface LongStepsComponents {
  readonly clock: Clock;
  readonly raft: Pick<RaftNode<LogProposal>, 'announcePause' | 'read'>;
  readonly electionTimeoutMs: number;
}

/** The permission to block the event loop of the leader once. */
export interface LongTurn {
  /** Returns how long the step may take from now on, in milliseconds. */
  remainingMs(): number;
  /** To be called once, when the step has settled. */
  end(): void;
}

/** Called once, with a turn or with the reason why there is none. */
type Begin = (turn: LongTurn | DleError) => void;

/**
 * Lets scripts and commands on large collections take longer than an election timeout. They cannot
 * pause, so the leader first tells its followers that it will be silent. They run one at a time.
 */
export class LongSteps {
  readonly #components: LongStepsComponents;
  /** In the order of arrival, with the functions that cancel their timers. */
  readonly #waiting = new Map<Begin, () => void>();
  #isBusy = false;

  constructor(components: LongStepsComponents) {
    this.#components = components;
  }

  request(begin: Begin): void {
    const { clock, electionTimeoutMs } = this.#components;
    const giveUp = (): void => {
      this.#waiting.delete(begin);
      begin(tooMany());
    };
    this.#waiting.set(begin, clock.setTimer(giveUp, WAIT_TIMEOUTS * electionTimeoutMs));
    this.#beginNext();
  }

  #beginNext(): void {
    const [next] = this.#waiting;
    if (next === undefined || this.#isBusy) return;
    const { clock, raft, electionTimeoutMs } = this.#components;
    const [begin, cancelTimer] = next;
    cancelTimer();
    this.#waiting.delete(begin);
    this.#isBusy = true;
    const [announcedAt, pauseMs] = [clock.now(), PAUSE_TIMEOUTS * electionTimeoutMs];
    const remainingMs = (): number =>
      Math.min(RUN_TIMEOUTS * electionTimeoutMs, announcedAt + pauseMs - clock.now());
    const end = (): void => {
      raft.announcePause(0);
      const rested = (): void => {
        this.#isBusy = false;
        this.#beginNext();
      };
      clock.setTimer(rested, Math.min(clock.now() - announcedAt, pauseMs) * REST_SHARE);
    };
    raft.announcePause(pauseMs);
    // When the read is confirmed, a majority has the announcement.
    raft.read((error) => {
      if (error !== undefined) end();
      begin(error ?? { remainingMs, end });
    });
  }
}

function tooMany(): DleError {
  const message =
    'the call needs a long time, and other such calls keep the leader busy. It has changed ' +
    'nothing: try again later, or split it';
  return new DleError('DLE_LIMIT', message);
}
