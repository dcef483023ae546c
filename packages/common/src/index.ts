// The declarations use `Symbol.dispose` and `PromiseWithResolvers`, whichever `lib` a user has.
/// <reference lib="esnext.disposable" preserve="true" />
/// <reference lib="es2024.promise" preserve="true" />

export { compareBytes, concatBytes, equalBytes, toBytes, toText } from './bytes.js';
export { checkOptions, type OptionNames } from './check-options.js';
export { type Clock, systemClock } from './clock.js';
export { bytes, type Codec, json, utf8 } from './codecs.js';
export { crc32 } from './crc32.js';
export {
  DleError,
  type DleErrorCode,
  type DleErrorOptions,
  type Effect,
  type ErrorDetails,
  isDleError,
} from './errors.js';
export { MAX_KEY_BYTES, MAX_VALUE_BYTES } from './limits.js';
export { type Logger, silentLogger } from './logger.js';
export { type Random, SeededRandom } from './random.js';
export { StoredBytes, type TextEncoding } from './stored-bytes.js';
export { systemRandom } from './system-random.js';
export { type AsyncUpdater, DELETE_KEY, type DeleteKey, type Updater } from './update.js';
