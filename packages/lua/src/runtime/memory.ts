import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8';
import { DleError } from '@dle/common';
import { garbageCollector, memoryScale } from '@dle/common/internal';

/*
 * Only V8 knows what a script keeps alive: a string may share its bytes with others, or hold on to
 * a much longer one. So the memory of a script is what the process has grown by since the script
 * began. Nothing else runs on this thread meanwhile.
 */

const MIB = 1024 * 1024;
/**
 * The heap is checked each time that this much may have been allocated. Most scripts end before the
 * first check.
 */
export const CHECKED_BYTES: number = 16 * MIB;
const FULL_MAX_BYTES = 640 * MIB;
export const DEFAULT_MAX_BYTES: number = memoryScale.ofBuffers(FULL_MAX_BYTES);
/**
 * The share of the limit that may be on the heap, for which V8 needs more memory than it reports.
 */
const HEAP_SHARE = 0.7;
/** Less garbage than this is not worth a collection. */
const SLACK = 48 * MIB;
/** A script can begin with this much garbage in the process, which adds to what it may keep. */
const INHERITED_BYTES = 2 * SLACK;
/** That garbage is collected if it could raise a limit by more than this share. */
const INHERITED_SHARE = 1 / 4;
/** The part of the heap's limit that is left for the young generation, and for the host. */
const HEAP_RESERVE = 80 * MIB;
/** That limit has room for this much of the young generation's pages. */
const YOUNG_BYTES = 32 * MIB;
/**
 * The limit for one string or table. V8 has no strings of twice this size, and its larger arrays
 * are slow.
 */
const MAX_BLOCK = 257 * MIB;

interface Usage {
  readonly heap: number;
  /** The heap plus buffers, and the long strings that Node keeps outside the heap. */
  readonly total: number;
  /** How much V8 can still add to its heap. Its pages count in full, however little is in them. */
  readonly room: number;
}

/**
 * Fetched when this module is loaded, so that no script changes a flag of V8. Without it, the
 * garbage of a script counts until V8 collects it.
 */
const collectGarbage = garbageCollector();
/** The memory that the process needed, without garbage, when the last large script began. */
let floor: number | undefined;

function usage(): Usage {
  const found = getHeapStatistics();
  const heap = found.used_heap_size;
  const limit = memoryScale.memory.heapBytes;
  // V8 aborts after four collections in a row that leave its old generation 80 % full.
  const reach = Math.max(Math.min(limit - HEAP_RESERVE, limit * 0.75), limit / 2);
  const room = reach - found.total_heap_size + spareYoungBytes();
  return { heap, total: heap + found.external_memory, room };
}

/** Returns the empty part of a large young generation, which takes nothing from the old one. */
function spareYoungBytes(): number {
  const young = getHeapSpaceStatistics().find((space) => space.space_name === 'new_space');
  if (young === undefined) return 0;
  return Math.max(0, young.space_size - Math.max(young.space_used_size, YOUNG_BYTES));
}

function usageWithoutGarbage(): Usage {
  collectGarbage?.();
  return usage();
}

/** Limits the memory of one run: heap and buffers. */
export class MemoryLimit {
  readonly #maxBytes: number;
  #start: Omit<Usage, 'room'>;
  /** When the script has allocated this much, inherited garbage is taken out of `#start`. */
  #correctsAt: number;
  /** Lets a script that is close to its limit make some garbage between two collections. */
  #slack = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
    const now = usage();
    // The garbage of earlier scripts must not add to what this one may take.
    this.#start = now.total > (floor ?? 0) + INHERITED_BYTES ? usageWithoutGarbage() : now;
    floor = this.#start === now ? Math.min(floor ?? now.total, now.total) : this.#start.total;
    const tolerated = maxBytes * INHERITED_SHARE;
    this.#correctsAt = tolerated < INHERITED_BYTES ? tolerated : Infinity;
  }

  /**
   * `allocated` is all that the script has allocated, with its garbage and with `bytes`.
   *
   * @throws DleError `DLE_LIMIT` unless there is room for `bytes` more bytes
   */
  check(bytes: number, allocated: number): void {
    if (bytes > MAX_BLOCK) this.#refuse('a string or table of more than 256 MiB', Infinity);
    if (allocated >= this.#correctsAt) this.#correctStart();
    if (this.#fits(usage(), bytes, this.#slack)) return;
    // Collect twice, because the buffers that one collection frees are still counted until the
    // next.
    if (
      this.#fits(usageWithoutGarbage(), bytes, 0) ||
      this.#fits(usageWithoutGarbage(), bytes, 0)
    ) {
      this.#slack = Math.min(SLACK, this.#maxBytes / 8);
      return;
    }
    const { heap, total, room } = usage();
    const onHeap = (heap + bytes - this.#start.heap) / HEAP_SHARE;
    this.#refuse(
      bytes > room
        ? "more memory than is left in Node's heap (--max-old-space-size)"
        : `more memory than ${this.#maxBytes} bytes, or than ${HEAP_SHARE * 100} % of them on the heap`,
      Math.max(onHeap, total + bytes - this.#start.total),
    );
  }

  #correctStart(): void {
    this.#correctsAt = Infinity;
    // Freed buffers are counted until a second collection.
    usageWithoutGarbage();
    const { heap, total } = usageWithoutGarbage();
    const start = this.#start;
    this.#start = { heap: Math.min(start.heap, heap), total: Math.min(start.total, total) };
  }

  #fits({ heap, total, room }: Usage, bytes: number, slack: number): boolean {
    return (
      bytes <= room + slack / 4 &&
      heap + bytes <= this.#start.heap + this.#maxBytes * HEAP_SHARE + slack &&
      total + bytes <= this.#start.total + this.#maxBytes + slack
    );
  }

  #refuse(what: string, needed: number): never {
    const hint = collectGarbage
      ? ''
      : ', or start Node with --expose-gc so that garbage does not count';
    const message = `the script needs ${what}, and has changed nothing: give each call less to do${hint}`;
    throw new DleError(
      'DLE_LIMIT',
      message + memoryScale.advice(DEFAULT_MAX_BYTES, FULL_MAX_BYTES, needed),
    );
  }
}
