import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { createNode, LogStore, open } from '../../dist/index.js';
import { parsePlace } from '../../src/open/place.js';
import { newDirectory, opened, Program } from './support.js';

it.each([
  ['dle://a,b,c', ['a:9001', 'b:9001', 'c:9001']],
  ['DLE://a:1, [::1]:2 ,[::1]/', ['a:1', '[::1]:2', '[::1]:9001']],
  [' "dle://a"\r\n', ['a:9001']],
  [new URL('dle://a:7'), ['a:7']],
])('%j is a cluster', (place, endpoints) => expect(parsePlace(place)).toEqual({ endpoints }));

it.each(['data', './host:9001', './a,b', 'data/a,b', '../a b/ü', '/var/lib/a,b'])(
  '%j is a directory',
  (path) => {
    const expected = { directory: resolve(path) };
    const url = pathToFileURL(path);
    expect([path, url, url.href].map(parsePlace)).toEqual([expected, expected, expected]);
  },
);

it.each([
  ['localhost:9001', 'looks like the address of a node'],
  ['a:1,b:2', 'looks like the address of a node'],
  ['dle-1,dle-2,dle-3', 'looks like the address of a node'],
  ['"dle-1, dle-2/"', 'looks like the address of a node'],
  ['//dle-1;dle-2', 'looks like the address of a node'],
  ['dle//dle-1', 'looks like the address of a node'],
  ['10.0.0.1', 'looks like the address of a node'],
  ['localhost', 'looks like the address of a node'],
  ['dle:a', 'looks like the address of a node'],
  ['dle://', 'is not the address of a node'],
  ['dle://a,,b', 'is not the address of a node'],
  ['dle://a/path', 'is not the address of a node'],
  ['dle://a:70000', 'is not the address of a node'],
  ['redis://:secret@a', 'cannot open redis://'],
  ['dle://secret@a', 'DLE_TOKEN'],
  ['dle://a?token=secret', 'DLE_TOKEN'],
  [':memory:', 'no database in memory'],
  ['', 'is no place'],
  [undefined, 'is no place'],
])('%j is refused, without a secret in the message', async (place, text) => {
  const error = await open(place as string).catch((thrown) => thrown);
  expect(error).toMatchObject({ code: 'DLE_INVALID_ARGUMENT' });
  expect(error.message).toContain(text);
  expect(error.message).not.toContain('secret');
});

it('a wrong option creates no directory', async () => {
  const directory = newDirectory();
  for (const options of [{ endpoints: 'a:1' }, { requestTimeoutMs: -1 }]) {
    await expect(open(directory, options as object)).rejects.toMatchObject({
      code: 'DLE_INVALID_ARGUMENT',
    });
  }
  expect(existsSync(directory)).toBe(false);
});

describe('a directory', { tags: 'long' }, () => {
  it('of a store is refused and gets no node, and a locked store points to open', async () => {
    const directory = newDirectory();
    await using store = await LogStore.open(directory);
    await store.put('key', 'value');
    await expect(open(directory)).rejects.toThrow('"dle-store DIR dump" to "dle load"');
    await expect(LogStore.open(directory)).rejects.toThrow("use open() of the package 'dle'");
    expect(readdirSync(directory)).not.toContain('node-1');
  });

  it('that is a file, or has several nodes, is refused', async () => {
    const [file, cluster] = [newDirectory(), newDirectory()];
    writeFileSync(file, '');
    await expect(open(file)).rejects.toThrow(file);
    for (const id of [1, 2]) mkdirSync(join(cluster, `node-${id}`), { recursive: true });
    await expect(open(cluster)).rejects.toThrow('has the data of several nodes');
  });

  it('of a node with another id opens when that node has stopped', async () => {
    const dataDir = newDirectory();
    const node = await createNode({ id: 7, port: 0, dataDir });
    await (await opened(`dle://${node.address}`)).put('key', 'value');
    await expect(open(dataDir)).rejects.toMatchObject({ code: 'DLE_LOCKED' });
    await node.close();
    expect(String(await (await opened(dataDir)).get('key'))).toBe('value');
  });

  it('may be deeper than the path of a socket, and have several names', async () => {
    const root = newDirectory();
    const deep = join(root, 'x'.repeat(200), 'y'.repeat(200));
    const first = await Program.start(deep, "await db.increment('n'); console.log('done'); stay()");
    symlinkSync(deep, join(root, 'link'));
    const second = await opened(join(root, 'link'));
    await first.says('done');
    await second.increment('n');
    await first.kill();
    expect((await second.increment('n')).value).toBe(3);
  });

  it('has no socket left when all have closed it, and needs no port', async () => {
    const directory = newDirectory();
    const clients = [await open(directory), await open(directory)];
    for (const db of clients) await db.increment('n');
    const program = await Program.start(
      newDirectory(),
      "console.log(process.report.getReport().libuv.filter(({ type }) => type === 'tcp').length)",
    );
    await program.says('0');
    for (const db of clients) await db.close();
    expect(readdirSync(join(directory, 'node-1', 'open'))).toEqual([]);
  });

  it('that replaces a deleted one keeps its socket when the old holder closes', async () => {
    const directory = newDirectory();
    const old = await opened(directory);
    rmSync(directory, { recursive: true });
    await (await opened(directory)).put('key', 'new');
    await old.close();
    expect(String(await (await opened(directory)).get('key'))).toBe('new');
  });

  it.each(['has closed', 'is stopped'])(
    'frees the lock of a client that closes while its holder %s',
    async (state) => {
      const directory = newDirectory();
      const holder = await Program.start(
        directory,
        "process.stdin.once('data', () => db.close().then(() => console.log('closed')))",
      );
      const other = await opened(directory);
      await other.lock('l');
      if (state === 'is stopped') holder.child.kill('SIGSTOP');
      else {
        holder.child.stdin!.write('close');
        await holder.says('closed');
      }
      await other.close();
      await holder.kill();
      // The session would last 30 seconds.
      const lock = await (await opened(directory)).lock('l', { timeoutMs: 5_000 });
      expect(lock.signal.aborted).toBe(false);
    },
  );

  it('works while a test has faked all timers', async () => {
    const directory = newDirectory();
    const holder = await Program.start(directory);
    const fake = ['setTimeout', 'setInterval', 'setImmediate', 'queueMicrotask', 'Date'] as const;
    vi.useFakeTimers({ toFake: [...fake, 'performance'], now: Date.now() });
    onTestFinished(() => void vi.useRealTimers());
    const [first, second] = [await opened(directory), await opened(directory)];
    await first.put('n', '1');
    await holder.kill();
    await expect(first.watch({}, { after: 1_000 }).next()).rejects.toMatchObject({
      code: 'DLE_HISTORY_GONE',
    });
    await first.close();
    expect((await second.increment('n')).value).toBe(2);
  });

  it.each([
    [0o700, 0o600],
    [0o755, 0o600],
    [0o770, 0o660],
  ])('lets only those connect who may write it: mode %o', async (mode, expected) => {
    const directory = newDirectory();
    await (await open(directory)).close();
    const folder = join(directory, 'node-1', 'open');
    expect(statSync(folder).mode & 0o777).toBe(0o700);
    chmodSync(folder, mode);
    await opened(directory);
    expect(statSync(join(folder, 'node')).mode & 0o777).toBe(expected);
  });
});
