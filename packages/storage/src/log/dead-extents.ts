import type { EntryBatch } from './entry-batch.js';

/**
 * A range of bytes in a segment that holds only replaced entries: uncommitted ones that a new
 * leader has overwritten.
 */
export interface Extent {
  readonly from: number;
  /** The end, which is excluded. A frame ends there. */
  readonly to: number;
}

export interface DeadExtent extends Extent {
  readonly segment: number;
}

interface DeadOfSegment {
  /** In order, not adjacent. */
  readonly extents: readonly Extent[];
  /** The sequence number of the newest frame that has replaced entries of this segment. */
  readonly replacedBy: number;
}

const NONE: readonly Extent[] = [];

/**
 * The positions of replaced entries, which must not be applied. A frame with `replacesFrom`
 * replaces all entries from that index to the end of the log. That is one extent in each of their
 * segments.
 *
 *     segment 3                segment 4                 segment 5
 *     … 13  14 │ 15 16 17  │   18 19 20 │  15' 16' 17' … │
 *              └── dead ───┘   └─ dead ─┘  └ replacesFrom 15
 */
export class DeadExtents {
  readonly #segments = new Map<number, DeadOfSegment>();

  /** Returns the extents of a segment in order. */
  of(segment: number): readonly Extent[] {
    return this.#segments.get(segment)?.extents ?? NONE;
  }

  /** Returns the newest frame that replaced entries in `segment`; 0 if there is none. */
  replacedBy(segment: number): number {
    return this.#segments.get(segment)?.replacedBy ?? 0;
  }

  /** Adds an extent whose entries the frame `sequence` has replaced. */
  add({ segment, from, to }: DeadExtent, sequence: number): void {
    const extents: Extent[] = [];
    let whole: Extent = { from, to };
    for (const extent of this.of(segment)) {
      if (extent.to < whole.from || extent.from > whole.to) extents.push(extent);
      else whole = { from: Math.min(extent.from, whole.from), to: Math.max(extent.to, whole.to) };
    }
    extents.push(whole);
    extents.sort((a, b) => a.from - b.from);
    const replacedBy = Math.max(this.replacedBy(segment), sequence);
    this.#segments.set(segment, { extents, replacedBy });
  }

  /** Forgets a removed segment. */
  forget(segment: number): void {
    this.#segments.delete(segment);
  }

  /** Returns all extents, ordered by segment. */
  all(): DeadExtent[] {
    return [...this.#segments]
      .sort(([a], [b]) => a - b)
      .flatMap(([segment, { extents }]) => extents.map((extent) => ({ segment, ...extent })));
  }
}

/**
 * Returns the entries of a frame that are not replaced, or undefined if all are. `offset` is the
 * position of its records in the segment. If a part is replaced, it is the end of the frame.
 */
export function liveOf(
  batch: EntryBatch,
  offset: number,
  dead: readonly Extent[],
): EntryBatch | undefined {
  const end = offset + batch.bytes.length;
  const extent = dead.find(({ from, to }) => from < end && to > offset);
  if (extent === undefined) return batch;
  let { lastIndex } = batch;
  while (lastIndex >= batch.firstIndex && offset + batch.offsetAt(lastIndex) >= extent.from) {
    lastIndex--;
  }
  return lastIndex < batch.firstIndex ? undefined : batch.slice(batch.firstIndex, lastIndex);
}
