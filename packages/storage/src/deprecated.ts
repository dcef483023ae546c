/** Names of earlier releases, for applications that use them. */

import type { SnapshotChunk } from './compaction/chunks/chunk.js';
import type { KeyFileCounters } from './key-files/key-files.js';
import type { TaskOptions, TaskProgress } from './shared/types.js';
import type { SnapshotExport } from './snapshot/snapshot-export.js';
import type { SnapshotImporter } from './snapshot/snapshot-importer.js';

/** @deprecated Use `SnapshotChunk`. */
export type BaseChunk = SnapshotChunk;
/** @deprecated Use `SnapshotExport`. */
export type BaseExport = SnapshotExport;
/** @deprecated Use `SnapshotImporter`. */
export type BaseImporter = SnapshotImporter;
/** @deprecated Use `TaskOptions`. */
export type CareOptions = TaskOptions;
/** @deprecated Use `TaskProgress`. */
export type CareProgress = TaskProgress;
/** @deprecated Use `KeyFileCounters`. */
export type DirectoryCounters = KeyFileCounters;
