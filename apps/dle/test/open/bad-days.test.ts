// @module-tag long

/** A directory outlives what happens to its files, to its holder, and to the commands that use it. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';
import { open } from '../../dist/index.js';
import { holderOf, newDirectory, opened, PACKAGE, Program } from './support.js';

const DLE = join(import.meta.dirname, '../../bin/dle.js');
const SOON = { timeout: 20_000 };
const isLinux = process.platform === 'linux';

const folderOf = (directory: string) => join(directory, 'node-1', 'open');

function startCommand(directory: string, ...words: string[]) {
  const child = spawn(process.execPath, [DLE, ...words, '--endpoints', directory]);
  onTestFinished(() => void child.kill('SIGKILL'));
  return child;
}

it('a holder without file descriptors does not keep the directory from the others', async () => {
  const directory = newDirectory();
  const holder = await Program.start(
    directory,
    `const { openSync } = await import('node:fs');
    process.stdin.once('data', () => {
      const exhaust = () => { try { for (;;) openSync('/dev/null'); } catch {} };
      exhaust();
      setInterval(exhaust, 5);
      console.log('exhausted');
    });`,
    {},
    ['sh', '-c', 'ulimit -n 256 && exec "$@"', 'sh'],
  );
  const db = await opened(directory);
  await db.put('small', 'value');
  holder.child.stdin!.write('go');
  await holder.says('exhausted');
  // These need a new segment file.
  for (const size of [60_000, 3_000_000]) await db.put(`${size}`, new Uint8Array(size));
  expect(holderOf(directory)).toBe(process.pid);
});

it('the calls on a directory that was replaced say to open it again, and create nothing', async () => {
  const directory = newDirectory();
  const old = await opened(directory);
  await old.put('key', 'old');
  fs.renameSync(directory, `${directory}.old`);
  const advice = `${directory} was renamed, deleted or replaced while it was open: close this client`;
  // A holder that only reads notices it too.
  await expect.poll(() => old.get('key').catch(({ message }) => message), SOON).toContain(advice);
  expect(fs.existsSync(directory)).toBe(false);
  const db = await opened(directory);
  await expect(old.put('key', 'lost')).rejects.toThrow(advice);
  expect(await db.get('key')).toBeUndefined();
});

it('a damaged directory without its identity gets no advice for a cluster', async () => {
  const directory = newDirectory();
  const folder = join(directory, 'node-1');
  await (await open(directory)).close();
  for (const name of fs.readdirSync(folder)) {
    if (name.startsWith('identity') || name.endsWith('.segment')) fs.unlinkSync(join(folder, name));
  }
  await expect(open(directory)).rejects.toMatchObject({
    code: 'DLE_CORRUPT',
    message: expect.not.stringContaining('member'),
  });
});

it('the deletion of the link through which the holder has come stops nothing', async () => {
  const directory = newDirectory();
  const link = join(dirname(directory), 'link');
  fs.mkdirSync(directory);
  fs.symlinkSync(directory, link);
  const db = await opened(link);
  fs.unlinkSync(link);
  await db.put('key', new Uint8Array(100_000));
});

it('a cleaner that removes the sockets, or their folder, locks nobody out and ends no lock', async () => {
  const directory = newDirectory();
  const folder = folderOf(directory);
  const db = await opened(directory);
  const lock = await db.lock('l');
  const sockets = () => fs.readdirSync(folder).filter((name) => !name.startsWith('lock'));
  const before = sockets();
  for (const name of before) fs.unlinkSync(join(folder, name));
  await expect.poll(sockets, SOON).toEqual(before);
  fs.rmSync(folder, { recursive: true });
  const newcomer = await Program.start(directory, `console.log(await db.tryLock('l'))`);
  await newcomer.says('undefined');
  await db.put('key', 'value', { whileHeld: lock });
});

it.runIf(isLinux)('open names the lock files of a holder that may be gone', async () => {
  const directory = newDirectory();
  const db = await open(directory);
  const locks = [join(folderOf(directory), 'lock'), join(directory, 'node-1', 'lock')];
  const holder = JSON.parse(fs.readFileSync(locks[0]!, 'utf8'));
  await db.close();
  const unseen = { pid: 1, pidNamespace: 'pid:[1]', guards: [], socket: undefined };
  for (const lock of locks) fs.writeFileSync(lock, JSON.stringify({ ...holder, ...unseen }));
  await expect(open(directory, { requestTimeoutMs: 200 })).rejects.toMatchObject({
    code: 'DLE_LOCKED',
    message: expect.stringContaining(`if it is certainly gone, remove ${locks.join(' and ')}`),
  });
  for (const lock of locks) fs.unlinkSync(lock);
  await opened(directory);
});

it.runIf(process.getuid?.() === 0)(
  'a holder outside the group of a directory for all lets the others in (needs root)',
  async () => {
    const directory = newDirectory();
    await (await open(directory)).close();
    execFileSync('chmod', ['-R', 'a+rwX', dirname(directory)]);
    const code = `const { open } = await import('${PACKAGE}');
      await import('${PACKAGE.replace('index.js', 'embedded-server.js')}');
      process.setgroups([41002]); process.setgid(41002); process.setuid(41002);
      await open(process.argv[1]);
      console.log((await import('node:fs')).statSync(process.argv[2]).mode & 0o777);`;
    const socket = join(folderOf(directory), 'node');
    const words = ['--input-type=module', '--eval', code, directory, socket];
    expect(Number(execFileSync(process.execPath, words))).toBe(0o666);
  },
);

it.runIf(isLinux)(
  'the clients that a reloaded module forgets hold no file descriptors',
  async () => {
    const directory = newDirectory();
    const descriptors = () => fs.readdirSync('/proc/self/fd').length;
    const reload = async () => (await opened(directory)).session();
    await reload();
    const before = descriptors();
    for (let count = 0; count < 20; count++) await reload();
    expect(descriptors() - before).toBeLessThan(10);
  },
);

it('a program that exits leaves a directory that can be copied, and that git ignores', async () => {
  const directory = newDirectory();
  await new Program(directory, `await db.lock('l'); process.exit()`).ended;
  const copy = `${directory}.copy`;
  await fs.promises.cp(directory, copy, { recursive: true });
  // The session would last 30 seconds.
  await (await opened(copy)).lock('l', { timeoutMs: 5_000 });
  expect(fs.readFileSync(join(directory, '.gitignore'), 'utf8')).toContain('/node-*/');
});

it('a command that its holder waits for synchronously says so', async () => {
  const directory = newDirectory();
  await opened(directory);
  const words = [DLE, 'del', 'key', '--timeout', '200ms', '--endpoints', directory];
  expect(() => execFileSync(process.execPath, words, { stdio: 'pipe' })).toThrow(
    /the parent of this process, which holds .* or wait synchronously/,
  );
});

it('a command does not keep the directory after Ctrl-Z', async () => {
  const directory = newDirectory();
  fs.mkdirSync(directory);
  const command = startCommand(directory, 'watch', 'key', '--initial');
  await once(command.stdout, 'data');
  command.kill('SIGTSTP');
  await expect.poll(() => fs.readdirSync(folderOf(directory)), SOON).not.toContain('command');
  await (await opened(directory)).put('key', 'later');
  command.kill('SIGCONT');
  expect(`${await once(command.stdout, 'data')}`).toContain('later');
});

it('a command leaves the directory to an application during its dump', async () => {
  const directory = newDirectory();
  const first = await open(directory);
  await Promise.all(Array.from({ length: 60 }, (_, n) => first.put(`${n}`, 'v'.repeat(100_000))));
  await first.close();
  const command = startCommand(directory, 'dump');
  await once(command.stdout, 'readable');
  await (await opened(directory)).get('0');
  expect(holderOf(directory)).toBe(process.pid);
  expect((await text(command.stdout)).trim().split('\n')).toHaveLength(60);
});
