// @module-tag long

/** Commands as newcomers type them: each must be refused, and say what to do. */
import { execFile, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { createNode } from '@dle/server';
import { freePorts } from '@dle/server/test-support';
import { expect, it, onTestFinished } from 'vitest';

const DLE = join(import.meta.dirname, '../bin/dle.js');

it.each([
  [['stop'], 'unknown command stop; did you mean up --stop?'],
  [['--json', 'status'], 'unknown option --json; write the options of a command after its name'],
  [['backup', tmpdir()], `${tmpdir()} is a directory: name a file in it, or add --keep`],
  [['backup', 'file', '--keep', '6m'], "such as 48h, 14d or 8w, not '6m'"],
  [['restore', 'file', '--advertise', 'localhost'], '--advertise takes host:port'],
])('dle %j', (words, message) => {
  const { status, stderr } = spawnSync(process.execPath, [DLE, ...words], { encoding: 'utf8' });
  expect(stderr).toContain(message);
  expect(status).toBe(2);
});

it('dle role delete does not report that a misspelt role is deleted', async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'dle-misuse-'));
  const [port] = await freePorts(1);
  const node = await createNode({ port: port!, dataDir });
  onTestFinished(async () => {
    await node.close();
    rmSync(dataDir, { recursive: true });
  });
  const role = (...words: readonly string[]) =>
    promisify(execFile)(process.execPath, [DLE, 'role', ...words, '--endpoints', node.address]);
  await role('set', 'shop', '--read', 'jobs/');
  await expect(role('delete', 'shpo')).rejects.toThrow('there is no role shpo; "dle role list"');
  await expect(role('delete', 'admin')).rejects.toThrow('the role admin cannot be deleted');
  expect((await role('delete', 'shop')).stdout).toBe('the role shop is deleted\n');
});
