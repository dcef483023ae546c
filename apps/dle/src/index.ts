/**
 * The exports that most applications need. `dle/storage`, `dle/client`, `dle/server` and
 * `dle/raft` export everything.
 */
export {
  bytes,
  Client,
  type ClientOptions,
  type Codec,
  connect,
  type IndexesOf,
  type JobRun,
  json,
  type Live,
  type Lock,
  type MachineCopy,
  msgpack,
  NoRetryError,
  type OperationIn,
  type Queue,
  RetryAfterError,
  type Session,
  type Space,
  type StateMachine,
  sqliteMachine,
  type Table,
  type TestIn,
  type Transaction,
  typed,
  utf8,
  verifyMachine,
  type Worker,
} from '@dle/client';
export { DELETE_KEY, DleError, type DleErrorCode, isDleError } from '@dle/common';
export type { NodeOptions } from '@dle/server';
export { LogStore, type LogStoreOptions, nativeStatus } from '@dle/storage';
export { type BackupFile, type BackupFileOptions, backup } from './backup/backup.js';
export { createNode, DleNode } from './node.js';
export { type OpenOptions, open } from './open/open.js';
