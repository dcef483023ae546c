import type { Random } from '@dle/common';
import { randomBelow } from '@dle/common/internal';
import { copyOf } from '../shared/bytes.js';
import { ZEROS } from '../vfs/vfs.js';
import { Unflushed } from './unflushed.js';

/** A disk writes a sector atomically. */
const SECTOR_BYTES = 512;

/**
 * The percentages of unflushed data that can survive a crash. The extremes are as likely as the
 * values between.
 */
const SURVIVAL_PERCENT = [0, 10, 50, 90, 100];

/** Most zeros that are written ahead of a log stay unused, so they are not stored. */
const areZeros = (bytes: Uint8Array): boolean => bytes.buffer === ZEROS.buffer;

/** A growing buffer with zeros after its end, which may lie before `size`. */
class Image {
  #bytes: Uint8Array = new Uint8Array(SECTOR_BYTES);
  size = 0;

  write(bytes: Uint8Array, position: number): void {
    const end = position + bytes.length;
    if (areZeros(bytes)) this.#bytes.subarray(position, end).fill(0);
    else {
      this.#growTo(end);
      this.#bytes.set(bytes, position);
    }
    this.size = Math.max(this.size, end);
  }

  read(target: Uint8Array, position: number): number {
    const length = Math.max(0, Math.min(this.size - position, target.length));
    const part = this.#bytes.subarray(position, position + length);
    target.set(part);
    target.fill(0, part.length, length);
    return length;
  }

  flip(position: number, bit: number): void {
    if (position < this.size) this.#growTo(position + 1);
    this.#bytes[position] = (this.#bytes[position] ?? 0) ^ (1 << bit);
  }

  copy(): Image {
    const twin = new Image();
    twin.#bytes = copyOf(this.#bytes);
    twin.size = this.size;
    return twin;
  }

  #growTo(length: number): void {
    if (length <= this.#bytes.length) return;
    const larger = new Uint8Array(Math.max(length, this.#bytes.length * 2));
    larger.set(this.#bytes);
    this.#bytes = larger;
  }
}

interface Write {
  readonly position: number;
  readonly bytes: Uint8Array;
}

/**
 * A file in two versions: as processes see it, and as it is on the disk. Unflushed writes are the
 * difference.
 */
export class MemInode {
  static #made = 0;
  /** A unique number. */
  readonly number: number = ++MemInode.#made;
  #seen = new Image();
  #device = new Image();
  readonly #unflushed = new Unflushed<Write>();
  /**
   * Whether a flush has failed since the last crash. The disk may then permanently lack some data.
   */
  #forgotten = false;
  /** The sectors in the page cache. Undefined if it has all. */
  #cached: Set<number> | undefined;

  get size(): number {
    return this.#seen.size;
  }

  /** Returns a mark for the writes that a flush would cover now. */
  mark(): number {
    return this.#unflushed.mark();
  }

  write(bytes: Uint8Array, position: number): void {
    this.#cache(position, bytes.length);
    this.#seen.write(bytes, position);
    this.#unflushed.push({ position, bytes: areZeros(bytes) ? bytes : copyOf(bytes) });
  }

  read(target: Uint8Array, position: number): number {
    this.#cache(position, target.length);
    return this.#seen.read(target, position);
  }

  isCached(position: number): boolean {
    return this.#cached?.has(Math.floor(position / SECTOR_BYTES)) ?? true;
  }

  dropCache(): void {
    this.#cached = new Set();
  }

  #cache(position: number, length: number): void {
    if (this.#cached === undefined) return;
    for (
      let at = position - (position % SECTOR_BYTES);
      at < position + length;
      at += SECTOR_BYTES
    ) {
      this.#cached.add(at / SECTOR_BYTES);
    }
  }

  /** Returns the content that is on the disk. */
  durableContent(): Uint8Array {
    const bytes = new Uint8Array(this.#device.size);
    this.#device.read(bytes, 0);
    return bytes;
  }

  /** Moves the writes before `mark` to the disk. */
  flush(mark: number): void {
    for (const write of this.#unflushed.takeTo(mark)) {
      this.#device.write(write.bytes, write.position);
    }
  }

  /** Simulates a failed flush: processes still see the writes, but no later flush stores them. */
  forget(mark: number): void {
    this.#unflushed.takeTo(mark);
    this.#forgotten = true;
  }

  /** Replaces the content, also on the disk. */
  replace(bytes: Uint8Array): void {
    this.#unflushed.takeTo(this.mark());
    this.#device = new Image();
    this.#device.write(bytes, 0);
    this.#seen = this.#device.copy();
  }

  flip(position: number, bit: number): void {
    this.#seen.flip(position, bit);
    this.#device.flip(position, bit);
  }

  /** Each sector keeps a random state between its last flush and its last write. */
  crash(random: Random): void {
    // Most files of a large store are flushed completely and need no copy.
    if (this.#unflushed.empty && !this.#forgotten) return;
    const survival = SURVIVAL_PERCENT[randomBelow(random, SURVIVAL_PERCENT.length)]!;
    const survives = (): boolean => randomBelow(random, 100) < survival;
    const writes = this.#unflushed.takeTo(this.mark()).flatMap(intoSectors);
    const touches = new Map<number, number>();
    for (const { position } of writes) {
      const sector = Math.floor(position / SECTOR_BYTES);
      touches.set(sector, (touches.get(sector) ?? 0) + 1);
    }
    const kept = new Map<number, number>();
    for (const [sector, count] of touches) {
      if (survives()) kept.set(sector, count);
      else kept.set(sector, survives() ? randomBelow(random, count) : 0);
    }
    for (const { position, bytes } of writes) {
      const sector = Math.floor(position / SECTOR_BYTES);
      const left = kept.get(sector)!;
      if (left > 0) this.#device.write(bytes, position);
      kept.set(sector, left - 1);
    }
    this.#seen = this.#device.copy();
    this.#forgotten = false;
  }
}

function intoSectors(write: Write): Write[] {
  const parts: Write[] = [];
  for (let done = 0; done < write.bytes.length;) {
    const position = write.position + done;
    const length = Math.min(write.bytes.length - done, SECTOR_BYTES - (position % SECTOR_BYTES));
    parts.push({ position, bytes: write.bytes.subarray(done, done + length) });
    done += length;
  }
  return parts;
}
