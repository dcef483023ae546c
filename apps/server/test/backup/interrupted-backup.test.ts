// @module-tag long

import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '@dle/client';
import { silentLogger, systemClock } from '@dle/common';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { inspectSurvivor, recover } from '../../src/cluster/backup/recover.js';
import { restoreBackup } from '../../src/cluster/backup/restore.js';
import { writeBackup } from '../../src/cluster/backup/write-backup.js';
import { createNode, type DleNode } from '../../src/index.js';
import { freePorts } from '../../src/testing/process-cluster.js';

const SAMPLE = join(import.meta.dirname, 'testdata/sample.backup');
const RECORDS = 3_000;

let root: string;
let node: DleNode;
let client: Client;

async function startNode(name: string): Promise<DleNode> {
  const [port] = await freePorts(1);
  return createNode({ port: port!, dataDir: join(root, name) });
}

beforeAll(async () => {
  root = mkdtempSync(join(tmpdir(), 'dle-broken-off-'));
  node = await startNode('data');
  client = new Client(node.address);
  const value = Buffer.alloc(1_000, 'v');
  await Promise.all(Array.from({ length: RECORDS }, (_, at) => client.put(`key/${at}`, value)));
});
afterAll(async () => {
  await client.close();
  await node.close();
  rmSync(root, { recursive: true });
});

it('a backup to a directory is refused before any data is read', async () => {
  const path = join(root, 'directory');
  mkdirSync(path);
  for (const each of [path, `${path}/`]) {
    await expect(writeBackup(client, each)).rejects.toMatchObject({ code: 'DLE_INVALID_ARGUMENT' });
  }
  expect(readdirSync(path)).toEqual([]);
  expect(existsSync(`${path}.partial`)).toBe(false);
});

it('a backup to a missing directory names the directory', async () => {
  const failure = { code: 'DLE_IO', message: expect.stringContaining(join(root, 'nowhere')) };
  await expect(writeBackup(client, join(root, 'nowhere', 'file'))).rejects.toMatchObject(failure);
});

it('one of two concurrent backups to the same file is refused, and the other one succeeds', async () => {
  const path = join(root, 'twice.backup');
  const both = await Promise.allSettled([writeBackup(client, path), writeBackup(client, path)]);
  const refused = both.filter((each) => each.status === 'rejected');
  expect(refused.map((each) => each.reason.code)).toEqual(['DLE_LOCKED']);
  await restoreBackup(path, join(root, 'twice'), { id: 1, address: 'a:1', keepsTokens: true });
  expect(statSync(path).mode & 0o777).toBe(0o600);
});

it('a backup does not continue the unfinished backup of another cluster', async () => {
  const path = join(root, 'other.backup');
  const stop = new AbortController();
  await expect(writeBackup(client, path, () => stop.abort(), stop.signal)).rejects.toThrow();
  const other = await startNode('other');
  const otherClient = new Client(other.address);
  try {
    await otherClient.put('only', 'here');
    const written = await writeBackup(otherClient, path);
    expect(written.cluster).toBe(other.status().cluster);
    expect(written.records).toBeLessThan(RECORDS);
  } finally {
    await otherClient.close();
    await other.close();
  }
});

it('backups whose clients have left do not keep the next one waiting', async () => {
  for (let run = 0; run < 6; run++) {
    const leaving = new Client(node.address);
    expect((await leaving.backup().next()).done).toBe(false);
    await leaving.close();
  }
});

it('a backup that is interrupted in its verification does not replace a good one', async () => {
  const path = join(root, 'verified.backup');
  writeFileSync(path, 'good');
  const { records: all } = await writeBackup(client, join(root, 'counted.backup'));
  const stop = new AbortController();
  const atEnd = ({ records }: { records: number }) => records === all && stop.abort();
  await expect(writeBackup(client, path, atEnd, stop.signal, true)).rejects.toThrow();
  expect(readFileSync(path, 'utf8')).toBe('good');
  expect((await writeBackup(client, path, undefined, undefined, true)).records).toBe(all);
  expect(existsSync(`${path}.partial`)).toBe(false);
});

it('an interrupted restore leaves no directory', async () => {
  const directory = join(root, 'restored/node-1');
  const made = { id: 1, address: '127.0.0.1:1', keepsTokens: true };
  const stop = new AbortController();
  stop.abort();
  await expect(restoreBackup(SAMPLE, directory, made, undefined, stop.signal)).rejects.toThrow();
  expect(readdirSync(join(root, 'restored'))).toEqual([]);
  // Files that a killed process has left.
  mkdirSync(`${directory}.restoring/data`, { recursive: true });
  await restoreBackup(SAMPLE, directory, made);
  expect(readdirSync(join(root, 'restored'))).toEqual(['node-1']);
});

it('an interrupted recovery keeps the old data and can be repeated', async () => {
  const dataDir = join(root, 'survivor');
  const survivor = await startNode('survivor');
  const writer = new Client(survivor.address);
  await writer.put('key', 'value');
  await writer.close();
  await survivor.close();
  const components = { clock: systemClock, logger: silentLogger };
  const self = { id: 1, address: survivor.address };
  const directory = join(dataDir, 'node-1');
  const filesOf = () =>
    readdirSync(directory).map((name) => [name, statSync(join(directory, name)).mtimeMs]);
  const before = filesOf();
  const seen = await inspectSurvivor(dataDir, 1);
  mkdirSync(`${directory}.recovered.restoring`);
  expect(filesOf()).toEqual(before);
  const first = await recover(components, dataDir, self);
  // As after a kill between the two renames: the old data is moved away, and the new data is not in
  // its place yet.
  renameSync(directory, `${directory}.recovered`);
  const second = await recover(components, dataDir, self);
  expect(second.records).toBe(first.records);
  expect(second.index).toBe(first.index);
  expect(first.cluster).not.toBe(seen.cluster);
  const names = readdirSync(dataDir).filter((name) => !name.includes('before-recovery'));
  expect(names).toEqual(['node-1']);
});

it('a recovery from damaged data is refused with advice', async () => {
  const dataDir = join(root, 'damaged');
  const survivor = await startNode('damaged');
  const writer = new Client(survivor.address);
  await writer.put('key', 'a value that changes');
  await writer.close();
  await survivor.close();
  const directory = join(dataDir, 'node-1');
  const segment = readdirSync(directory).find((name) => name.endsWith('.segment'))!;
  const bytes = readFileSync(join(directory, segment));
  bytes[bytes.indexOf('a value that changes')]! ^= 1;
  writeFileSync(join(directory, segment), bytes);
  const components = { clock: systemClock, logger: silentLogger };
  const self = { id: 1, address: survivor.address };
  await expect(recover(components, dataDir, self)).rejects.toMatchObject({
    code: 'DLE_CORRUPT',
    message: expect.stringContaining(`${directory} is damaged: use the data of another`),
  });
  expect(readdirSync(dataDir)).toEqual(['node-1']);
});
