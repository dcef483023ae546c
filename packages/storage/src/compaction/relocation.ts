import { TaskQueue } from '@dle/common/internal';
import type { Catalog, SealedFile } from '../files/catalog.js';
import type { LiveBytes } from '../files/live-bytes.js';
import type { NativeIndex } from '../files/segment-maps.js';
import { sortedName } from '../hint-files/sorted-table.js';
import { type HashSeed, halfSipHash } from '../key-index/half-sip-hash.js';
import type { KeyIndex } from '../key-index/key-index.js';
import { type Position, positionOf, type SegmentSlots, slotOf } from '../key-index/position.js';
import type { Log } from '../log/log.js';
import type { SegmentFiles } from '../log/segment-files.js';
import type { Vfs } from '../vfs/vfs.js';
import type { Candidates, CompactionHost, CompactionOutput, Moves } from './compaction-order.js';
import { forEachCopy } from './copied-records.js';
import { KeptMoves } from './moves.js';

export interface RelocationComponents {
  readonly vfs: Vfs;
  readonly pause: () => Promise<void>;
  readonly log: Log;
  readonly catalog: Catalog;
  readonly index: KeyIndex;
  readonly slots: SegmentSlots;
  readonly files: SegmentFiles;
  readonly live: LiveBytes;
  readonly native: NativeIndex | undefined;
}

/**
 * The part of a compaction job that runs in the main thread. It decides which records are live, and
 * updates the key index to their new positions. Each update is a compare-and-swap, so a newer write
 * of the key wins.
 */
export class Relocation {
  readonly live: LiveBytes;
  /** The finished outputs of the running job, and their size. */
  outputs: SealedFile[] = [];
  outputBytes = 0;
  readonly #components: RelocationComponents;
  /** Outputs of the running job that are not finished. */
  readonly #unfinished = new Set<number>();
  /** The index updates. There is one at a time. */
  readonly #updates = new TaskQueue();
  /** The next job reuses the megabytes of the last one, unless they were collected meanwhile. */
  #spareMoves: WeakRef<Moves[]> | undefined;

  constructor(components: RelocationComponents) {
    this.#components = components;
    this.live = components.live;
  }

  get seed(): HashSeed {
    return this.#components.index.seed;
  }

  slotOf(segment: number): number {
    return this.#components.slots.slotOf(segment);
  }

  host(run: number, progress: (bytes: number) => void): Omit<CompactionHost, 'stopped'> {
    const spare = this.#spareMoves?.deref() ?? [];
    this.#spareMoves = new WeakRef(spare);
    const kept = new KeptMoves(spare);
    return {
      areLive: async (candidates) => this.#areLive(candidates),
      begin: async () => this.#begin(),
      copied: (slot, moves) => kept.add(slot, moves),
      finished: (output) => this.#updates.run(() => this.#finished(output, run, kept)),
      progress,
    };
  }

  /**
   * Resolves when the index points to the finished outputs. If the background thread has ended, the
   * job may end earlier. Until then, the outputs would seem to hold no live records.
   */
  idle(): Promise<void> {
    return this.#updates.idle();
  }

  /** Calls `work` while no job adds an output to the catalog or moves keys in the index. */
  betweenMoves(work: () => Promise<void>): Promise<void> {
    return this.#updates.run(work);
  }

  /** Releases the ids and slots of unfinished outputs after a job. */
  releaseUnused(): void {
    const { slots, files, log } = this.#components;
    for (const id of this.#unfinished) {
      slots.free(id);
      void files.forget(id);
      log.space.adjust(-1, 0);
    }
    this.#unfinished.clear();
    this.outputs = [];
    this.outputBytes = 0;
  }

  /** Whether the key with this hash has its newest record at `position`. */
  isLive(hash: number, position: Position): boolean {
    return this.#components.index.leadsTo(hash, position);
  }

  /**
   * Points the index back to the inputs of the job that has just ended. Its outputs then count as
   * empty. Rejects with `DLE_CORRUPT`, `DLE_IO`.
   */
  undo(inputs: readonly SealedFile[]): Promise<void> {
    const { index, files } = this.#components;
    const place = { ...this.#components, directory: files.directory };
    return this.#updates.run(async () => {
      await forEachCopy(place, inputs, this.outputs, (copy, original) => {
        const { bytes, keyStart, keyEnd, recordOffset, storedBytes } = copy.entry;
        const hash = halfSipHash(bytes, index.seed, keyStart, keyEnd);
        const to = positionOf(original.block.slot, original.entry.recordOffset);
        if (!index.move(hash, positionOf(copy.block.slot, recordOffset), to)) return;
        this.live.subtract(copy.block.slot, storedBytes);
        this.live.add(original.block.slot, original.entry.storedBytes);
      });
      // The inputs have the same deletes.
      for (const slot of this.outputs.map(({ id }) => this.slotOf(id))) {
        this.live.addTombstone(slot, -this.live.tombstonesOf(slot));
      }
    });
  }

  #areLive({ count, hashes, positions }: Candidates): Uint8Array {
    const { index, native } = this.#components;
    const live = new Uint8Array(count);
    if (native !== undefined) {
      native.lookup.areLive(hashes, positions, live, count);
      return live;
    }
    for (let at = 0; at < count; at++) {
      live[at] = index.leadsTo(hashes[at]!, positions[at]!) ? 1 : 0;
    }
    return live;
  }

  #begin(): { id: number; slot: number } {
    const { log, files } = this.#components;
    const id = log.space.takeId();
    files.name(id, sortedName(id));
    log.space.adjust(1, 0);
    this.#unfinished.add(id);
    return { id, slot: this.slotOf(id) };
  }

  async #finished(output: CompactionOutput, run: number, kept: KeptMoves): Promise<void> {
    const { catalog, pause, log, native } = this.#components;
    const { header, id, tombstoneBytes } = output;
    this.#unfinished.delete(id);
    log.space.adjust(0, header.segmentBytes);
    this.outputBytes += header.segmentBytes;
    this.live.addTombstone(this.slotOf(id), tombstoneBytes);
    const file: SealedFile = { id, kind: 'sorted', run, header };
    this.outputs.push(file);
    catalog.addCopy(file);
    // If prefaulting fails, the first reads are only slower.
    await native?.maps.prefault(this.slotOf(id)).catch(() => undefined);
    await kept.drain(this.slotOf(id), (moves) => {
      this.#move(moves);
      return pause();
    });
  }

  #move({ hashes, from, to, oldBytes, newBytes, count }: Moves): void {
    const { index, native } = this.#components;
    if (native !== undefined) {
      native.lookup.move(hashes, from, to, oldBytes, newBytes, count);
      return;
    }
    for (let at = 0; at < count; at++) {
      if (!index.move(hashes[at]!, from[at]!, to[at]!)) continue;
      this.live.subtract(slotOf(from[at]!), oldBytes[at]!);
      this.live.add(slotOf(to[at]!), newBytes[at]!);
    }
  }
}
