/**
 * Runs a CommonJS file with the bytecode that the build has left beside it. Parsing and compiling
 * would take a third of the start of a node.
 */
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname } from 'node:path';
import { Script } from 'node:vm';
import { crc32 } from 'node:zlib';

const CHECKSUM_BYTES = 4;

/**
 * Runs `file`, which must be ASCII, and returns its exports. It also works if the cache is missing
 * or does not match.
 */
export function runWithCache(file: string): unknown {
  return run(file, compileWithCache(file));
}

export function compileWithCache(file: string): Script {
  const source = readFileSync(file);
  return compile(file, source, readCache(file, source));
}

/**
 * Writes the code cache of a file. It runs the file, and lets `train` use its exports. The cache
 * has only the functions that have run, because a cache of all would take longer to load.
 */
export async function writeCache(
  file: string,
  train?: (exports: unknown) => Promise<void>,
): Promise<void> {
  const source = readFileSync(file);
  const script = compile(file, source, undefined);
  const exports = run(file, script);
  await train?.(exports);
  const bytecode = script.createCachedData();
  const checksum = Buffer.alloc(CHECKSUM_BYTES);
  checksum.writeUInt32LE(checksumOf(source, bytecode));
  writeFileSync(`${file}.cache`, Buffer.concat([bytecode, checksum]));
}

function run(file: string, script: Script): unknown {
  const exports = {};
  script.runInThisContext()(exports, createRequire(file), file, dirname(file));
  return exports;
}

function compile(filename: string, source: Buffer, cachedData: Buffer | undefined): Script {
  const head = Buffer.from('(function (exports, require, __filename, __dirname) {');
  const code = Buffer.concat([head, source, Buffer.from('\n})')]).toString('latin1');
  return new Script(code, { filename, cachedData });
}

function readCache(file: string, source: Buffer): Buffer | undefined {
  try {
    const bytes = readFileSync(`${file}.cache`);
    const bytecode = bytes.subarray(0, -CHECKSUM_BYTES);
    const fits = bytes.readUInt32LE(bytecode.length) === checksumOf(source, bytecode);
    return fits ? bytecode : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Returns the checksum of a cache. V8 itself detects neither a damaged cache, nor one for another
 * source of the same length or for another build of Node.
 */
function checksumOf(source: Buffer, bytecode: Buffer): number {
  const { version, platform, arch, execPath } = process;
  const node = `${version} ${platform} ${arch} ${statSync(execPath).size}`;
  return crc32(bytecode, crc32(source, crc32(node)));
}
