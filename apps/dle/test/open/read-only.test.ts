// @module-tag long

/** `open` with `readOnly`, and the commands that read in this way. */
import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, existsSync, lstatSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { createNode, json, open, utf8 } from '../../dist/index.js';
import { shell } from '../support/shell.js';
import { newDirectory, opened, PACKAGE, Program, whileStopped } from './support.js';

const hasNamespaces = spawnSync('unshare', ['-m', 'true']).status === 0;

function filesIn(directory: string): string[] {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' }).map((name) => {
    const { size, mtimeMs } = lstatSync(join(directory, name));
    return `${name} ${size} ${mtimeMs}`;
  });
}

async function written(): Promise<string> {
  const directory = newDirectory();
  await using db = await open(directory);
  await db.put('city', 'Bern');
  await (await db.table('users', { key: ['id'], indexes: { byName: ['name'] } })).put({
    id: 1,
    name: 'ada',
  });
  await db.put('session/long', 'kept', { ttlMs: 3_600_000 });
  await db.put('session/short', 'gone', { ttlMs: 1_000 });
  return directory;
}

it('needs no node, changes no file, and hides expired keys by the wall clock', async () => {
  const directory = await written();
  const before = filesIn(directory);
  await sleep(1_100);
  const db = await open(directory, { readOnly: true });
  expect(String(await db.get('city'))).toBe('Bern');
  expect(await db.get('session/short')).toBeUndefined();
  expect((await db.entry('session/long')).ttlMs).toBeLessThan(3_599_000);
  expect(await db.count({ prefix: 'session/' })).toBe(1);
  const users = await db.table('users', { key: ['id'], indexes: { byName: ['name'] } });
  expect(await Array.fromAsync(users.by.byName.range(['ada']))).toEqual([{ id: 1, name: 'ada' }]);
  await expect(db.status(undefined, { timeoutMs: 200 })).rejects.toThrow('readOnly starts none');
  await db.close();
  expect(filesIn(directory)).toEqual(before);
});

it.each(['a directory', 'a cluster'])('refuses every write to %s at once', async (kind) => {
  const directory = await written();
  await using node = await createNode({ dataDir: directory, port: 0 });
  const place = kind === 'a cluster' ? `dle://${node.address}` : directory;
  const db = await opened(place, { readOnly: true, requestTimeoutMs: 60_000 });
  const users = await db.table('users', { key: ['id'], indexes: { byName: ['name'] } });
  const { applied } = await db.status();
  const writes = {
    put: () => db.put('key', 'value'),
    ttl: () => db.put('key', 'value', { ttlMs: 1_000 }),
    del: () => db.del('city'),
    deleteRange: () => db.deleteRange({}),
    increment: () => db.increment('count'),
    update: () => db.update('city', () => 'Basel'),
    txn: () => db.txn({ do: [{ del: 'city' }] }),
    lock: () => db.lock('lock'),
    session: () => db.session(),
    job: () => db.queue('mails', utf8).add('job'),
    record: () => users.put({ id: 2, name: 'bob' }),
    table: () => db.table('others', { key: ['id'] }),
    member: () => db.addMember(2, '127.0.0.1:1'),
  };
  for (const [name, write] of Object.entries(writes)) {
    await expect(write(), name).rejects.toMatchObject({ code: 'DLE_READ_ONLY', effect: 'none' });
  }
  expect(await db.count({ prefix: 'city' })).toBe(1);
  expect((await db.status()).applied).toBeLessThanOrEqual(applied + 2);
});

it('sees the writes of short programs that come and go, and never takes the directory', async () => {
  const directory = await written();
  const db = await opened(directory, { readOnly: true });
  for (const round of [1, 2, 3]) {
    const program = await Program.start(directory, "await db.increment('round')");
    expect(await program.ended).toBe(0);
    expect(String(await db.get('round'))).toBe(`${round}`);
    expect(existsSync(join(directory, 'node-1', 'open', 'node'))).toBe(false);
  }
});

it('creates no database, and says so', async () => {
  const directory = newDirectory();
  await expect(open(directory, { readOnly: true })).rejects.toThrow('readOnly creates none');
  expect(existsSync(directory)).toBe(false);
});

it('reads a directory of 0.8.0 whose holder was killed', async () => {
  const root = dirname(newDirectory());
  execFileSync('tar', ['xzf', join(import.meta.dirname, 'killed-holder.tar.gz'), '-C', root]);
  const db = await opened(join(root, 'app'), { readOnly: true });
  expect(await db.space('user/', json()).count()).toBe(2_000);
  expect(await db.get('session/gone')).toBeUndefined();
  expect(String(await db.get('visits'))).toBe('21');
});

it('dle get, range, dump and du read beside a stopped holder', async () => {
  const directory = newDirectory();
  const holder = await Program.start(
    directory,
    "await db.put('city', 'Bern'); console.log('put'); stay()",
  );
  await holder.says('put');
  await whileStopped(holder, async () => {
    const commands = 'dle get city; echo; dle range; dle dump; dle du';
    const done = await shell(
      dirname(directory),
      `set -e; export DLE_ENDPOINTS=./data; ${commands}`,
    );
    expect(done).toMatchObject({
      code: 0,
      err: '',
      out: 'Bern\ncity\tBern\ncity\tBern\n1 key, 8 bytes\n',
    });
  });
});

it.skipIf(!hasNamespaces)('is required on a read-only mount (needs unshare)', async () => {
  const directory = await written();
  await Program.start(directory);
  const view = join(dirname(directory), 'view');
  mkdirSync(view);
  const script = `const { open } = await import('${PACKAGE}');
    console.log(await open('${view}').catch(({ code }) => code));
    console.log(String(await (await open('${view}', { readOnly: true })).get('city')));`;
  const mount = `mount --bind ${directory} ${view} && mount -o remount,bind,ro ${view} && exec "$@"`;
  const node = [process.execPath, '--input-type=module', '--eval', script];
  const { stdout, stderr } = spawnSync('unshare', ['-m', 'sh', '-c', mount, 'sh', ...node]);
  expect(`${stdout}${stderr}`).toBe('DLE_READ_ONLY\nBern\n');
});

it.skipIf(!hasNamespaces)('works on a full disk, for another user (needs unshare)', async () => {
  const directory = await written();
  const disk = join(dirname(directory), 'disk');
  mkdirSync(disk);
  chmodSync(dirname(directory), 0o755);
  const script = `const { open } = await import('${PACKAGE}');
    await (await open('${directory}', { readOnly: true })).close();
    process.setuid(65534);
    const db = await open('${disk}/data', { readOnly: true });
    console.log(String(await db.get('city')), await db.count({ key: 'session/long' }));`;
  const fill = `mount -t tmpfs -o size=64m none ${disk} && cp -r ${directory} ${disk} &&
    chmod -R go+rX ${disk} && { cat /dev/zero >${disk}/filler 2>/dev/null; exec "$@"; }`;
  const node = [process.execPath, '--input-type=module', '--eval', script];
  const { stdout, stderr } = spawnSync('unshare', ['-m', 'sh', '-c', fill, 'sh', ...node]);
  expect(`${stdout}${stderr}`).toBe('Bern 1\n');
});

it('counts jobs, and runs a transaction that only reads, beside a holder', async () => {
  const directory = await written();
  const { id } = await (await opened(directory)).queue('mails', utf8).add('to ada');
  const db = await opened(directory, { readOnly: true });
  expect(await db.queues()).toMatchObject([{ name: 'mails', ready: 1 }]);
  expect(await db.queue('mails', utf8).get(id)).toMatchObject({ job: 'to ada' });
  expect(String(await db.transact((tx) => tx.get('city')))).toBe('Bern');
});

it('names the cure for a lost flush mark, which a command applies by itself', async () => {
  const directory = await written();
  rmSync(join(directory, 'node-1/flushed'));
  await expect(open(directory, { readOnly: true })).rejects.toThrow('once without readOnly');
  const dle = join(import.meta.dirname, '../../bin/dle.js');
  const words = [dle, 'get', 'city', '--endpoints', directory];
  expect(String(execFileSync(process.execPath, words))).toBe('Bern');
});
