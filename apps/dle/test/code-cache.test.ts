import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

const node = (...words: string[]): string =>
  String(execFileSync(process.execPath, words, { cwd: join(import.meta.dirname, '..') })).trim();

/** Writes a script and its cache as the build does, with `flags` for Node. Returns its path. */
function build(...flags: string[]): string {
  const folder = mkdtempSync(join(tmpdir(), 'dle-code-cache-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'script.cjs');
  writeFileSync(file, "exports.word = 'first'");
  node(...flags, 'bundle/write-code-cache.mjs', file);
  return file;
}

const print = (call: string, file: string, field: string): string =>
  node(
    '--print',
    `String(require('./dist/code-cache.js').${call}(process.argv[1]).${field})`,
    file,
  );

it('this version of Node accepts and runs a code cache that it has written', () => {
  const file = build();
  expect(print('compileWithCache', file, 'cachedDataRejected')).toBe('false');
  expect(print('runWithCache', file, 'word')).toBe('first');
});

it('a Node that is newer than those tested gets no code cache', () => {
  const claim = "Object.defineProperty(process.versions, 'node', { value: '99.0.0' })";
  const file = build('--import', `data:text/javascript,${claim}`);
  expect(existsSync(`${file}.cache`)).toBe(false);
  expect(print('runWithCache', file, 'word')).toBe('first');
});
