// @module-tag long

/** The commands take a directory, and the directory grows into a cluster. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { freePorts } from '@dle/server/test-support';
import { Certificates } from '@dle/server/testing';
import { expect, it, onTestFinished } from 'vitest';
import { backup, connect, createNode, LogStore, open, utf8 } from '../../dist/index.js';
import { shell } from '../support/shell.js';
import { holderOf, newDirectory, opened, Program } from './support.js';

const DLE = join(import.meta.dirname, '../../bin/dle.js');
const SERVER = join(import.meta.dirname, '../../bin/dle-server.js');

async function startServer(dataDir: string, id: number, port: number, ...flags: string[]) {
  const words = [SERVER, '--data-dir', dataDir, '--id', `${id}`, '--port', `${port}`, ...flags];
  const child = spawn(process.execPath, words, { stdio: 'ignore' });
  const ended = once(child, 'exit');
  const kill = async () => {
    child.kill('SIGKILL');
    await ended;
  };
  onTestFinished(kill);
  await (await connect({ endpoints: `127.0.0.1:${port}`, requestTimeoutMs: 30_000 })).close();
  return { pid: child.pid!, kill };
}

it.each(['runs', 'is stopped'])(
  'the commands take the directory while its application %s',
  async (state) => {
    const directory = newDirectory();
    const db = await opened(directory);
    await db.put('city', 'Bern');
    await db.queue('mails', utf8).add('to ada');
    if (state !== 'runs') await db.close();
    const { out, err, code } = await shell(
      dirname(directory),
      `set -e; export DLE_ENDPOINTS=./data
    dle get city; dle dump; dle queue status; dle status; dle backup all.backup
    dle restore all.backup --data-dir restored`,
    );
    expect(code, err).toBe(0);
    expect(out).toMatch(/^Berncity\tBern\n.*mails.*data +leader/s);
    expect(String(await (await opened(join(directory, '../restored'))).get('city'))).toBe('Bern');
  },
);

it('a command starts no database under a mistyped path, and moves a store into an empty directory', async () => {
  const directory = newDirectory();
  mkdirSync(directory);
  const store = await LogStore.open(join(directory, '../store'));
  await store.put('city', 'Bern');
  await store.close();
  const run = (script: string) => shell(dirname(directory), script);
  expect((await run('dle get city --endpoints ./dtaa')).err).toContain('dtaa has no database');
  expect((await run('dle get city --endpoints data')).err).toContain('a directory such as ./data');
  expect((await run('dle get city --endpoints ./store')).err).toContain('holds an embedded store');
  const dump = `"$NODE" "\${DLE%.js}-store.js" store dump`;
  const moved = await run(
    `${dump} | dle load - --endpoints ./data && dle get city --endpoints ./data`,
  );
  expect(moved.out, moved.err).toMatch(/Bern$/);
});

it('a running application goes from its directory to three nodes, and no call fails', async () => {
  const directory = newDirectory();
  const ports = await freePorts(3);
  const addresses = ports.map((port) => `127.0.0.1:${port}`);
  const cluster = `dle://${addresses}`;
  const code = `let isOver = false, count = 0;
    process.stdin.resume().on('end', () => (isOver = true));
    for (; !isOver; count++) {
      await db.put('last/' + process.pid, '' + count, { exactlyOnce: place.startsWith('dle:') });
      await db.withLock('lock', (lock) => db.increment('count'));
      if (String(await db.get('last/' + process.pid)) !== '' + count) throw new Error('stale');
      await sleep(5);
    }
    console.log(count);`;
  const stop = async (program: Program): Promise<number> => {
    program.child.stdin!.end();
    expect([await program.ended, program.errors]).toEqual([0, '']);
    return Number(program.lines[1]);
  };
  const workers = [await Program.start(directory, code), await Program.start(directory, code)];
  const early = await shell(
    directory,
    `dle member add 2 ${addresses[1]} --endpoints . --timeout 3s`,
  );
  expect(early.err).toContain('start dle-server on it first');

  const first = await startServer(directory, 1, ports[0]!);
  expect(holderOf(directory)).toBe(first.pid);
  let count = 0;
  const restart = async (at: number): Promise<void> => {
    const old = workers[at]!;
    workers[at] = await Program.start(cluster, code);
    count += await stop(old);
  };
  await restart(0);
  for (const id of [2, 3]) {
    await startServer(newDirectory(), id, ports[id - 1]!, '--join');
    const add = `dle member add ${id} ${addresses[id - 1]} --promote --endpoints ${addresses[0]}`;
    expect(await shell(directory, add)).toMatchObject({ code: 0 });
  }
  await expect(open(directory)).rejects.toThrow(`open '${cluster}'`);

  await restart(1);
  await first.kill();
  await expect(open(directory)).rejects.toThrow(`open '${cluster}'`);
  const db = await opened(cluster);
  const before = Number(await db.get('count'));
  await expect
    .poll(async () => Number(await db.get('count')), { timeout: 20_000 })
    .toBeGreaterThan(before + 10);
  for (const worker of workers) count += await stop(worker);
  expect(Number(await db.get('count'))).toBe(count);
});

it('a client of a directory gives up its lock when its node stalls and other members go on', async () => {
  const directory = newDirectory();
  const ports = await freePorts(3);
  const addresses = ports.map((port) => `127.0.0.1:${port}`);
  const db = await opened(directory);
  const first = await startServer(directory, 1, ports[0]!);
  for (const id of [2, 3]) {
    await startServer(newDirectory(), id, ports[id - 1]!, '--join');
    const add = `dle member add ${id} ${addresses[id - 1]} --promote --endpoints ${addresses[0]}`;
    expect(await shell(directory, add)).toMatchObject({ code: 0 });
  }
  const lock = await db.lock('l', { session: await db.session({ ttlMs: 5_000 }) });
  const other = await opened(`dle://${addresses.slice(1)}`);
  process.kill(first.pid, 'SIGSTOP');
  await other.lock('l', { timeoutMs: 30_000 });
  expect(lock.signal.aborted).toBe(true);
});

it.each(['dle lock', 'the application'])(
  'the lock of a killed dle lock passes on only after its command, if %s holds the directory',
  async (who) => {
    const directory = newDirectory();
    const first = await opened(directory);
    if (who === 'dle lock') await first.close();
    const script = `trap 'sleep 1; touch ended; exit' TERM; kill -9 $PPID; sleep 20 & wait`;
    const words = [
      DLE,
      'lock',
      'l',
      '--endpoints',
      directory,
      '--',
      'sh',
      '-c',
      `sleep 1; ${script}`,
    ];
    await once(
      spawn(process.execPath, words, { cwd: dirname(directory), stdio: 'ignore' }),
      'exit',
    );
    // The session would last 30 seconds.
    await (await opened(directory)).lock('l', { timeoutMs: 15_000 });
    expect(readdirSync(dirname(directory))).toContain('ended');
  },
);

it('dle lock says that the lock is lost if it was stopped while the holder served', async () => {
  const directory = newDirectory();
  const db = await opened(directory);
  const words = [DLE, 'lock', 'l', '--endpoints', directory, '--ttl', '5s', '--', 'sh', '-c'];
  const child = spawn(process.execPath, [
    ...words,
    'echo held; sleep 1; kill -STOP $PPID; sleep 60',
  ]);
  onTestFinished(() => void child.kill('SIGKILL'));
  await once(child.stdout, 'data');
  await db.lock('l', { timeoutMs: 20_000 });
  child.kill('SIGCONT');
  expect(await once(child, 'exit')).toEqual([125, null]);
});

it('dle up starts no second database in the directory of an application', async () => {
  const directory = newDirectory();
  await (await open(directory)).close();
  const { code, err } = await shell(dirname(directory), 'dle up --detach');
  expect([code, readdirSync(directory)]).toEqual([1, ['.gitignore', 'node-1']]);
  expect(err).toContain('is the database of an application');
});

it('an application takes its directory back from a server that stops', async () => {
  const directory = newDirectory();
  const db = await opened(directory);
  await db.put('n', '1');
  const server = await startServer(directory, 1, (await freePorts(1))[0]!);
  await expect(createNode({ dataDir: directory, port: 0 })).rejects.toMatchObject({
    code: 'DLE_LOCKED',
  });
  await db.increment('n');
  await server.kill();
  expect((await db.increment('n')).value).toBe(3);
  expect(holderOf(directory)).toBe(process.pid);
});

it('the directory of a node with TLS and tokens needs a token, and no certificate', async () => {
  const directory = newDirectory();
  await (await open(directory)).close();
  const certificates = new Certificates(dirname(directory));
  certificates.authority();
  certificates.make('node');
  const adminToken = 'a-token-of-the-administrator';
  await using node = await createNode({
    dataDir: directory,
    port: 0,
    adminToken,
    tls: 'required',
    tlsCa: certificates.path('ca.crt'),
    tlsCert: certificates.path('node.crt'),
    tlsKey: certificates.path('node.key'),
  });
  await expect(open(directory)).rejects.toMatchObject({ code: 'DLE_UNAUTHENTICATED' });
  await (await opened(directory, { token: adminToken })).put('key', 'value');
  const variables = { DLE_TOKEN: adminToken, DLE_TLS_CA: certificates.path('ca.crt') };
  for (const place of [directory, `dle://${node.address}`]) {
    const program = await Program.start(
      place,
      "console.log(String(await db.get('key')))",
      variables,
    );
    await program.says('value');
  }
});

it('dle console shows a directory, and leaves it to the application', async () => {
  const directory = newDirectory();
  await using first = await open(directory);
  await first.put('seen', 'yes');
  await first.close();
  const command = spawn(process.execPath, [DLE, 'console', directory], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  onTestFinished(() => void command.kill('SIGKILL'));
  const [url] = /http:\S+/.exec(`${await once(command.stdout, 'data')}`)!;
  const ask = (path: string, init?: RequestInit) => fetch(`${url}console/${path}`, init);
  expect(await (await ask('download?key=7365656e')).text()).toBe('yes');

  const db = await opened(directory);
  expect(await (await ask('cluster')).json()).toMatchObject({
    isDirectory: true,
    health: ['Clients can read and write.'],
  });
  expect(holderOf(directory)).toBe(process.pid);
  const write = { method: 'POST', body: JSON.stringify({ key: '6b', value: 'v', revision: 0 }) };
  const foreign = { ...write, headers: { origin: 'http://other.test' } };
  expect([(await ask('write', foreign)).status, (await ask('write', write)).status]).toEqual([
    403, 200,
  ]);
  expect(`${await db.get('k')}`).toBe('v');
  const { token } = await db.access.createToken({ role: 'admin' });
  expect((await ask('keys?tree')).status).toBe(401);
  const cookie = (await ask('login', { method: 'POST', body: token })).headers.getSetCookie()[0]!;
  expect((await ask('keys?tree', { headers: { cookie } })).status).toBe(200);
  command.kill('SIGINT');
  expect(await once(command, 'exit')).toEqual([0, null]);
});

it('a program writes a backup that dle restore takes', async () => {
  const directory = newDirectory();
  const folder = dirname(directory);
  const db = await opened(directory);
  const { revision } = await db.put('kept', 'yes');
  const written = await backup(db, join(folder, 'nightly.backup'), { verify: true });
  expect(written.revision).toBeGreaterThanOrEqual(revision);
  expect((await db.status()).backupVerifiedAt).toBeDefined();
  await expect(backup(db, folder)).rejects.toThrow('is a directory');
  expect((await shell(folder, 'dle restore nightly.backup --data-dir restored')).code).toBe(0);
  const restored = await opened(join(folder, 'restored'));
  expect(`${await restored.get('kept')}`).toBe('yes');
  expect((await shell(folder, 'dle status --endpoints ./restored')).out).not.toContain(
    'dle member',
  );
});
