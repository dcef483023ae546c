import type { Clock } from '@dle/common';
import { type TimeBudget, withTime } from '@dle/common/internal';
import { type ColdReads, type Missing, NOT_IN_MEMORY } from '@dle/storage/internal';
import type { Busy } from './busy.js';
import { unavailable } from './errors.js';
import { thresholds } from './thresholds.js';
import type { Waits } from './waits.js';

/** The total time that the retries and rehearsals of one request may take, in milliseconds. */
const MAX_REPEATED_MS = 500;

/**
 * Rehearses a request: tells the store which further records the request will need. `round` is the
 * number of earlier rehearsals of the request.
 */
export type Rehearse = (round: number) => void;

export interface DiskWaitsComponents {
  readonly clock: Clock;
  /** See `PatientClock`. */
  readonly patientClock: Clock;
  readonly turns: TimeBudget;
  readonly busy: Busy;
  readonly waits: Pick<Waits, 'commitMs'>;
}

/** The attempts of one request that have met cold records. */
export class Rounds {
  count = 0;
  ms = 0;
  /** The positions of the cold records at which the attempts have stopped. */
  readonly stops: Set<unknown> = new Set();
  /** Whether the retries are used up. The next attempt then blocks on the disk, as a long step. */
  isOver = false;
}

/**
 * Lets a request wait for the disk while the node serves others. An attempt stops at the first cold
 * record, and has changed nothing. A rehearsal then finds the further records that the request will
 * need, the disk reads them all at once, and the request runs again.
 */
export class DiskWaits {
  readonly cold: ColdReads;
  readonly #components: DiskWaitsComponents;
  #loads = 0;
  /**
   * The first attempts of all reads share this object, so a read of warm records allocates nothing.
   */
  readonly #firstAttempt: DiskRead = {
    attempt: (work) => {
      try {
        return this.attempt(work, undefined);
      } catch (thrown) {
        // The list of missing records is dropped, because the rehearsal finds them again.
        this.cold.takeMissing();
        throw thrown;
      }
    },
  };

  constructor(components: DiskWaitsComponents, cold: ColdReads) {
    this.#components = components;
    this.cold = cold;
  }

  /** Whether a request waits for records. */
  get isLoading(): boolean {
    return this.#loads > 0;
  }

  /**
   * Runs `work` as one attempt of a request, and returns its result. `rounds` describes the earlier
   * attempts.
   *
   * @throws DleError `NOT_IN_MEMORY` at a cold record; the caller must then call `missing` at once
   */
  attempt<T>(work: () => T, rounds: Rounds | undefined): T {
    const { cold } = this;
    const { busy, clock } = this.#components;
    const beganAt = rounds === undefined ? 0 : clock.now();
    let isCold = false;
    cold.refuses = rounds?.isOver !== true;
    busy.begin();
    try {
      return work();
    } catch (thrown) {
      isCold = thrown === NOT_IN_MEMORY;
      throw thrown;
    } finally {
      busy.end();
      cold.refuses = false;
      if (rounds !== undefined) rounds.ms += clock.now() - beganAt;
      // A call may have ended just before a step with cold records. These are prefetched, because
      // the step will be sent again.
      if (!isCold) cold.loadMissing();
    }
  }

  /** Returns the records at which the attempt has stopped, and those that `rehearse` expects. */
  missing(rounds: Rounds, rehearse: Rehearse): Missing {
    const { cold } = this;
    const { clock } = this.#components;
    // Stopping at the same record twice suggests that the page cache is too small for all records
    // of the request.
    const isRepeat = [...cold.missing.keys()].some((position) => rounds.stops.has(position));
    for (const position of cold.missing.keys()) rounds.stops.add(position);
    const beganAt = clock.now();
    cold.refuses = true;
    try {
      rehearse(rounds.count++);
    } catch {
      // An error of the rehearsal is ignored. If it persists, the next attempt reports it.
    } finally {
      cold.refuses = false;
    }
    rounds.ms += clock.now() - beganAt;
    rounds.isOver =
      isRepeat || rounds.count >= thresholds.diskRounds || rounds.ms > MAX_REPEATED_MS;
    return cold.takeMissing();
  }

  /**
   * To be called within an attempt that has left steps for later. If it has stopped at a cold
   * record, the records of all those steps are prefetched. Each would otherwise stop another call.
   */
  lookAhead(rehearse: () => void): void {
    if (this.cold.missing.size === 0) return;
    try {
      rehearse();
    } catch {
      // An error of the rehearsal is ignored. If it persists, the step reports it.
    }
  }

  /** Resolves when the records are in memory. Rejects with `DLE_UNAVAILABLE` if the disk hangs. */
  load(wanted: Missing): Promise<void> {
    const { cold } = this;
    const { patientClock, waits } = this.#components;
    return new Promise((resolve, reject) => {
      let cancel: () => void;
      const watch = (loaded: number): void => {
        cancel = patientClock.setTimer(() => {
          if (cold.loadedRecords > loaded) watch(cold.loadedRecords);
          else
            reject(unavailable(`the disk of this node has read nothing for ${waits.commitMs} ms`));
        }, waits.commitMs);
      };
      watch(cold.loadedRecords);
      this.#loads++;
      void cold.load(wanted).then(() => {
        this.#loads--;
        cancel();
        resolve();
      });
    });
  }

  /** Like `load`, for the records expected in this turn. Returns undefined if there are none. */
  loadMissing(): Promise<void> | undefined {
    const wanted = this.cold.takeMissing();
    return wanted.size === 0 ? undefined : this.load(wanted);
  }

  /**
   * Calls `run` until its attempt has met no cold record. `run` reads within `DiskRead.attempt`.
   * Returns a promise only if `run` does, or if it has to wait. `rehearse` gets `request`.
   */
  read<T, Request>(
    run: (read: DiskRead) => T | Promise<T>,
    rehearse: (round: number, request: Request) => void,
    request: Request,
  ): T | Promise<T> {
    let result: T | Promise<T>;
    try {
      result = run(this.#firstAttempt);
    } catch (thrown) {
      if (thrown !== NOT_IN_MEMORY) throw thrown;
      result = Promise.reject(thrown);
    }
    return result instanceof Promise ? this.#readCold(result, run, rehearse, request) : result;
  }

  async #readCold<T, Request>(
    first: Promise<T>,
    run: (read: DiskRead) => T | Promise<T>,
    rehearse: (round: number, request: Request) => void,
    request: Request,
  ): Promise<T> {
    const rounds = new Rounds();
    const load = (): Promise<void> =>
      this.load(this.missing(rounds, (round) => rehearse(round, request)));
    let loaded: Promise<void> | undefined;
    const read: DiskRead = {
      attempt: (work) => {
        try {
          return this.attempt(work, rounds);
        } catch (thrown) {
          if (thrown === NOT_IN_MEMORY) loaded = load();
          throw thrown;
        }
      },
    };
    for (let isFirst = true; ; isFirst = false) {
      try {
        return await (isFirst ? first : withTime(this.#components, () => run(read)));
      } catch (thrown) {
        if (thrown !== NOT_IN_MEMORY) throw thrown;
      }
      await (loaded ?? load());
    }
  }
}

/** The attempts of a request that only reads. */
export interface DiskRead {
  /** @throws DleError `NOT_IN_MEMORY` */
  attempt<T>(work: () => T): T;
}
