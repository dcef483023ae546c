// @module-tag long

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { temporaryFolder } from '@dle/common/test-support';
import { createNode } from '@dle/server';
import { createClusterOfVersion, freePorts } from '@dle/server/test-support';
import { Certificates } from '@dle/server/testing';
import { expect, it, onTestFinished } from 'vitest';
import { nameOfBackup } from '../src/backup/kept-backups.js';
import { startTarget } from './support/import-servers.js';
import { shell } from './support/shell.js';

const DLE = join(import.meta.dirname, '../bin/dle.js');

it('a regular backup removes the files of a killed one', async () => {
  const root = mkdtempSync(join(tmpdir(), 'dle-every-'));
  const [port] = await freePorts(1);
  const node = await createNode({ port: port!, dataDir: join(root, 'data') });
  onTestFinished(async () => {
    await node.close();
    rmSync(root, { recursive: true });
  });
  const backups = join(root, 'backups');
  mkdirSync(join(backups, 'dle-2026-01-01T000000Z.backup.partial'), { recursive: true });
  const flags = ['--every', '1h', '--keep', '1', '--endpoints', node.address];
  const child = spawn(process.execPath, [DLE, 'backup', backups, ...flags]);
  const ended = once(child, 'close');
  await once(child.stdout, 'data');
  await expect.poll(() => readdirSync(backups).length, { timeout: 50_000 }).toBe(1);
  child.kill('SIGINT');
  await ended;
  expect(readdirSync(backups)).toEqual([expect.stringMatching(/^dle-.*\.backup$/)]);
});

it.each([[[]], [['--every', '1h']]])(
  'the files of killed backups go before the next one needs room, and good ones stay: %j',
  async (every) => {
    const [[port], folder] = [await freePorts(1), temporaryFolder(onTestFinished)];
    const [killed, ...good] = [3, 1, 2].map((day) => nameOfBackup(day * 86_400_000));
    for (const name of good) writeFileSync(join(folder, name), '');
    for (const ending of ['partial', 'verifying']) mkdirSync(join(folder, `${killed}.${ending}`));
    // No node listens, so the backup never gets any data.
    const flags = [...every, '--keep', '1', '--endpoints', `127.0.0.1:${port}`];
    const child = spawn(process.execPath, [DLE, 'backup', folder, ...flags]);
    onTestFinished(() => void child.kill('SIGKILL'));
    const ended = once(child, 'close');
    const old = () => readdirSync(folder).filter((name) => name.startsWith('dle-1970'));
    await expect.poll(() => old().sort(), { timeout: 30_000 }).toEqual(good);
    child.kill('SIGTERM');
    await ended;
    expect(old().sort()).toEqual(good);
  },
);

it.runIf(existsSync('/dev/full'))('a backup names its full disk (needs Linux)', async () => {
  const [[port], folder] = [await freePorts(1), temporaryFolder(onTestFinished)];
  await startTarget({ port: port! });
  mkdirSync(join(folder, 'b.partial'));
  symlinkSync('/dev/full', join(folder, 'b.partial', 'data'));
  const { err } = await shell(folder, `dle backup b --endpoints 127.0.0.1:${port}`);
  expect(err).toContain(`DLE_DISK_FULL: the disk of ${folder} is full`);
  expect(err).not.toContain('nodes');
});

it('a restart does not make another backup before its time, and keeps the earlier ones', async () => {
  const root = temporaryFolder(onTestFinished);
  const made = [1, 20, 40].map((hours) => nameOfBackup(Date.now() - hours * 3_600_000));
  for (const name of made) writeFileSync(join(root, name), '');
  // No cluster is needed: no backup is due.
  const flags = ['--every', '1d', '--keep', '3', '--endpoints', '127.0.0.1:1'];
  const child = spawn(process.execPath, [DLE, 'backup', root, ...flags]);
  const ended = once(child, 'close');
  const [said] = await once(child.stdout, 'data');
  expect(String(said)).toMatch(/^the last backup is from .*; the next one is at /);
  child.kill('SIGINT');
  expect(await ended).toEqual([0, null]);
  expect(readdirSync(root).sort()).toEqual(made.sort());
});

it('--keep without --every makes one backup in a directory, and deletes old ones', async () => {
  const root = mkdtempSync(join(tmpdir(), 'dle-cron-'));
  const [port] = await freePorts(1);
  const node = await createNode({ port: port!, dataDir: join(root, 'data') });
  onTestFinished(async () => {
    await node.close();
    rmSync(root, { recursive: true });
  });
  const backups = join(root, 'backups');
  mkdirSync(backups);
  const others = ['dle-2091-05-01T000000Z.backup', 'dle-2020-01-01T000000Z.backup', 'notes.txt'];
  for (const name of others) writeFileSync(join(backups, name), '');
  const words = ['backup', backups, '--keep', '1', '--endpoints', node.address];
  await promisify(execFile)(process.execPath, [DLE, ...words]);
  const left = readdirSync(backups).sort();
  expect(left).toEqual([expect.stringMatching(/^dle-.*\.backup$/), 'notes.txt']);
  expect(others).not.toContain(left[0]);
});

it('a backup can be made and verified as soon as a node has raised an old cluster version', async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'dle-early-'));
  const [port] = await freePorts(1);
  await createClusterOfVersion(8, dataDir, port!);
  const node = await createNode({ port: port!, dataDir });
  onTestFinished(async () => {
    await node.close();
    rmSync(dataDir, { recursive: true });
  });
  const words = ['backup', join(dataDir, 'b'), '--verify', '--endpoints', node.address];
  const { stdout, stderr } = await promisify(execFile)(process.execPath, [DLE, ...words]);
  expect(stdout).toMatch(/; verified\n$/);
  expect(stderr).toBe('');
});

it('the backup job of Kubernetes works with the token of the manual (needs openssl)', async () => {
  const read = (path: string) => readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8');
  const [[port], folder] = [await freePorts(1), temporaryFolder(onTestFinished)];
  const files = new Certificates(folder);
  files.authority();
  files.make('node');
  const [tlsCa, tlsCert, tlsKey] = ['ca.crt', 'node.crt', 'node.key'].map((name) =>
    files.path(name),
  );
  const adminToken = 't'.repeat(40);
  await startTarget({ port: port!, tls: 'required', tlsCa, tlsCert, tlsKey, adminToken });
  const run = (script: string) => shell(folder, `set -e; export DLE_TLS_CA=ca.crt; ${script}`);
  const steps = read('docs/operate.md')
    .match(/(?<=^kubectl exec dle-0 -- ).*/gm)!
    .join('\n');
  const local = steps.replaceAll('dle.default.svc:9001', `127.0.0.1:${port}`);
  expect(await run(`export DLE_ADMIN_TOKEN=${adminToken}; ${local}`)).toMatchObject({ code: 0 });
  const [, words] = /command: \[(.*)\]/.exec(read('deploy/kubernetes.yaml'))!;
  const command = words!.replaceAll(',', '').replace('/backups', '.');
  const asJob = `export DLE_TOKEN_FILE=backup.token DLE_ENDPOINTS=127.0.0.1:${port}`;
  const out = expect.stringContaining('verified');
  expect(await run(`${asJob}; ${command}`)).toEqual({ code: 0, out, err: '' });
  expect((await run(`${asJob}; dle put a b`)).err).toContain('DLE_FORBIDDEN');
});
