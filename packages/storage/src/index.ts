export {
  bytes,
  type Codec,
  DELETE_KEY,
  DleError,
  type DleErrorCode,
  isDleError,
  json,
  utf8,
} from '@dle/common';
export type { BackupReport } from './backup/backups.js';
export type { RestoreReport } from './backup/restore.js';
export type { CompactionProgress, CompactOptions } from './compaction/compactor.js';
export type { FoundDamage, IndexRange } from './files/damage.js';
export type { Floor } from './files/log-floor.js';
export type { KeyFileCounters } from './hint-files/hint-files.js';
export { type NativeStatus, nativeStatus } from './native/native.js';
export type { Loss, LostKey, RepairReport } from './repair/report.js';
export type { StoreIterator } from './scan/store-iterator.js';
export type {
  ClearOptions,
  IteratorOptions,
  KeyRange,
  ReadOptions,
  Snapshot,
  SnapshotStats,
} from './scan/types.js';
export type { ScrubCounters, ScrubOptions, ScrubProgress, ScrubReport } from './scrub/scrubber.js';
export type {
  BytesLike,
  CompactionCounters,
  Damage,
  Durability,
  KeySnapshot,
  Pair,
  StoredBytes,
  StoredEntry,
  StoredKey,
  StoredValue,
  TaskOptions,
  TaskProgress,
  VerifyReport,
  WriteNeed,
} from './shared/types.js';
export { LogStore } from './store/log-store.js';
export { msgpack } from './store/msgpack.js';
export type {
  InSpaces,
  SpaceClearOptions,
  SpaceCondition,
  SpaceConditionalOptions,
  SpaceIterator,
  SpaceIteratorOptions,
  SpaceOperation,
  SpacesConditionalOptions,
  StoreSpace,
} from './store/space.js';
export type {
  BatchOperation,
  Change,
  CompactionOptions,
  Condition,
  ConditionalWriteOptions,
  LogStoreComponents,
  LogStoreOptions,
  LogStoreStats,
  ScrubbingOptions,
  WriteOptions,
} from './store/types.js';
export type { Vfs, VfsFile, VfsLock } from './vfs/vfs.js';
