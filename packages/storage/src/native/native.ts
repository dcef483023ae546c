import { existsSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { DleError } from '@dle/common';
import { useFasterCrc32 } from '@dle/common/internal';
import { NATIVE_VERSION, type NativeBinding } from './native-binding.js';
import { nativePath } from './native-path.js';

/**
 * The values of the environment variable `DLE_NATIVE`. `0`: do not use the addon. `auto`, the
 * default: use it if it can be loaded. `require`: fail if it cannot be loaded.
 */
type NativeMode = '0' | 'auto' | 'require';

const MODES: readonly string[] = ['0', 'auto', 'require'] satisfies NativeMode[];

/** Whether the native addon is used. */
export interface NativeStatus {
  readonly loaded: boolean;
  readonly mode: NativeMode;
  /** Path of the loaded or missing binary. */
  readonly path?: string;
  /** Why the addon is not used, and what to do about it. */
  readonly reason?: string;
}

/** The result of loading the addon. Each thread loads it separately. */
export class NativeLoading {
  readonly status: NativeStatus;
  readonly #binding: NativeBinding | undefined;

  private constructor(status: NativeStatus, binding?: NativeBinding) {
    this.status = status;
    this.#binding = binding;
  }

  /** Throws `DLE_INVALID_ARGUMENT` for an unknown mode. */
  static of(
    wanted: string | undefined,
    path: string,
    version: number = NATIVE_VERSION,
  ): NativeLoading {
    const mode = modeOf(wanted);
    if (mode === '0') return new NativeLoading({ loaded: false, mode, reason: 'DLE_NATIVE is 0' });
    try {
      const binding = loadAddon(path);
      if (binding.version === version) {
        // On x64, the addon's CRC-32 is several times as fast as zlib's. Network frames use it too.
        useFasterCrc32(binding.crc32, process.arch === 'x64');
        return new NativeLoading({ loaded: true, mode, path }, binding);
      }
      const reason = `its version is ${binding.version} instead of ${version}; it belongs to another @dle/storage`;
      return new NativeLoading({ loaded: false, mode, path, reason });
    } catch (thrown) {
      return new NativeLoading({ loaded: false, mode, path, reason: reasonOf(thrown, path) });
    }
  }

  /** Throws `DLE_NATIVE_UNAVAILABLE` if the addon is required and not loaded. */
  get binding(): NativeBinding | undefined {
    const { mode, path, reason } = this.status;
    if (this.#binding !== undefined || mode !== 'require') return this.#binding;
    throw new DleError(
      'DLE_NATIVE_UNAVAILABLE',
      `DLE_NATIVE is "require", but ${path} cannot be loaded; set DLE_NATIVE to auto to continue ` +
        `without it. Reason: ${reason}`,
    );
  }
}

function modeOf(wanted: string | undefined): NativeMode {
  const mode = wanted === undefined || wanted === '' ? 'auto' : wanted;
  if (MODES.includes(mode)) return mode as NativeMode;
  throw new DleError(
    'DLE_INVALID_ARGUMENT',
    `DLE_NATIVE must be 0, auto or require, not ${JSON.stringify(wanted)}`,
  );
}

/** Loads an addon as `require` does. Bundlers would try to resolve a call of `require`. */
function loadAddon(path: string): NativeBinding {
  const module = { exports: {} };
  process.dlopen(module, path);
  return module.exports as NativeBinding;
}

function reasonOf(thrown: unknown, path: string): string {
  if (existsSync(path)) return (thrown as Error).message.split('\n')[0]!;
  const machine = `${process.platform}-${process.arch}`;
  // A bundle needs the addon in its own directory, see `nativePath`.
  if (basename(join(path, '../..')) !== 'prebuilds') {
    const source = `node_modules/dle/dist/storage/prebuilds/${machine}/${basename(path)}`;
    return `the native addon is not beside this bundle; copy ${source} to ${dirname(path)}`;
  }
  return (
    `there is no native addon for ${machine} in this package; to build it, install a C compiler ` +
    `and run: node ${join(path, '../../../native/build.mjs')}`
  );
}

let loading: NativeLoading | undefined;
let binding: NativeBinding | undefined;

function load(): NativeLoading {
  loading ??= NativeLoading.of(process.env.DLE_NATIVE, nativePath());
  return loading;
}

/** Returns whether this thread uses the native addon, or why not. */
export function nativeStatus(): NativeStatus {
  return load().status;
}

/**
 * Returns the addon, or `undefined` if this thread does not use it. Throws `DLE_NATIVE_UNAVAILABLE`
 * if the addon is required and cannot be loaded, and `DLE_INVALID_ARGUMENT` for an unknown value of
 * `DLE_NATIVE`.
 */
export function nativeBinding(): NativeBinding | undefined {
  binding ??= load().binding;
  return binding;
}
