// @module-tag long

import { execFile } from 'node:child_process';
import { mkdirSync, readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Client } from '@dle/client';
import { silentLogger } from '@dle/common';
import { temporaryFolder } from '@dle/common/test-support';
import { LogStore } from '@dle/storage';
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { restoreBackup } from '../../src/cluster/backup/restore.js';
import { createNode } from '../../src/index.js';
import { freePorts } from '../../src/testing/process-cluster.js';

const PROGRAM = join(import.meta.dirname, '../../bin/dle-server.js');
const SAMPLE = join(import.meta.dirname, '../backup/testdata/sample.backup');

let root: string;
let port: number;

beforeEach(async () => {
  root = temporaryFolder(onTestFinished);
  port = (await freePorts(1))[0]!;
});

/** Starts a node and counts one up. Returns the counter and the warnings of the node. */
async function count(dataDir: string, id = 1) {
  const warnings: string[] = [];
  const logger = { ...silentLogger, warn: (_: object, text: string) => void warnings.push(text) };
  await using node = await createNode({ id, port, dataDir }, { logger });
  await using client = new Client(node.address);
  return { value: (await client.increment('starts')).value, warnings };
}

/** Ways to get the folder of node 2 in `root`. */
const ORIGINS = {
  'has run': () => count(root, 2),
  'was restored': () => {
    const node = { id: 2, address: `127.0.0.1:${port}`, keepsTokens: false };
    return restoreBackup(SAMPLE, join(root, 'node-2'), node);
  },
};

const refusal = (folder: string, advice: string) => ({
  code: 'DLE_INVALID_ARGUMENT',
  message: `${folder} is the folder of a node, but dataDir must be the directory above it: ${advice}`,
});

it.each(Object.entries(ORIGINS))(
  'no empty cluster starts inside the folder of a node that %s',
  async (_, create) => {
    await create();
    const folder = join(root, 'node-2');
    const files = readdirSync(folder);
    for (const id of [1, 2]) {
      await expect(count(`${folder}/`, id)).rejects.toMatchObject(
        refusal(folder, `set dataDir to ${root} and the id to 2`),
      );
    }
    for (const below of ['data', 'more/data']) {
      await expect(count(join(folder, below))).rejects.toMatchObject(
        refusal(folder, `set dataDir to ${root} and the id to 2`),
      );
    }
    expect(readdirSync(folder)).toEqual(files);
  },
);

it.each(Object.entries(ORIGINS))(
  'the folder of a node that %s is recognized under another name, and the advice works',
  async (origin, create) => {
    await create();
    const volume = join(root, 'volume');
    renameSync(join(root, 'node-2'), volume);
    const files = readdirSync(volume);
    mkdirSync(join(volume, 'node-2'));
    await expect(count(volume, 2)).rejects.toMatchObject(
      refusal(volume, `move its files into ${volume}/node-<id>, with the id of that node`),
    );
    for (const name of files) renameSync(join(volume, name), join(volume, 'node-2', name));
    expect((await count(volume, 2)).value).toBe(origin === 'has run' ? 2 : 1);
  },
);

it.each([[[]], [['--check']], [['--id', 'auto', '--peers', '127.0.0.1:1']]])(
  'dle-server %j names the flag that points to the folder of a node',
  async (words) => {
    await ORIGINS['was restored']();
    const flags = ['--port', `${port}`, '--data-dir', 'node-2', ...words];
    const options = { cwd: root, timeout: 20_000 };
    await expect(
      promisify(execFile)(process.execPath, [PROGRAM, ...flags], options),
    ).rejects.toMatchObject({
      code: 2,
      stderr: expect.stringContaining(`set --data-dir to ${root} and the id to 2`),
    });
  },
  30_000,
);

it('a node that already has data inside the folder of another starts with a warning', async () => {
  await count(root);
  await count(root, 2);
  const folder = join(root, 'node-2');
  renameSync(join(root, 'node-1'), join(folder, 'node-1'));
  const { value, warnings } = await count(folder);
  expect(value).toBe(2);
  expect(warnings).toContain(
    `${folder} has the files of another node, which this node does not use: its own data is in ` +
      `${folder}/node-1`,
  );
});

it('a directory that has both a node and an embedded store still opens as both', async () => {
  const dataDir = join(root, 'node-1');
  await count(join(root, 'other'));
  const old = await LogStore.open(dataDir);
  for (const value of ['old', 'new']) await old.put('key', value);
  await old.compact();
  await old.close();
  expect(readdirSync(dataDir)).toContain('manifest');
  renameSync(join(root, 'other/node-1'), join(dataDir, 'node-1'));
  await using store = await LogStore.open(dataDir);
  expect(String(await store.get('key'))).toBe('new');
  const { value, warnings } = await count(dataDir);
  expect(value).toBe(2);
  expect(warnings.join()).not.toContain('another node');
});
