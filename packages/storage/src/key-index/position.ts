import { assert } from '@dle/common/internal';
import { MAX_SEGMENTS } from '../shared/limits.js';

/**
 * The position of a record: the slot of its segment, and its offset there. Both are combined in one
 * number, which fits into an entry of the index.
 */
export type Position = number;

export const NO_POSITION: Position = -1;

/** Records begin at multiples of 8 in segments of at most 1 GiB, so an offset needs 27 bits. */
const OFFSET_STEP = 8;
export const OFFSET_BITS = 27;
const OFFSETS: number = 2 ** OFFSET_BITS;

/** Enough for `MAX_SEGMENTS` slots. */
export const SLOT_BITS = 16;

export function positionOf(slot: number, offset: number): Position {
  return slot * OFFSETS + offset / OFFSET_STEP;
}

/** Returns the position `bytes` bytes further in the same segment. */
export function positionBehind(position: Position, bytes: number): Position {
  return position + bytes / OFFSET_STEP;
}

export function slotOf(position: Position): number {
  return Math.floor(position / OFFSETS);
}

export function offsetOf(position: Position): number {
  return (position & (OFFSETS - 1)) * OFFSET_STEP;
}

/** Assigns small numbers (slots) to segments, whose ids only increase. */
export class SegmentSlots {
  readonly #slots = new Map<number, number>();
  readonly #segments: number[] = [];
  /** Slots of deleted segments. */
  readonly #free: number[] = [];

  /** Returns the slot of `segment`, and assigns one if necessary. */
  slotOf(segment: number): number {
    const present = this.#slots.get(segment);
    if (present !== undefined) return present;
    const slot = this.#free.pop() ?? this.#segments.length;
    assert(slot < MAX_SEGMENTS, `too many segments: ${slot}`);
    this.#segments[slot] = segment;
    this.#slots.set(segment, slot);
    return slot;
  }

  /** Gives segments the slots that they have in a saved index. */
  assign(segments: readonly { readonly id: number; readonly slot: number }[]): void {
    assert(this.end === 0, 'some slots are already assigned');
    const ids = new Map(segments.map(({ id, slot }) => [slot, id]));
    for (let slot = 0; this.#segments.length - this.#free.length < ids.size; slot++) {
      const id = ids.get(slot);
      this.#segments.push(id ?? 0);
      if (id === undefined) this.#free.push(slot);
      else this.#slots.set(id, slot);
    }
  }

  /** Higher than all slots that were ever assigned. */
  get end(): number {
    return this.#segments.length;
  }

  segmentAt(slot: number): number {
    return this.#segments[slot]!;
  }

  /** Frees the slot of a deleted segment. The index must not contain positions in it. */
  free(segment: number): void {
    const slot = this.#slots.get(segment);
    if (slot === undefined) return;
    this.#slots.delete(segment);
    this.#free.push(slot);
  }
}
