import { DleError, isDleError, StoredBytes } from '@dle/common';
import { isBytes } from '@dle/common/internal';
import { type ClearList, unlessCleared } from '../files/clear-list.js';
import type { RecordLoader } from '../files/record-loader.js';
import { inWindow, type NativeIndex } from '../files/segment-maps.js';
import type { SegmentReader } from '../files/segment-reader.js';
import type { KeyIndex } from '../key-index/key-index.js';
import { NO_POSITION, type Position } from '../key-index/position.js';
import { RecordKind, type RecordView } from '../log/record.js';
import { ABSENT, ASK, COMPRESSED, NO_ROOM } from '../native/lookup.js';
import { copyOf } from '../shared/bytes.js';
import { corrupt } from '../shared/errors.js';
import type { StoredValue } from '../shared/types.js';
import type { ColdReads } from './cold-reads.js';
import { type LocatedValue, MappedValue } from './mapped-value.js';
import { ValuePool } from './value-pool.js';

interface KeyReaderComponents {
  readonly index: KeyIndex;
  readonly segments: SegmentReader;
  readonly native: NativeIndex | undefined;
  readonly clears: ClearList;
  readonly loader: RecordLoader;
  readonly cold: ColdReads;
}

/**
 * Finds, reads and verifies the newest record of a key. The addon does it in C through memory maps.
 * Without the addon, and if C returns `ASK`, TypeScript reads the record with `pread`.
 */
export class KeyReader {
  /** Finds a key by a range scan. Set in a store without a key index, for `getSync`, `getEntry` and `locate`. */
  scan: ((key: Uint8Array) => LocatedValue | undefined) | undefined;
  readonly #index: KeyIndex;
  readonly #reader: SegmentReader;
  readonly #native: NativeIndex | undefined;
  readonly #clears: ClearList;
  readonly #loader: RecordLoader;
  readonly #cold: ColdReads;
  readonly #pool = new ValuePool();
  /** The error that all reads throw, after `close` or `fail`. */
  #ended: DleError | undefined;

  constructor({ index, segments, native, clears, loader, cold }: KeyReaderComponents) {
    this.#loader = loader;
    this.#cold = cold;
    this.#index = index;
    this.#reader = segments;
    this.#native = native;
    this.#clears = clears;
  }

  /**
   * Returns the addon. Returns undefined while a clear is pending, because the addon would still
   * find the cleared keys.
   */
  usableNative(): NativeIndex | undefined {
    return this.#clears.isPending ? undefined : this.#native;
  }

  /** Whether it is certain that a read of `key` does not wait for the disk, or there is no other way. */
  isCached(key: Uint8Array): boolean {
    if (this.scan !== undefined) return true;
    return this.#native !== undefined && this.#native.lookup.isKeyCached(key, true) > 0;
  }

  has(key: Uint8Array): boolean {
    const native = this.usableNative();
    if (native !== undefined) {
      const length = native.lookup.locate(key);
      if (length === ABSENT) return false;
      if (length !== ASK)
        return native.results[1] !== COMPRESSED || this.getSync(key) !== undefined;
    }
    return this.find(key) !== undefined;
  }

  /** Returns a copy of the value. */
  getSync(key: Uint8Array): StoredBytes | undefined {
    if (this.scan !== undefined) return this.getEntry(key)?.value;
    const pool = this.#pool;
    const native = this.usableNative();
    if (native !== undefined) {
      const length = native.lookup.get(key, pool.bytes, pool.at);
      if (length >= 0) return pool.take(length);
      if (length === ABSENT) return undefined;
      const value = length === NO_ROOM ? this.#unpooled(native, key, Infinity) : undefined;
      if (value !== undefined) return value as StoredBytes;
    }
    const record = this.find(key);
    return record === undefined ? undefined : pool.copy(record.value);
  }

  /** As `LogStore.getInto`. */
  getInto(key: Uint8Array, target: Uint8Array): number {
    if (!isBytes(target)) {
      throw new DleError('DLE_INVALID_ARGUMENT', 'the target must be a Uint8Array');
    }
    const native = this.usableNative();
    if (native !== undefined) {
      const length = native.lookup.get(key, target, 0);
      if (length >= ABSENT) return length;
    }
    const record = this.find(key);
    if (record === undefined) return ABSENT;
    const { value } = record;
    const room = target.length;
    if (value.length > room) {
      const message = `the target is too small: ${value.length} bytes needed, ${room} available`;
      const details = { valueLength: value.length };
      throw new DleError('DLE_INVALID_ARGUMENT', message, { details });
    }
    // `set` throws for a detached target, even if the value is empty.
    if (value.length > 0) target.set(value);
    return value.length;
  }

  /**
   * As `LogStore.getView`. Creates a new view in each call, which takes 15 ns. Reusing one view
   * would be error-prone.
   */
  getView(key: Uint8Array): StoredBytes | undefined {
    const native = this.usableNative();
    if (native === undefined) return this.getSync(key);
    const length = native.lookup.locate(key);
    if (length === ABSENT) return undefined;
    const offset = native.results[1]!;
    if (length === ASK || offset === COMPRESSED) return this.getSync(key);
    const buffer = native.maps.bufferOf(native.results[0]!, offset, length);
    if (buffer === undefined) return this.getSync(key);
    return new StoredBytes(buffer, inWindow(offset), length);
  }

  /** As `LogStore.getEntry`. */
  getEntry(key: Uint8Array): StoredValue<StoredBytes> | undefined {
    return this.locate(key, Number.POSITIVE_INFINITY) as StoredValue<StoredBytes> | undefined;
  }

  /** As `getEntry`, but a value above `maxCopied` bytes may stay in its memory map. */
  locate(key: Uint8Array, maxCopied: number): LocatedValue | undefined {
    if (this.scan !== undefined) return this.scan(key);
    const pool = this.#pool;
    const native = this.usableNative();
    if (native !== undefined) {
      const length = native.lookup.get(key, pool.bytes, pool.at);
      if (length === ABSENT) return undefined;
      if (length !== ASK) {
        const index = native.results[2]! + native.results[3]! * 2 ** 32;
        if (length >= 0) return { value: pool.take(length), index };
        const value = this.#unpooled(native, key, maxCopied);
        if (value !== undefined) return { value, index };
      }
    }
    const record = this.find(key);
    return record && { value: pool.copy(record.value), index: record.index };
  }

  /**
   * Returns the value for which the addon has found no room in the pool. Returns undefined if
   * TypeScript has to read it.
   */
  #unpooled(
    native: NativeIndex,
    key: Uint8Array,
    maxCopied: number,
  ): MappedValue | StoredBytes | undefined {
    const { results } = native;
    const length = results[4]!;
    if (results[1] === COMPRESSED) {
      const value = new StoredBytes(Buffer.allocUnsafeSlow(length).buffer, 0, length);
      return native.lookup.get(key, value, 0) === length ? value : undefined;
    }
    const mapped = new MappedValue(native, results[0]!, results[1]!, length);
    return length > maxCopied ? mapped : mapped.subarray();
  }

  /** As `getSync`, in the thread pool. */
  async get(key: Uint8Array): Promise<StoredBytes | undefined> {
    const record = await this.read(key);
    return record && copyOf(record.value);
  }

  /** Returns the newest record of `key`, read in the thread pool. The caller owns its bytes. */
  async read(key: Uint8Array): Promise<RecordView | undefined> {
    this.checkOpen();
    // Collect clears and candidates first, because both may change during the reads.
    const { pending } = this.#clears;
    const candidates: Position[] = [];
    let position = this.#index.firstCandidate(key);
    for (; position !== NO_POSITION; position = this.#index.nextCandidate()) {
      candidates.push(position);
    }
    let damage: unknown;
    for (const candidate of candidates) {
      // A thread of the pool that waits for the disk would hold up flushes and other reads.
      if (!this.#loader.isCached(candidate, true)) {
        await this.#loader.load(new Map([[candidate, true]]));
        this.checkOpen();
      }
      try {
        const record = await this.#reader.read(candidate);
        if (this.isOf(key, record, candidate)) return unlessCleared(record, pending);
      } catch (thrown) {
        if (!isDamage(thrown)) throw thrown;
        damage ??= thrown;
      }
    }
    if (damage !== undefined) throw damage;
    return undefined;
  }

  close(): void {
    this.fail(new DleError('DLE_CLOSED', 'the store is closed'));
  }

  /** All later reads throw `error`. */
  fail(error: DleError): void {
    this.#ended ??= error;
    this.#native?.maps.close();
  }

  /**
   * Returns the newest record of `key`, valid until the next call. Throws if a damaged record may
   * belong to `key`, because the key would look absent otherwise.
   */
  find(key: Uint8Array): RecordView | undefined {
    this.checkOpen();
    const { pending } = this.#clears;
    let damage: unknown;
    let position = this.#index.firstCandidate(key);
    for (; position !== NO_POSITION; position = this.#index.nextCandidate()) {
      // Map the segment, so that C can read there next time.
      this.#native?.maps.cover(position);
      this.#cold.beforeRead(position);
      try {
        const record = this.#reader.readSync(position);
        if (this.isOf(key, record, position)) return unlessCleared(record, pending);
      } catch (thrown) {
        if (!isDamage(thrown)) throw thrown;
        damage ??= thrown;
      }
    }
    if (damage !== undefined) throw damage;
    return undefined;
  }

  /**
   * Whether the record at `position` belongs to `key`. Throws `DLE_CORRUPT` if it belongs to a key
   * that the index can distinguish from `key`.
   */
  isOf(key: Uint8Array, record: RecordView, position: Position): boolean {
    if (record.kind === RecordKind.put) {
      if (record.hasKey(key)) return true;
      if (this.#index.mayCollide(record.key, key)) return false;
    }
    throw corrupt(this.#reader.originOf(position), 0, 'the record belongs to another key');
  }

  /** Throws `DLE_CLOSED`, or the error of `fail`. */
  checkOpen(): void {
    if (this.#ended !== undefined) throw this.#ended;
  }
}

function isDamage(thrown: unknown): boolean {
  return isDleError(thrown, 'DLE_CORRUPT', 'DLE_FORMAT');
}
