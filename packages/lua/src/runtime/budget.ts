import { CHECKED_BYTES, MemoryLimit } from './memory.js';

/**
 * Gets the work (about nanoseconds) and the allocated bytes since its last call. It stops a script
 * by throwing: no `pcall` catches that. Large amounts are reported before they are used.
 */
export type Spend = (work: number, bytes: number) => void;

/** Work is reported to `Spend` each time that this much has accumulated. */
const REPORTED_WORK = 50_000;
/** Shorter strings cost the same whatever their length. */
export const LONG_STRING = 256;
/**
 * V8 joins strings without copying, and copies the bytes when the result is first read. From this
 * length on, the copy is forced at once, because the memory for it may be gone later.
 */
const HUGE_STRING = 4 * 1024 * 1024;
/** A loop over the bytes of a string reports its work after this many bytes. */
export const SLICE = 16_384;

const budget = {
  left: REPORTED_WORK,
  bytes: 0,
  total: 0,
  /** The bytes that may have been allocated since the last check of the memory. */
  unchecked: 0,
  maxBytes: 0,
  memory: undefined as MemoryLimit | undefined,
  spend: undefined as Spend | undefined,
  /** Keeps the optimizer from dropping a read. */
  lastRead: 0,
};

export function openBudget(spend: Spend, maxBytes: number): void {
  budget.left = REPORTED_WORK;
  budget.bytes = 0;
  budget.total = 0;
  budget.unchecked = 0;
  budget.maxBytes = maxBytes;
  budget.spend = spend;
}

export function closeBudget(): void {
  budget.spend = undefined;
  budget.memory = undefined;
}

/**
 * Reports the accumulated work and bytes, and checks the memory if that is due. `coming` of these
 * bytes are not allocated yet.
 */
export function report(coming = 0): void {
  const { left, bytes } = budget;
  budget.left = REPORTED_WORK;
  budget.bytes = 0;
  budget.total += bytes;
  budget.unchecked += bytes;
  if (budget.spend === undefined) return;
  budget.spend(REPORTED_WORK - left, bytes);
  // V8 boxes the numbers that fill a large table, and only the work shows that.
  if (budget.memory !== undefined) budget.unchecked += REPORTED_WORK - left;
  if (budget.unchecked < CHECKED_BYTES) return;
  budget.unchecked = 0;
  budget.memory ??= new MemoryLimit(budget.maxBytes);
  budget.memory.check(coming, budget.total);
}

export function work(amount: number): void {
  budget.left -= amount;
  if (budget.left < 0) report();
}

/** Call it before allocating memory. It counts the bytes, and the work of filling them. */
export function allocate(bytes: number): void {
  budget.bytes += bytes;
  budget.left -= Math.ceil(bytes / 4);
  if (budget.left < 0) report(bytes);
}

/** The bytes that the running script has allocated, whether it still uses them or not. */
export function allocatedBytes(): number {
  return budget.total + budget.bytes;
}

export function joinStrings(left: string, right: string): string {
  allocate(32);
  return settle(left + right);
}

/**
 * Call it with each concatenated string before a script gets it. It flattens a huge string at once.
 */
export function settle(joined: string): string {
  if (joined.length < HUGE_STRING) return joined;
  allocate(joined.length);
  budget.lastRead = joined.charCodeAt(0);
  return joined;
}

/**
 * Call it before reading characters of a string. V8 may then flatten the string, which copies all
 * of it.
 */
export function touch(text: string): void {
  const { length } = text;
  if (length < LONG_STRING || length >= HUGE_STRING) return;
  budget.unchecked += length;
  // Usually nothing is copied, so count only enough work that the time limit is checked now and
  // then.
  budget.left -= length >> 10;
  if (budget.unchecked >= CHECKED_BYTES) report();
}

/** Call it before comparing a string. It counts the work. */
export function scan(text: string): void {
  if (text.length < LONG_STRING) return;
  touch(text);
  work(text.length >> 2);
}
