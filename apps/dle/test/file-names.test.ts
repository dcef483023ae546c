// @module-tag long

import { lstatSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
/** Backups and dumps with names that are links, pipes or end in `.gz`. */
import { temporaryFolder } from '@dle/common/test-support';
import { freePorts } from '@dle/server/test-support';
import { expect, onTestFinished, test } from 'vitest';
import { startTarget } from './support/import-servers.js';
import { shell } from './support/shell.js';

async function withCluster() {
  const [[port], folder] = [await freePorts(1), temporaryFolder(onTestFinished)];
  const node = await startTarget({ port: port! });
  await node.send('SET greeting hello');
  const run = (script: string) =>
    shell(folder, `export DLE_ENDPOINTS=127.0.0.1:${port}; ${script}`);
  return { node, folder, run };
}

test('a backup goes through a link, and replaces no pipe', async () => {
  const { folder, run } = await withCluster();
  const linked = await run('ln -s real latest && dle backup latest && dle restore real --verify');
  expect(linked).toMatchObject({ code: 0 });
  await run('mkfifo pipe');
  for (const name of ['pipe', '-']) {
    const err = expect.stringContaining(`needs a regular file, and ${name} is none`);
    expect(await run(`dle backup ${name}`)).toEqual({ code: 1, out: '', err });
  }
  expect(readdirSync(folder)).toEqual(['latest', 'pipe', 'real']);
  expect(lstatSync(join(folder, 'latest')).isSymbolicLink()).toBe(true);
  expect(lstatSync(join(folder, 'pipe')).isFIFO()).toBe(true);
  const err = expect.stringContaining('a.gz is not compressed');
  expect(await run('dle backup a.gz')).toMatchObject({ code: 0, err });
});

test('a dump whose name ends in .gz has gzip, and can be loaded', async () => {
  const { node, run } = await withCluster();
  await node.send(['SET', 'long', 'x'.repeat(2 ** 20)]);
  const dumped = await run('dle dump --out all.jsonl.gz && gzip -dc all.jsonl.gz | cut -c 1-40');
  expect(dumped).toMatchObject({
    code: 0,
    out: expect.stringMatching(/^{"key":"greeting".*\n.+\n$/),
  });
  await node.send('FLUSHALL');
  expect(await run('dle load all.jsonl.gz')).toMatchObject({ code: 0 });
  expect(await node.send('STRLEN greeting', 'STRLEN long')).toEqual([':5\r\n', ':1048576\r\n']);
  const cut = await run('head -c -9 all.jsonl.gz > cut.gz; dle load cut.gz');
  expect(cut).toMatchObject({ code: 1, err: expect.stringContaining('it is cut off') });
  // Earlier releases write such files.
  expect(await run('dle dump > plain.gz && dle load plain.gz')).toMatchObject({ code: 0 });
  const value = await run('dle get greeting --out value.gz && cat value.gz');
  expect(value.out).toBe('hello');
});
