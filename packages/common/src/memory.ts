import os from 'node:os';
import { cgroupLimitBytes } from './cgroup.js';
import { heapLimitBytes } from './heap-limit.js';

const MIB = 1024 * 1024;
/**
 * A process with this much memory has all limits in full. A machine of 2 GiB reports a bit more.
 */
const FULL_BYTES = 1_920 * MIB;
/** The least memory in which a node is safe from its clients. */
export const BASE_BYTES: number = 256 * MIB;
/**
 * The share with `BASE_BYTES`. It grows with the memory up to twice that. A smaller one would
 * refuse the largest value or call.
 */
const LEAST_SHARE = 1 / 16;
/** Below this, a busy node has next to nothing beyond `BASE_BYTES`. */
const TIGHT_BYTES = 384 * MIB;
/** The share is rounded to this many steps, so that scaled limits are round numbers. */
const STEPS = 64;
/** `BASE_BYTES` and `FULL_BYTES` for the heap, with its young generation. */
const BASE_HEAP_BYTES = 96 * MIB;
const FULL_HEAP_BYTES = 960 * MIB;

/** Returns the memory of the machine, or of the container (cgroup), in bytes. */
export function memoryBytes(): number {
  // `process.constrainedMemory` would include the soft limit of cgroup 1, which is a reservation.
  return Math.min(os.totalmem(), cgroupLimitBytes());
}

/** The memory that a process may use, and the limit of its heap, in bytes. */
export interface Memory {
  readonly bytes: number;
  readonly heapBytes: number;
}

/** Scales limits down for a process with less than 2 GiB of memory or 1 GiB of heap. */
export class MemoryScale {
  readonly memory: Memory;
  /** The part of each limit that fits into the memory. */
  readonly share: number;

  constructor(memory: Memory) {
    this.memory = memory;
    const least = LEAST_SHARE * Math.min(2, Math.max(1, memory.bytes / BASE_BYTES));
    this.share = Math.max(least, shareOf(memory.bytes, BASE_BYTES, FULL_BYTES));
  }

  /** Whether the work in progress has to be so little that most of it dies young. */
  get isTight(): boolean {
    return this.memory.bytes < TIGHT_BYTES;
  }

  /**
   * What a server reads from a client at once, and lets each client hold even when memory is short:
   * 8 KiB for each GiB of memory, from 8 to 64 KiB.
   */
  get allowanceBytes(): number {
    return 8_192 * Math.min(8, Math.max(1, Math.round(this.memory.bytes / (1_024 * MIB))));
  }

  /** Returns a limit for buffers. `full` is its value with enough memory. */
  ofBuffers(full: number): number {
    return scaled(full, this.share);
  }

  /** Returns a limit for strings and objects, which live on the heap. */
  ofHeap(full: number): number {
    const share = shareOf(this.memory.heapBytes, BASE_HEAP_BYTES, FULL_HEAP_BYTES);
    return scaled(full, Math.min(this.share, Math.max(share, 2 * LEAST_SHARE)));
  }

  /**
   * Returns the end of the error message for a call that has exceeded a scaled-down limit: how much
   * memory the node would need for it. `needed` is how much of the limit the call had used when it
   * was stopped.
   */
  advice(limit: number, full: number, needed: number, node: string = 'This node'): string {
    if (limit >= full) return '';
    const mib = (bytes: number): string => `${Math.ceil(bytes / MIB)} MiB`;
    const { bytes, heapBytes } = this.memory;
    const [has, base, most] =
      limit < this.ofBuffers(full)
        ? [`a heap of ${mib(heapBytes)} (--max-old-space-size)`, BASE_HEAP_BYTES, FULL_HEAP_BYTES]
        : [`${mib(bytes)} of memory`, BASE_BYTES, FULL_BYTES];
    const share = Math.ceil((Math.max(needed, limit + 1) / full) * STEPS) / STEPS;
    const least =
      share > 2 * LEAST_SHARE ? base + share * (most - base) : (share / LEAST_SHARE) * base;
    const needs = share > 1 ? '' : `, and the call needs at least ${mib(least)}`;
    return `. ${node} has ${has}${needs}; the limit grows up to ${full} with ${mib(most)}`;
  }
}

let heapBytes: number | undefined;

/** The scale of this process. */
export const memoryScale: MemoryScale = new MemoryScale({
  bytes: memoryBytes(),
  get heapBytes() {
    heapBytes ??= heapLimitBytes(this.bytes);
    return heapBytes;
  },
});

function shareOf(bytes: number, base: number, full: number): number {
  return Math.min(1, (bytes - base) / (full - base));
}

function scaled(full: number, share: number): number {
  return Math.floor((full * Math.floor(share * STEPS)) / STEPS);
}

/** Returns the resident memory of this process. A Linux without /proc tells only its peak. */
export function residentBytes(): number {
  try {
    return process.memoryUsage.rss();
  } catch {
    return process.resourceUsage().maxRSS * 1_024;
  }
}
