/**
 * Gets the work (about nanoseconds) and the allocated bytes since its last call. It stops a script
 * by throwing: no `pcall` catches that. Large amounts are reported before they are used.
 */
export type Spend = (work: number, bytes: number) => void;

/** So much work is collected for one report. */
const REPORTED_WORK = 50_000;
/** Shorter strings cost the same whatever their length. */
export const LONG_STRING = 256;

const budget = { left: REPORTED_WORK, bytes: 0, total: 0, spend: undefined as Spend | undefined };

/**
 * JavaScript joins strings without copying, and copies when the result is first read. This map
 * counts such copies that are still due, by length. A script thus pays once for a string that it
 * builds piece by piece, and cannot read one without paying.
 */
const unpaidCopies = new Map<number, number>();

export function openBudget(spend: Spend): void {
  budget.left = REPORTED_WORK;
  budget.bytes = 0;
  budget.total = 0;
  budget.spend = spend;
}

export function closeBudget(): void {
  budget.spend = undefined;
  if (unpaidCopies.size > 0) unpaidCopies.clear();
}

/** Reports what has been collected. */
export function report(): void {
  const { left, bytes } = budget;
  budget.left = REPORTED_WORK;
  budget.bytes = 0;
  budget.total += bytes;
  budget.spend?.(REPORTED_WORK - left, bytes);
}

export function work(amount: number): void {
  budget.left -= amount;
  if (budget.left < 0) report();
}

/** Counts memory, and the work to fill it. */
export function allocate(bytes: number): void {
  budget.bytes += bytes;
  work(bytes);
}

/** The bytes that the running script has allocated, whether it still uses them or not. */
export function allocatedBytes(): number {
  return budget.total + budget.bytes;
}

export function joinStrings(left: string, right: string): string {
  const length = left.length + right.length;
  if (length < LONG_STRING) {
    allocate(32 + (length >> 1));
  } else {
    allocate(96 + Math.min(left.length, right.length));
    unpaidCopies.set(length, (unpaidCopies.get(length) ?? 0) + 1);
  }
  return left + right;
}

/** Must precede reading some characters of a string, unless all of it is paid for as memory. */
export function touch(text: string): void {
  if (text.length < LONG_STRING) return;
  const copies = unpaidCopies.get(text.length);
  if (copies === undefined || copies === 0) return;
  unpaidCopies.set(text.length, copies - 1);
  allocate(text.length);
}

/** Must precede comparing or hashing a string. */
export function scan(text: string): void {
  if (text.length < LONG_STRING) return;
  touch(text);
  work(text.length);
}
