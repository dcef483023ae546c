// @module-tag long

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '@dle/client';
import { expect, it, onTestFinished } from 'vitest';
import { restoreBackup } from '../../src/cluster/backup/restore.js';
import { createNode } from '../../src/index.js';
import { freePorts } from '../../src/testing/process-cluster.js';

const DAY_MS = 86_400_000;
/** These files must never change, because users have backups in this format. */
const SAMPLE = join(import.meta.dirname, 'testdata/sample.backup');

interface Expected {
  /** Includes the records of the cluster itself. */
  readonly allRecords: number;
  readonly adminToken: string;
  readonly readerToken: string;
  readonly roles: readonly unknown[];
  /** Sorted by key. Keys and values are in hexadecimal. */
  readonly records: readonly { key: string; value: string; revision: number }[];
}

it('a backup from the first release with backups can still be restored', async () => {
  const text = readFileSync(SAMPLE.replace('.backup', '.json'), 'utf8');
  const expected = JSON.parse(text) as Expected;
  const dataDir = mkdtempSync(join(tmpdir(), 'dle-sample-'));
  const [port] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  const made = { id: 1, address, keepsTokens: true };
  const restored = await restoreBackup(SAMPLE, join(dataDir, 'node-1'), made);
  expect(restored.records).toBe(expected.allRecords);
  const node = await createNode({ id: 1, port: port!, dataDir });
  const client = new Client({ endpoints: [address], token: expected.adminToken });
  const reader = new Client({ endpoints: [address], token: expected.readerToken });
  onTestFinished(async () => {
    await Promise.all([client.close(), reader.close()]);
    await node.close();
    rmSync(dataDir, { recursive: true });
  });
  const found: unknown[] = [];
  for await (const { key, value, revision } of client.range({})) {
    found.push({ key: hex(key), value: hex(value!), revision });
  }
  expect(found).toEqual(expected.records);
  expect((await client.access.list()).roles).toEqual(expected.roles);
  expect((await client.entry('expires')).ttlMs).toBeGreaterThan(29 * DAY_MS);
  expect(hex((await reader.get('city/bern'))!)).toBe(hex(Buffer.from('Aare')));
  await expect(reader.get('counter')).rejects.toMatchObject({ code: 'DLE_FORBIDDEN' });
  // The session that held the lock does not exist in the new cluster.
  const lock = await client.lock('held', { timeoutMs: 30_000 });
  expect(lock.token).toBeGreaterThan(restored.index);
});

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex');
}
