import { DleError } from '@dle/common';
import { type KeysRead, NOT_IN_MEMORY } from '@dle/storage/internal';
import { type DiskWaits, Rounds } from '../../base/shared/disk-waits.js';
import type { Batch, Write } from '../records/batch.js';

/** A write that waits for the disk, and the later writes that must not pass it. */
interface WriteLane {
  readonly writes: Write[];
  isLoading: boolean;
}

/**
 * Parks the writes that have met cold records at the leader, until the disk has read those records.
 * Other writes overtake a parked write, unless they have the same lane.
 */
export class ColdWrites {
  /** The number of parked writes. */
  count = 0;
  readonly #disk: DiskWaits;
  readonly #resume: (writes: readonly Write[]) => void;
  /** The parked writes, keyed by `Write.lane`, or by the write itself if it has no lane. */
  readonly #lanes = new Map<unknown, WriteLane>();
  readonly #rounds = new WeakMap<Write, Rounds>();
  /** The records that the writes of each lane have asked for since the last `load`. */
  readonly #wanted = new Map<unknown, Map<number | KeysRead, boolean>>();

  /**
   * `resume` is called when a lane has ended, with the writes that go to the front of the queue.
   */
  constructor(disk: DiskWaits, resume: (writes: readonly Write[]) => void) {
    this.#disk = disk;
    this.#resume = resume;
  }

  get isEmpty(): boolean {
    return this.#lanes.size === 0;
  }

  /** Evaluates a write, or parks it and returns false. Throws what `Write.evaluate` throws. */
  evaluate(write: Write, batch: Batch): boolean {
    if (write.rehearse === undefined) {
      write.evaluate(batch);
      return true;
    }
    const lane = this.count === 0 ? undefined : this.#lanes.get(write.lane ?? write);
    if (lane !== undefined) {
      lane.writes.push(write);
      this.count++;
      // The write is rehearsed now, so the disk reads its records along with the earlier writes'.
      if (!this.#rounds.has(write)) this.#rehearse(write);
      return false;
    }
    try {
      this.#disk.attempt(() => write.evaluate(batch), this.#rounds.get(write));
      return true;
    } catch (thrown) {
      if (thrown !== NOT_IN_MEMORY) throw thrown;
      this.#lanes.set(write.lane ?? write, { writes: [write], isLoading: false });
      this.count++;
      this.#rehearse(write);
      return false;
    }
  }

  /** Lets the disk read what the writes have asked for. To be called at the end of each batch. */
  load(): void {
    if (this.#wanted.size === 0) return;
    for (const [name, wanted] of this.#wanted) {
      const lane = this.#lanes.get(name)!;
      if (lane.isLoading) void this.#disk.cold.load(wanted);
      else {
        this.#disk
          .load(wanted)
          .then(() => Promise.all(lane.writes.map((write) => write.loaded?.())))
          .then(
            () => this.#end(name, lane, undefined),
            (thrown: unknown) => this.#end(name, lane, DleError.from(thrown)),
          );
      }
      lane.isLoading = true;
    }
    this.#wanted.clear();
  }

  /** Removes and returns all writes. Those of a lane are in their order. */
  takeAll(): Write[] {
    const writes = [...this.#lanes.values()].flatMap((lane) => lane.writes);
    this.#lanes.clear();
    this.count = 0;
    this.#wanted.clear();
    return writes;
  }

  #rehearse(write: Write): void {
    const rounds = this.#rounds.get(write) ?? new Rounds();
    this.#rounds.set(write, rounds);
    const name = write.lane ?? write;
    const wanted = this.#wanted.get(name) ?? new Map<number | KeysRead, boolean>();
    this.#wanted.set(name, wanted);
    for (const [one, isWhole] of this.#disk.missing(rounds, (at) => write.rehearse!(at))) {
      wanted.set(one, isWhole || wanted.get(one) === true);
    }
  }

  #end(name: unknown, lane: WriteLane, error: DleError | undefined): void {
    if (this.#lanes.get(name) !== lane) return;
    this.#lanes.delete(name);
    this.count -= lane.writes.length;
    if (error !== undefined) for (const write of lane.writes) write.settle(error);
    this.#resume(error === undefined ? lane.writes : []);
  }
}
