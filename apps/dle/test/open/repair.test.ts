// @module-tag long

import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryFolder } from '@dle/common/test-support';
import { expect, it, onTestFinished } from 'vitest';
import { open } from '../../dist/index.js';

const DLE = join(import.meta.dirname, '../../bin/dle.js');

const repair = (directory: string) =>
  spawnSync(process.execPath, [DLE, 'repair', directory], { encoding: 'utf8' });

it('one flipped bit costs one record, and not the directory', async () => {
  const directory = join(temporaryFolder(onTestFinished), 'data');
  const db = await open(directory);
  await Promise.all(Array.from({ length: 100 }, (_, at) => db.put(`key/${at}`, `value-${at}-`)));
  expect(repair(directory).stderr).toContain(`stop all processes that use ${directory}`);
  await db.close();
  const folder = join(directory, 'node-1');
  const name = readdirSync(folder).find((each) => each.endsWith('.segment'))!;
  const bytes = readFileSync(join(folder, name));
  bytes[bytes.indexOf('value-50-')]! ^= 4;
  writeFileSync(join(folder, name), bytes);
  await expect(open(directory)).rejects.toThrow(`'dle repair ${directory}'`);

  expect(repair(directory)).toMatchObject({
    status: 0,
    stdout: expect.stringMatching(
      /is repaired\.\nLost in .*\n.*"key\/50".*\nThe damaged files are in /,
    ),
  });
  expect(readFileSync(join(folder, 'damaged', name)).equals(bytes)).toBe(true);
  await using again = await open(directory);
  expect(await again.count({ prefix: 'key/' })).toBe(99);
});
