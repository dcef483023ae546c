import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { DleError } from '@dle/common';

/*
 * Only V8 knows what a script keeps alive: a string may share its bytes with others, or hold on to
 * a much longer one. So the memory of a script is what the process has grown by since the script
 * began. Nothing else runs on this thread meanwhile.
 */

const MIB = 1024 * 1024;
/** The heap is looked at whenever so much may have been allocated. Most scripts end before. */
export const CHECKED_BYTES: number = 16 * MIB;
export const DEFAULT_MAX_BYTES: number = 352 * MIB;
/** So much garbage is not worth a collection. */
const SLACK = 48 * MIB;
/** The part of V8's limit that is left for the young generation, and for the host. */
const HEAP_RESERVE = 128 * MIB;
/** V8 has no strings of twice this size, and its larger arrays are slow. */
const MAX_BLOCK = 257 * MIB;

interface Usage {
  readonly heap: number;
  /** With buffers, and with the long strings that Node keeps outside the heap. */
  readonly total: number;
  readonly heapLimit: number;
}

let collector: (() => void) | undefined;
/** What the process needed when the last large script began. */
let floor: number | undefined;

function usage(): Usage {
  const { used_heap_size: heap, external_memory, heap_size_limit } = getHeapStatistics();
  return { heap, total: heap + external_memory, heapLimit: heap_size_limit };
}

function usageWithoutGarbage(): Usage {
  collector ??= globalThis.gc ?? findCollector();
  collector();
  return usage();
}

/** V8 gives `gc` to the contexts that are made while the flag is set. */
function findCollector(): () => void {
  const exposed = runInNewContext('globalThis.gc');
  if (exposed !== undefined) return exposed;
  setFlagsFromString('--expose-gc');
  const found = runInNewContext('gc');
  setFlagsFromString('--no-expose-gc');
  return found;
}

/** Limits the memory of one run: `maxBytes` on the heap, and twice that with buffers. */
export class MemoryLimit {
  readonly #maxBytes: number;
  readonly #start: Usage;
  /** Lets a script that is close to its limit make some garbage between two collections. */
  #slack = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
    const now = usage();
    // The garbage of earlier scripts must not add to what this one may take.
    this.#start = now.total > (floor ?? 0) + 2 * SLACK ? usageWithoutGarbage() : now;
    floor = this.#start === now ? Math.min(floor ?? now.total, now.total) : this.#start.total;
  }

  /** @throws DleError `DLE_LIMIT` unless there is room for so many more bytes */
  check(bytes: number): void {
    if (bytes > MAX_BLOCK) this.#refuse('a string or table of more than 256 MiB');
    if (this.#fits(usage(), bytes, this.#slack)) return;
    // The buffers that a collection frees are counted until the next one.
    if (
      this.#fits(usageWithoutGarbage(), bytes, 0) ||
      this.#fits(usageWithoutGarbage(), bytes, 0)
    ) {
      this.#slack = Math.min(SLACK, this.#maxBytes / 8);
      return;
    }
    const { heap, heapLimit } = usage();
    this.#refuse(
      heap + bytes > roomIn(heapLimit)
        ? "more memory than is left in Node's heap (--max-old-space-size)"
        : `more than ${this.#maxBytes} bytes of memory`,
    );
  }

  #fits({ heap, total, heapLimit }: Usage, bytes: number, slack: number): boolean {
    return (
      heap + bytes <=
        Math.min(this.#start.heap + this.#maxBytes + slack, roomIn(heapLimit) + slack / 2) &&
      total + bytes <= this.#start.total + 2 * this.#maxBytes + slack
    );
  }

  #refuse(what: string): never {
    const message = `the script needs ${what}, and has changed nothing: give each call less to do`;
    throw new DleError('DLE_LIMIT', message);
  }
}

/** V8 gives up before its limit, when collections free too little. */
function roomIn(heapLimit: number): number {
  return Math.max(Math.min(heapLimit - HEAP_RESERVE, heapLimit * 0.72), heapLimit / 3);
}
