/**
 * Compiles the native addon into `prebuilds`. `node native/build.mjs` compiles it for this machine,
 * with `cc` or the compiler in `CC`. With `--all`, it also compiles for each Linux platform that
 * the package supports, with Debian's cross compilers. With `--if-possible`, a missing or failing
 * compiler is not an error, because the package works without the addon. `--sanitize` adds
 * AddressSanitizer and UBSan, for tests. With `DLE_STRICT_BUILD=1`, as in the CI of dle, a failed
 * compilation is always an error, and so is a warning.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';

const require = createRequire(import.meta.url);
const SOURCES = dirname(fileURLToPath(import.meta.url));
const PREBUILDS = join(SOURCES, '../prebuilds');

/** Only glibc has the fortified functions, so they are disabled. */
const FLAGS = ['-std=gnu11', '-O2', '-shared', '-fPIC', '-fvisibility=hidden', '-U_FORTIFY_SOURCE'];
/** The usual variable `CI` would also apply to users who install dle in their own CI. */
const IS_STRICT = process.env.DLE_STRICT_BUILD === '1';
/** A call of a function that the system lacks would otherwise end the program that makes it. */
const WARNINGS = [
  '-Wall',
  '-Wextra',
  IS_STRICT ? '-Werror' : '-Werror=implicit-function-declaration',
];

/**
 * A binary for Linux does not name a C library. It uses the one that Node has loaded, so the same
 * binary works with musl and with each version of glibc. If glibc has several versions of a
 * function, such a binary gets the oldest one. The oldest memcpy is slow, but memmove has only one
 * version, which is fast. `nodelete` keeps the binary loaded after the end of a worker, because the
 * thread of map.c may still run.
 *
 * @type {Record<string, readonly string[]>}
 */
const PLATFORM_FLAGS = {
  linux: ['-Dmemcpy=memmove', '-nostdlib', '-Wl,-z,nodelete', '-lgcc'],
  darwin: ['-undefined', 'dynamic_lookup'],
};

const SANITIZER_FLAGS = [
  '-g',
  '-fsanitize=address,undefined',
  '-fno-sanitize-recover=all',
  '-Wl,-z,nodelete',
];

/** The targets of `--all`, with the machine names of their compilers. */
const CROSS = { 'linux-x64': 'x86_64-linux-gnu', 'linux-arm64': 'aarch64-linux-gnu' };

/** The compiler or a header is missing, or the compiler has failed. */
class NotPossible extends Error {}

/** @param {boolean} all */
function build(all) {
  /** @type {Record<string, string>} */
  const compilers = {};
  if (all) {
    for (const [target, machine] of Object.entries(CROSS)) compilers[target] = `${machine}-gcc`;
  }
  compilers[`${process.platform}-${process.arch}`] = process.env.CC || 'cc';
  discardOutdated(Object.keys(compilers));
  const missing = Object.entries(compilers).flatMap(([target, compiler]) => {
    try {
      buildFor(target, compiler);
      return [];
    } catch (thrown) {
      if (!(thrown instanceof NotPossible)) throw thrown;
      return `no native addon for ${target}: ${thrown.message}`;
    }
  });
  for (const line of missing) console.log(line);
  return missing.length === 0;
}

/**
 * Deletes binaries of other targets that are older than the sources, so that they are not packed.
 *
 * @param {readonly string[]} wanted
 */
function discardOutdated(wanted) {
  if (!existsSync(PREBUILDS)) return;
  for (const target of readdirSync(PREBUILDS)) {
    if (wanted.includes(target) || isNewerThanSources(binaryOf(target))) continue;
    rmSync(join(PREBUILDS, target), { recursive: true });
  }
}

/**
 * Returns the path that src/native/native-path.ts expects.
 *
 * @param {string} target
 */
function binaryOf(target) {
  return join(PREBUILDS, target, 'dle-storage.node');
}

/** @param {string} binary */
function isNewerThanSources(binary) {
  if (!existsSync(binary)) return false;
  const built = statSync(binary).mtimeMs;
  return readdirSync(SOURCES).every((name) => statSync(join(SOURCES, name)).mtimeMs <= built);
}

/**
 * @param {string} target
 * @param {string} compiler
 */
function buildFor(target, compiler) {
  const binary = binaryOf(target);
  if (isNewerThanSources(binary)) return;
  checkCompiler(compiler);
  const include = headers();
  mkdirSync(dirname(binary), { recursive: true });
  // Replaces the binary with a rename. Running processes keep the old one.
  const draft = `${binary}.${process.pid}`;
  try {
    const [platform = ''] = target.split('-');
    const flags = values.sanitize ? SANITIZER_FLAGS : (PLATFORM_FLAGS[platform] ?? []);
    if (!compile(compiler, [`-I${include}`, '-o', draft], flags) || !existsSync(draft)) {
      // A binary of older sources must not pass for the result.
      rmSync(dirname(binary), { recursive: true, force: true });
      const message = `${compiler} could not compile it; the reason is above`;
      throw IS_STRICT ? new Error(`no native addon: ${message}`) : new NotPossible(message);
    }
    renameSync(draft, binary);
  } finally {
    rmSync(draft, { force: true });
  }
  console.log(`built ${binary}`);
}

/**
 * Compiles a small program. Many systems have a compiler without the headers of the C library, and
 * the `cc` of macOS may only print how to install a compiler.
 *
 * @param {string} compiler
 */
function checkCompiler(compiler) {
  const words = ['-fsyntax-only', '-xc', '-'];
  if (spawnSync(compiler, words, { input: '#include <stdlib.h>\n' }).status === 0) return;
  const cross = /^(.+-linux-gnu)-gcc$/.exec(compiler);
  const install = cross
    ? `the Debian package gcc-${cross[1]?.replaceAll('_', '-')}`
    : 'a C compiler (Debian: build-essential, Alpine: build-base, macOS: xcode-select --install)';
  throw new NotPossible(`${compiler} is missing or finds no stdlib.h; install ${install}`);
}

/** Returns the directory of node_api.h: from the package node-api-headers, or beside this Node. */
function headers() {
  try {
    return require('node-api-headers').include_dir;
  } catch {
    const beside = join(dirname(process.execPath), '../include/node');
    if (existsSync(join(beside, 'node_api.h'))) return beside;
    throw new NotPossible('node_api.h is missing; run "npm install --no-save node-api-headers"');
  }
}

/**
 * Returns whether the compiler has succeeded.
 *
 * @param {string} compiler
 * @param {readonly string[]} paths
 * @param {readonly string[]} platformFlags with libraries, which come after the sources
 */
function compile(compiler, paths, platformFlags) {
  const sources = readdirSync(SOURCES).filter((name) => name.endsWith('.c'));
  const words = [...FLAGS, ...WARNINGS, ...paths, ...sources, ...platformFlags];
  return spawnSync(compiler, words, { cwd: SOURCES, stdio: 'inherit' }).status === 0;
}

const { values } = parseArgs({
  options: {
    all: { type: 'boolean' },
    'if-possible': { type: 'boolean' },
    sanitize: { type: 'boolean' },
  },
});
const isComplete = build(values.all ?? false);
if (!isComplete && !values['if-possible']) process.exitCode = 1;
