// For users whose TypeScript has a lower target, and no @types/node: stores and clients are disposable.
/// <reference lib="esnext.disposable" preserve="true" />

export { anySignal } from './any-signal.js';
export {
  bytesOf,
  checkWellFormed,
  compareBytes,
  concatBytes,
  EMPTY_BYTES,
  equalBytes,
  isBytes,
  prefixEnd,
  readUint64,
  toBytes,
  toText,
  untransferable,
  writeUint64,
} from './bytes.js';
export { checkOptions, checkWriteOptions, type OptionNames } from './check-options.js';
export { type Clock, systemClock, timeOfDay } from './clock.js';
export { bytes, type Codec, json, utf8 } from './codecs.js';
export { crc32 } from './crc32.js';
export {
  assert,
  DleError,
  type DleErrorCode,
  type DleErrorOptions,
  type Effect,
  type ErrorDetails,
  isDleError,
} from './errors.js';
export { MAX_KEY_BYTES, MAX_VALUE_BYTES } from './limits.js';
export { type Logger, silentLogger } from './logger.js';
export { type Random, randomBelow, randomId, SeededRandom } from './random.js';
export { pooledCopy, StoredBytes, storedView, type TextEncoding } from './stored-bytes.js';
export { systemRandom } from './system-random.js';
export { untilAborted } from './until-aborted.js';
export { type AsyncUpdater, DELETE_KEY, type DeleteKey, type Updater } from './update.js';
