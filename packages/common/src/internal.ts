/** Tools for the other packages of this repository. They may change in any release. */

export { offAbort, onAbort } from './abort-listeners.js';
export { allowListeners, linkSignal, withSignals } from './any-signal.js';
export {
  bytesOf,
  checkWellFormed,
  EMPTY_BYTES,
  isBytes,
  isZero,
  prefixEnd,
  readUint64,
  transientBytesOf,
  untransferable,
  writeUint64,
} from './bytes.js';
export { type Complete, guardedCheck, withDefaults } from './check-options.js';
export {
  countJumps,
  countSleep,
  quickNow,
  systemClockWith,
  timeOfDay,
  timeOfDayOn,
} from './clock.js';
export { closest } from './closest.js';
export { refuseSchema } from './codecs.js';
export { crc32Between, useFasterCrc32 } from './crc32.js';
export { assert, failedAssertion, isError } from './errors.js';
export { FaultLog } from './fault-log.js';
export { KeepAlive } from './keep-alive.js';
export {
  dropIdleLarge,
  holdLarge,
  isLarge,
  keepLarge,
  releaseLarge,
  takeLarge,
} from './large-buffers.js';
export { isLatin1Of, latin1, latin1Between } from './latin1.js';
export { linkedPath, STANDARD_OUTPUT } from './linked-path.js';
export { Listeners } from './listeners.js';
export { BASE_BYTES, MemoryScale, memoryBytes, memoryScale, residentBytes } from './memory.js';
export { startMicrotask } from './microtask.js';
export { msgpackCodec } from './msgpack.js';
export { garbageCollector, knowsNodeInternals, setV8Flags } from './node-internals.js';
export {
  type PackableEntry,
  PackedEntries,
  type PackedPage,
  PackedReader,
} from './packed-entries.js';
export { randomBelow, randomId } from './random.js';
export { RateLimit } from './rate-limit.js';
export { doubledDelay, endOfTurn, realSleep, sleep } from './sleep.js';
export {
  SNAPSHOT_PATIENCE_MS,
  SnapshotPatience,
  type SnapshotWatch,
  STALLED_SNAPSHOT_DELAY_MS,
} from './snapshot-patience.js';
export { pooledBytes, pooledCopy, storedView } from './stored-bytes.js';
export { TaskQueue } from './task-queue.js';
export { threadPool } from './thread-pool.js';
export { MAX_TRANSFER_WINDOW, TransferWindow } from './transfer-window.js';
export { TurnTask } from './turn-task.js';
export * from './turns.js';
export { TypedRecords } from './typed-records.js';
export { untilAborted } from './until-aborted.js';
export { valueAfterUpdate } from './update.js';
export { variableIn, withoutQuotes } from './variable.js';
export { BUILD_VERSION, compareVersions, VERSION } from './version.js';
export { type ObserveLine, WaitingLines } from './waiting-lines.js';
