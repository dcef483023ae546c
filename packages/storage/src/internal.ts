export { type CountedChunk, editChunk, recordsOf, type SnapshotChunk } from './chunks/chunk.js';
export { decodeManifest, isGone, MANIFEST_NAME, type Manifest } from './files/manifest.js';
export { refuseOtherDatabase } from './files/other-database.js';
export { isStoreName } from './files/store-names.js';
export { sortedName } from './hint-files/sorted-table.js';
export {
  type ColdReads,
  type KeysRead,
  type Missing,
  NOT_IN_MEMORY,
} from './keyspace/cold-reads.js';
export type { KeyCounter } from './keyspace/key-applier.js';
export { type LocatedValue, MappedValue } from './keyspace/mapped-value.js';
export { EntryBatch, type OpaqueEntry } from './log/entry-batch.js';
export { EntryBatchBuilder } from './log/entry-batch-builder.js';
export { decodeFlushMark, FLUSH_MARK_NAME } from './log/flush-mark.js';
export { Log } from './log/log.js';
export type {
  AppendOptions,
  LogComponents,
  LogObservers,
  LogOptions,
} from './log/log-options.js';
export type { RecordPlace } from './log/log-reader.js';
export {
  Namespace,
  RECORD_HEADER_BYTES,
  RecordKind,
  RecordView,
  recordBytes,
} from './log/record.js';
export { nativeBinding } from './native/native.js';
export type { DamagedRecord, SavedLog } from './repair/node-log.js';
export { type NodeRepair, type RepairComponents, repair } from './repair/repair.js';
export { resultOf, run, type ScanTask } from './scan/task.js';
export {
  MAX_BATCH_BYTES,
  MAX_ENTRY_RECORDS,
  segmentBytesFor,
} from './shared/limits.js';
export type { SnapshotExport } from './snapshot/snapshot-export.js';
export type { ImportOptions, SnapshotImporter } from './snapshot/snapshot-importer.js';
export { abandonSnapshot, discardImport } from './snapshot/staging.js';
export { waitForLock } from './store/lock-wait.js';
export { NodeFollower } from './store/node-follower.js';
export { backlogOf, longReadsOf, readersOf } from './store/node-parts.js';
export { absolutePath } from './vfs/absolute-path.js';
export { directoryModeIn } from './vfs/file-system.js';
export { replacedDirectory } from './vfs/held-directory.js';
export { isRunning, startTime } from './vfs/lock-holder.js';
export { holderOf } from './vfs/node-lock.js';
export { NodeVfs } from './vfs/node-vfs.js';
export { giveDirectoryToOwnerOf, giveToOwnerOf } from './vfs/owner.js';
export { replaceFile } from './vfs/replace-file.js';
export type { Vfs, VfsFile, VfsLock, VfsOperation } from './vfs/vfs.js';
