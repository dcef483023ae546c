export {
  bytes,
  type Codec,
  DELETE_KEY,
  DleError,
  type DleErrorCode,
  isDleError,
  json,
  type Logger,
  utf8,
} from '@dle/common';
export type {
  Grants,
  JobState,
  KeyEntry,
  LockStatus,
  MemberKind,
  MemberStatus,
  NodeRole,
  NodeStatus,
  NodeUsage,
  Pair,
  QueueCounts,
  ReadLevel,
  RepairStatus,
  Role,
  SnapshotsStatus,
  TransferStatus,
  UsageMinute,
} from '@dle/protocol';
export { Access, type KnownAccess, type KnownToken, type NewToken } from './admin/access.js';
export type { BackupOptions, ReadPart } from './admin/backups.js';
export type { Bytes } from './base/bytes.js';
export type {
  CallOptions,
  ClientOptions,
  CloseOptions,
  DumpOptions,
  Endpoints,
  ReadOptions,
} from './base/client-options.js';
export type { KeyRange } from './base/key-range.js';
export type { SpaceChange } from './base/space-change.js';
export type { CallTrace, JobTrace } from './base/tracing.js';
export type { Written } from './base/written.js';
export { Client, type ClientComponents, connect } from './client.js';
export type { CountOptions } from './kv/counts.js';
export type { DeleteProgress } from './kv/range-deletes.js';
export type { DumpedPair, RangeOptions } from './kv/ranges.js';
export type { Entry } from './kv/reads.js';
export type { SpaceRange, SpaceTxnResult } from './kv/space-conversion.js';
export type { OperationIn, TestIn } from './kv/space-txn.js';
export type { QueueOperation, Test, Txn, TxnOperation, TxnResult } from './kv/txn.js';
export type { UpdateOptions } from './kv/updates.js';
export type {
  IncrementOptions,
  RangeWriteOptions,
  TouchOptions,
  TxnAnswer,
  TxnOptions,
} from './kv/writes.js';
export { msgpack } from './msgpack.js';
export type { JobHandler, JobRun } from './queue/attempt.js';
export { NoRetryError, RetryAfterError } from './queue/job-errors.js';
export type { AddOptions, JobOptions, Queue, QueuedJob, QueueOptions } from './queue/queue.js';
export type { Worker, WorkOptions } from './queue/worker.js';
export type {
  CommandContext,
  RestoreContext,
  SnapshotContext,
  SnapshotData,
  StateMachine,
} from './replicate/machine.js';
export type { MachineCopy, ReplicateOptions } from './replicate/machine-copy.js';
export {
  type SqlCommand,
  type SqliteMachine,
  type SqliteOptions,
  type SqlResult,
  sqliteMachine,
} from './replicate/sqlite/sqlite-machine.js';
export { type VerifyOptions, verifyMachine } from './replicate/verify-machine.js';
export { Lock, type LockOptions } from './sessions/locks.js';
export { Session } from './sessions/session.js';
export type { SessionOptions } from './sessions/sessions.js';
export type { ClientState, StateListener } from './sessions/state-events.js';
export type { HeldLock, PutOptions, WriteOptions } from './sessions/write-options.js';
export type {
  Space,
  SpaceEntry,
  SpaceKeyEntry,
  SpaceTxn,
  SpaceWatchEvent,
  SpaceWatchOptions,
} from './space.js';
export type { IndexReport, IndexStatus } from './table/index-builds.js';
export type {
  Page,
  PageOptions,
  TableCountOptions,
  TableRangeOptions,
} from './table/ordered-reads.js';
export { typed } from './table/records.js';
export type {
  IndexesOf,
  ReadyOptions,
  RecordOptions,
  Table,
  TableChange,
  TableIndex,
  TableWatchEvent,
} from './table/table.js';
export type { KeyPart, Schema, TableDefinition, TtlOptions } from './table/types.js';
export type { Transaction, TransactionWork, TransactOptions } from './transact/transaction.js';
export type { Live, LiveListener, LiveOptions } from './watch/live.js';
export type { Change, WatchEvent, WatchOptions } from './watch/watch.js';
