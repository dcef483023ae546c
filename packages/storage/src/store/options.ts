import { checkOptions, DleError, type OptionNames, systemClock, systemRandom } from '@dle/common';
import { bytesOf, type Complete, guardedCheck } from '@dle/common/internal';
import type { CompactOptions } from '../compaction/compactor.js';
import type { ReadOptions, Snapshot } from '../scan/types.js';
import type { ScrubOptions } from '../scrub/scrubber.js';
import { checkSignal } from '../shared/check-signal.js';
import type { BytesLike, Durability, TaskOptions } from '../shared/types.js';
import type { ImportOptions } from '../snapshot/snapshot-importer.js';
import { NodeVfs } from '../vfs/node-vfs.js';
import type { Expected } from './dependent-writes.js';
import type {
  CompactionOptions,
  Condition,
  ConditionalWriteOptions,
  LogStoreComponents,
  LogStoreOptions,
  ScrubbingOptions,
  WriteOptions,
} from './types.js';

const READ_OPTIONS: OptionNames<ReadOptions> = { snapshot: true };
export const WRITE_OPTIONS: OptionNames<WriteOptions> = { durability: true };
export const BATCH_OPTIONS: OptionNames<ConditionalWriteOptions> = { ...WRITE_OPTIONS, if: true };
export const TASK_OPTIONS: OptionNames<TaskOptions> = { signal: true, onProgress: true };
export const COMPACT_OPTIONS: OptionNames<CompactOptions> = { signal: true, onProgress: true };
export const SCRUB_OPTIONS: OptionNames<ScrubOptions> = {
  signal: true,
  bytesPerSecond: true,
  onProgress: true,
};
export const IMPORT_OPTIONS: OptionNames<ImportOptions> = {
  storeId: true,
  floor: true,
  segmentSize: true,
  compression: true,
};

/**
 * Checks the options of a write. `signal` and `snapshot` may be undefined: they do not say what is
 * written, and applications such as abstract-level pass them on without a value.
 */
export const checkWriteOptions: typeof checkOptions = guardedCheck([
  'durability',
  'if',
  'prefix',
  'gt',
  'gte',
  'lt',
  'lte',
  'limit',
  'reverse',
]);

/** A condition as an untyped caller may pass it. */
interface Given {
  readonly key: BytesLike;
  readonly value: BytesLike;
  readonly absent: boolean;
}
const CONDITION: OptionNames<Given> = {
  key: true,
  value: true,
  absent: true,
};
const OPEN_OPTIONS: OptionNames<LogStoreOptions> = {
  segmentSize: true,
  durability: true,
  replicated: true,
  reachesSegment: false,
  isOnlyCopy: false,
  hasReaders: false,
  readOnly: true,
  shared: true,
  lockTimeoutMs: true,
  tailCacheBytes: false,
  keyCacheBytes: true,
  compaction: true,
  compression: true,
  scrub: true,
  idleFlushMs: true,
};
const BACKGROUND_OPTIONS: OptionNames<CompactionOptions & ScrubbingOptions> = {
  automatic: true,
  bytesPerSecond: true,
};

/**
 * Returns the options of `call` after checking them. Ignores a number, because
 * `keys.map(store.has, store)` passes the position as a second argument. Calls that write pass
 * `checkWriteOptions`. Throws `DLE_INVALID_ARGUMENT`.
 */
export function given<Options extends object>(
  options: Options | null | undefined,
  names: OptionNames<Options>,
  call: string,
  check: typeof checkOptions = checkOptions,
): Options | undefined {
  if (options === undefined || options === null || typeof options === 'number') return undefined;
  check(options, names, call);
  return options;
}

/** As `given`, for a long call with the options `signal` and `onProgress`. */
export function givenToTask<
  Options extends { readonly signal?: AbortSignal | undefined; readonly onProgress?: unknown },
>(options: Options | undefined, names: OptionNames<Options>, call: string): Options | undefined {
  const found = given(options, names, call);
  checkSignal(found?.signal, call);
  const onProgress = found?.onProgress;
  if (onProgress !== undefined && onProgress !== null) {
    checkFunction(onProgress, `${call}: onProgress must be a function`);
  }
  return found;
}

/** Returns the snapshot in the options of a read, if any. */
export function snapshotOf(options: ReadOptions | undefined, call: string): Snapshot | undefined {
  return options === undefined ? undefined : given(options, READ_OPTIONS, call)?.snapshot;
}

/** Whether the durability is `flush`. Throws `DLE_INVALID_ARGUMENT` for an unknown one. */
export function isFlush(durability: Durability): boolean {
  if (durability === 'flush' || durability === 'none') return durability === 'flush';
  const message = `durability must be 'flush' or 'none', not ${JSON.stringify(durability)}`;
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}

/** Returns the conditions of a batch, or undefined if it has none. */
export function conditionsOf(
  options: Partial<ConditionalWriteOptions> | undefined,
  resolveSpace: (condition: Condition) => Condition,
): Expected[] | undefined {
  const conditions = options?.if;
  if (conditions === undefined) return undefined;
  const all: readonly Condition[] = Array.isArray(conditions) ? conditions : [conditions];
  return Array.from(all, resolveSpace).map((condition) => {
    checkOptions<object>(condition, CONDITION, 'batch: if');
    const { key, value, absent } = (condition ?? {}) as Partial<Given>;
    if (absent === undefined ? value === undefined : absent !== true || value !== undefined) {
      const message =
        'batch: each condition in "if" must be { key, value } or { key, absent: true }';
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    return {
      key: bytesOf(key!, 'key'),
      value: value === undefined ? undefined : bytesOf(value, 'value'),
    };
  });
}

/** Returns the options of `open` after checking their names and those of nested options. */
export function givenToOpen(options: LogStoreOptions | null | undefined): LogStoreOptions {
  const found = given(options, OPEN_OPTIONS, 'open') ?? {};
  checkOptions(found.compaction, BACKGROUND_OPTIONS, 'open: compaction');
  checkOptions(found.scrub, BACKGROUND_OPTIONS, 'open: scrub');
  const { compression = true } = found;
  if (typeof compression !== 'boolean') {
    checkFunction(
      compression,
      `open: compression must be true or false, not ${String(compression)}`,
    );
  }
  return found;
}

/** The given components, and the defaults for the others. */
export function componentsOf({
  vfs = new NodeVfs(),
  clock = systemClock,
  random = systemRandom,
}: LogStoreComponents): Complete<Omit<LogStoreComponents, 'counter' | 'following'>> {
  return { vfs, clock, random };
}

/** Throws `DLE_INVALID_ARGUMENT` with `message` unless `value` is an array. */
export function checkArray(value: unknown, message: string): void {
  if (!Array.isArray(value)) throw new DleError('DLE_INVALID_ARGUMENT', message);
}

/** Throws `DLE_INVALID_ARGUMENT` with `message` unless `value` is a function. */
export function checkFunction(value: unknown, message: string): void {
  if (typeof value !== 'function') throw new DleError('DLE_INVALID_ARGUMENT', message);
}

/** The options of a `get` whose bytes reach no user, so that they need no memory of their own. */
export const DECODED_AT_ONCE: ReadOptions = {};
