/*
 * Reuses the memory of large log entries. Some 16 MB of new buffers cause a full
 * garbage collection, however briefly they live.
 *
 * A buffer is reused when its last holder releases it. One that is never released is ordinary
 * garbage. Only the log of a node releases the first hold: see `LogEntries.reuseMemory`. All
 * functions take any view of a buffer, and ignore memory that does not come from `takeLarge`.
 */

const MIN_BYTES = 64 * 1024;
/** Sizes are rounded up to this step, so that a buffer fits the next entry of about its size. */
const STEP_BYTES = 16 * 1024;
const MAX_FREE_BYTES = 4 * 1024 * 1024;

const holders = new WeakMap<ArrayBufferLike, number>();
/** The buffers without a holder, the oldest first. */
const free: ArrayBufferLike[] = [];
let freeBytes = 0;
/** Whether `takeLarge` has served a caller since the last `dropIdleLarge`. */
let isInUse = false;

/**
 * Returns `length` bytes with any content, which the caller holds. Returns undefined if memory of
 * this size is not reused.
 */
export function takeLarge(length: number): Uint8Array | undefined {
  if (length < MIN_BYTES || length > MAX_FREE_BYTES) return undefined;
  isInUse = true;
  const at = free.findLastIndex(
    ({ byteLength }) => byteLength >= length && byteLength <= 1.5 * length,
  );
  const size = Math.ceil(length / STEP_BYTES) * STEP_BYTES;
  const buffer = at < 0 ? Buffer.allocUnsafeSlow(size).buffer : removeFree(at);
  holders.set(buffer, 1);
  return new Uint8Array(buffer, 0, length);
}

/** Whether memory of this size is worth reusing. */
export function isLarge({ length }: Uint8Array): boolean {
  return length >= MIN_BYTES;
}

/** Adds a holder: the bytes stay as they are until it calls `releaseLarge`. */
export function holdLarge({ buffer }: Uint8Array): void {
  const count = holders.get(buffer);
  if (count !== undefined) holders.set(buffer, count + 1);
}

/** Ends one hold. The caller must not use the bytes afterwards. */
export function releaseLarge({ buffer }: Uint8Array): void {
  const count = holders.get(buffer);
  if (count === undefined) return;
  if (count > 1) {
    holders.set(buffer, count - 1);
    return;
  }
  holders.delete(buffer);
  free.push(buffer);
  freeBytes += buffer.byteLength;
  while (freeBytes > MAX_FREE_BYTES) removeFree(0);
}

/** Excludes the bytes from reuse, for a reader that does not say when it is done. */
export function keepLarge({ buffer }: Uint8Array): void {
  holders.delete(buffer);
}

/** Gives up the free buffers, unless one was wanted since the last call. Call it regularly. */
export function dropIdleLarge(): void {
  while (!isInUse && free.length > 0) removeFree(0);
  isInUse = false;
}

function removeFree(at: number): ArrayBufferLike {
  const buffer = free.splice(at, 1)[0]!;
  freeBytes -= buffer.byteLength;
  return buffer;
}
