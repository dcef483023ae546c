// @module-tag long

import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
/** Runs the recipes of the manual that copy another database into dle. */
import { temporaryFolder } from '@dle/common/test-support';
import { ClassicLevel } from 'classic-level';
import { open } from 'lmdb';
import { expect, it, onTestFinished } from 'vitest';
import { DleLevel } from '../../dist/level.js';

const PACKAGE = join(import.meta.dirname, '../..');
const PAGE = readFileSync(join(PACKAGE, '../../docs/level.md'), 'utf8');
const BYTES = { keyEncoding: 'buffer', valueEncoding: 'buffer' };

/** In the order of the keys, which begin with all bytes. Most are not UTF-8. */
const ENTRIES = Array.from({ length: 2_560 }, (_, at) => {
  const key = Buffer.of(Math.floor(at / 10), at % 10, 0xff);
  return [key, Buffer.alloc(at === 7 ? 100_000 : at % 50, key)] as const;
});

const FILL = {
  'classic-level': async (path: string) => {
    await using db = new ClassicLevel<Buffer, Buffer>(path, BYTES);
    await db.batch(ENTRIES.map(([key, value]) => ({ type: 'put', key, value })));
  },
  lmdb: async (path: string) => {
    const db = open({ path, keyEncoding: 'binary', encoding: 'binary' });
    await Promise.all(ENTRIES.map(([key, value]) => db.put(key, value)));
    await db.close();
  },
};

it.each(['classic-level', 'lmdb'] as const)('the recipe for %s copies all bytes', async (name) => {
  const folder = temporaryFolder(onTestFinished);
  mkdirSync(join(folder, 'node_modules'));
  symlinkSync(PACKAGE, join(folder, 'node_modules/dle'));
  symlinkSync(join(PACKAGE, 'node_modules', name), join(folder, 'node_modules', name));
  await FILL[name](join(folder, 'old'));
  const blocks = Array.from(PAGE.matchAll(/^```js\n(.*?)^```/gms), ([, code]) => code!);
  const recipe = blocks.find((code) => code.includes(`from '${name}'`))!;
  const words = ['--input-type=module', '--eval', recipe];
  await promisify(execFile)(process.execPath, words, { cwd: folder });
  await using copy = new DleLevel<Buffer, Buffer>(join(folder, 'new'), BYTES);
  expect(await copy.iterator().all()).toEqual(ENTRIES);
});
