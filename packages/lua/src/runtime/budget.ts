import { CHECKED_BYTES, MemoryLimit } from './memory.js';

/**
 * Gets the work (about nanoseconds) and the allocated bytes since its last call. It stops a script
 * by throwing: no `pcall` catches that. Large amounts are reported before they are used.
 */
export type Spend = (work: number, bytes: number) => void;

/** So much work is collected for one report. */
const REPORTED_WORK = 50_000;
/** Shorter strings cost the same whatever their length. */
export const LONG_STRING = 256;
/**
 * JavaScript joins strings without copying, and copies when the result is first read. From this
 * length on, the copy is made at once, because it needs room that may be gone later.
 */
const HUGE_STRING = 4 * 1024 * 1024;
/** A loop over the bytes of a string reports its work after so many. */
export const SLICE = 16_384;

const budget = {
  left: REPORTED_WORK,
  bytes: 0,
  total: 0,
  /** What may have been allocated since the last look at the memory. */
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

/** Reports what has been collected. `coming` of its bytes are yet to be allocated. */
export function report(coming = 0): void {
  const { left, bytes } = budget;
  budget.left = REPORTED_WORK;
  budget.bytes = 0;
  budget.total += bytes;
  budget.unchecked += bytes;
  if (budget.spend === undefined) return;
  budget.spend(REPORTED_WORK - left, bytes);
  if (budget.unchecked < CHECKED_BYTES) return;
  budget.unchecked = 0;
  budget.memory ??= new MemoryLimit(budget.maxBytes);
  budget.memory.check(coming);
}

export function work(amount: number): void {
  budget.left -= amount;
  if (budget.left < 0) report();
}

/** Must precede taking memory. It also counts the work to fill it. */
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

/** Must get each string that JavaScript has joined, before a script gets it. */
export function settle(joined: string): string {
  if (joined.length < HUGE_STRING) return joined;
  allocate(joined.length);
  budget.lastRead = joined.charCodeAt(0);
  return joined;
}

/** Must precede reading some characters of a string, which may copy all of them. */
export function touch(text: string): void {
  const { length } = text;
  if (length < LONG_STRING || length >= HUGE_STRING) return;
  budget.unchecked += length;
  // Mostly nothing is copied, so this is just enough to have the clock read now and then.
  budget.left -= length >> 10;
  if (budget.unchecked >= CHECKED_BYTES) report();
}

/** Must precede comparing a string. */
export function scan(text: string): void {
  if (text.length < LONG_STRING) return;
  touch(text);
  work(text.length >> 2);
}
