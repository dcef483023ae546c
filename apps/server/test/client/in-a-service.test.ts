/** These tests use a real node, because async contexts follow real sockets and timers. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { bytes, type CallTrace, type Client, connect, json, msgpack, utf8 } from '@dle/client';
import { pino } from 'pino';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { createNode, type DleNode } from '../../src/index.js';

const PATIENCE = { timeout: 30_000, interval: 5 };
const INVALID = { code: 'DLE_INVALID_ARGUMENT' };
const request = new AsyncLocalStorage<string>();
let dataDir: string;
let node: DleNode;
let client: Client;

beforeAll(async () => {
  dataDir = mkdtempSync(join(tmpdir(), 'dle-service-'));
  node = await createNode({ port: 0, dataDir });
});
beforeEach(async () => {
  client = await request.run('the first request', () => connect(node.address));
});
afterEach(() => client.close());
afterAll(async () => {
  request.disable();
  await node.close();
  rmSync(dataDir, { recursive: true });
});

it('each callback runs in the async context that has registered it', async () => {
  const seen = new Set<string>();
  const foreign: string[] = [];
  const register = async (own: string) => {
    const note = (name: string) => (): string => {
      seen.add(`${own} ${name}`);
      if (request.getStore() !== own) foreign.push(`${name} of ${own}: ${request.getStore()}`);
      return '';
    };
    const live = await client.live('flag/', json(), { onError: note('live error') });
    live.onChange(note('live change'));
    (await client.lock(own)).signal.onabort = note('lock');
    (await client.session()).signal.onabort = note('session');
    await client.update('shared', note('update'));
    await client.withLock('shared', async () => note('withLock')());
    await client.deleteRange({ key: 'none' }, { onProgress: note('progress') });
    const worker = await client.queue(own, utf8).work(
      (job, { signal }) => {
        note(job)();
        if (job === 'fails') throw new Error(job);
        signal.onabort = note('job signal');
        return new Promise(() => {});
      },
      { tries: 1, onError: note('job error') },
    );
    worker.signal.onabort = note('worker signal');
    const machine = { apply: note('apply'), snapshot: note('snapshot'), restore() {} };
    return client.replicate(own, machine, { snapshotAfterBytes: 1, onChange: note('copy') });
  };
  const copies = await Promise.all(['a', 'b'].map((own) => request.run(own, register, own)));
  await request.run('another request', async () => {
    await Promise.all([client.put('flag/good', '1'), client.put('flag/bad', '{')]);
    for (const copy of copies) await copy.submit(1);
    for (const own of ['a', 'b']) await client.queue(own, utf8).add('fails');
    await vi.waitUntil(() => seen.has('a job error') && seen.has('b job error'), PATIENCE);
    for (const own of ['a', 'b']) await client.queue(own, utf8).add('hangs');
    await vi.waitFor(() => expect([...seen]).toHaveLength(22), PATIENCE);
    await client.close();
  });
  expect([seen.size, foreign]).toEqual([30, []]);
});

it('a logger gets the leader, warnings and the loss of the cluster', async () => {
  await using other = await createNode({ port: 0, dataDir: join(dataDir, 'other') });
  let log = '';
  const logger = pino(
    {},
    {
      write: (line) => {
        log += line;
      },
    },
  );
  await using logged = await connect({ endpoints: other.address, logger });
  request.run('listener', () =>
    logged.on('state', () => Promise.reject(`in ${request.getStore()}`)),
  );
  await logged.put('a', '{');
  await logged.live('', json());
  await other.close();
  await vi.waitUntil(() => log.includes('disconnected'), PATIENCE);
  for (const part of ['found the leader', 'is incomplete', 'in listener'])
    expect(log).toContain(part);
  await expect(connect({ endpoints: node.address, logger: {} as never })).rejects.toMatchObject(
    INVALID,
  );
});

it('results are plain data', async () => {
  const queue = client.queue('plain', json());
  await client.lock('plain');
  const results: unknown[] = [
    await queue.add(1),
    await Array.fromAsync(queue.list()),
    await queue.counts(),
  ];
  results.push(await client.status(), await client.usage(), await client.access.list());
  results.push(await Array.fromAsync(client.locks()), await Array.fromAsync(client.dump()));
  for (const calls of [client, client.space('plain/', utf8) as unknown as Client]) {
    const writes = [
      await calls.put('p', '1'),
      await calls.del('p'),
      await calls.put('p', '1', { ttlMs: 60_000 }),
      await calls.deleteRange({ key: 'p' }),
      await calls.increment('p'),
      await calls.update('p', () => '2'),
      await calls.txn({ do: [{ get: 'p' }] }),
    ];
    for (const one of writes) expect({ ...one }.revision).toBe(one.index);
    results.push(
      writes,
      await calls.getMany(['p']),
      await Array.fromAsync(calls.range({ key: 'p' })),
    );
    results.push(
      await Array.fromAsync(calls.watch({ key: 'p' }, { after: 0, until: writes[0]!.revision })),
    );
  }
  expect(structuredClone(results)).toStrictEqual(results);
});

it('increment agrees with the codec of its space, or is refused', async () => {
  const packed = client.space('count/', msgpack());
  await expect(packed.increment('n')).rejects.toMatchObject(INVALID);
  await expect(packed.txn({ else: [{ increment: 'n' }] })).rejects.toMatchObject(INVALID);
  for (const codec of [json(), utf8, bytes, { encode: String, decode: Number }]) {
    const space = client.space<unknown>('count/', codec);
    expect((await space.increment('n', 5)).value).toBe(Number(await space.get('n')));
  }
});

it('a typed watch gets past a bad value, and keeps the other changes of its write', async () => {
  const space = client.space('typed/', json());
  const keys = ['typed/bad', Buffer.from('typed/\xff', 'latin1')];
  const bad = keys.map((put) => ({ put, value: '{' }));
  const { revision } = await client.txn({ do: [...bad, { put: 'typed/good', value: '1' }] });
  await expect(Array.fromAsync(space.watch({}, { after: 0 }))).rejects.toMatchObject({
    code: 'DLE_FORMAT',
    details: { key: 'bad', revision },
  });
  for (const start of [{ after: 0 }, { initial: true }]) {
    const onError = vi.fn();
    const events = await Array.fromAsync(space.watch({}, { ...start, until: revision, onError }));
    expect(events.flatMap(({ changes }) => changes)).toMatchObject([{ key: 'good', value: 1 }]);
    expect(onError.mock.calls.map(([key]) => key)).toEqual(['bad', undefined]);
  }
});

const CALLS: Record<string, () => Promise<unknown>> = {
  put: () => client.put('c', '1'),
  get: () => client.get('c'),
  del: () => client.del('c'),
  increment: () => client.increment('c'),
  update: () => client.update('c', () => '1'),
  withLock: () => client.withLock('c', (lock) => client.put('c', '1', { whileHeld: lock })),
  range: () => Array.fromAsync(client.range({ key: 'c' })),
  locks: () => Array.fromAsync(client.locks()),
  session: async () => (await client.session()).close(),
  'queue.add': () => client.queue('c', json()).add(1),
  'access.list': () => client.access.list(),
};

it.each(Object.entries(CALLS).flatMap((call) => [1, 50].map((count) => [count, ...call] as const)))(
  'close waits for %d calls of %s, and for those that follow them',
  async (count, _, call) => {
    const calls = Promise.all(Array.from({ length: count }, () => call().then(call)));
    await Promise.all([calls, client.close({ timeoutMs: Number.POSITIVE_INFINITY })]);
    await expect(call()).rejects.toMatchObject({ code: 'DLE_CLOSED' });
  },
);

it('close lets a running job end, and starts no other', async () => {
  const queue = client.queue('closing', json());
  await Promise.all([queue.add(1), queue.add(2)]);
  const [started, mayEnd] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  await queue.work(async () => {
    started.resolve();
    await mayEnd.promise;
    await client.increment('closing');
  });
  await started.promise;
  const closed = client.close({ timeoutMs: 600_000 });
  await using other = await connect(node.address);
  mayEnd.resolve();
  await closed;
  expect(await Array.fromAsync(other.queue('closing', json()).list())).toMatchObject([
    { job: 2, state: 'ready' },
  ]);
});

it('close waits for no watch, live map, idle worker or replicated machine', async () => {
  const watched = Array.fromAsync(client.watch({ prefix: 'idle/' }));
  await client.live('idle/', utf8);
  await client.queue('idle', json()).work(async () => {});
  const copy = await client.replicate('idle', { apply: () => 0, snapshot: () => '', restore() {} });
  await copy.submit(1);
  await client.close({ timeoutMs: Number.POSITIVE_INFINITY });
  expect(await watched).toEqual([]);
});

it.each([0, 20])('a further close shortens the wait to %d ms', async (timeoutMs) => {
  await client.lock('held');
  const waiting = client.lock('held');
  await Promise.all([client.close({ timeoutMs: 600_000 }), client.close({ timeoutMs })]);
  await expect(waiting).rejects.toMatchObject({ code: 'DLE_CLOSED' });
});

it('calls appear on the tracing channel, in the context of their caller', async () => {
  const ended: string[] = [];
  const listener = (message: unknown): void => {
    const { operation, error } = message as CallTrace;
    if (request.getStore() === operation) ended.push(error ? 'failed' : operation);
  };
  subscribe('tracing:dle:call:asyncEnd', listener);
  onTestFinished(() => void unsubscribe('tracing:dle:call:asyncEnd', listener));
  for (const [name, call] of Object.entries(CALLS)) await request.run(name, call);
  await expect(request.run('del', () => client.del(1 as never))).rejects.toMatchObject(INVALID);
  expect(ended).toEqual([...Object.keys(CALLS), 'failed']);
});

it('a failed job keeps its stack and that of its cause, also after a long message', async () => {
  const queue = client.queue('stack', json());
  const { id } = await queue.add(1);
  const sendMail = () =>
    Promise.reject(new Error('x'.repeat(9_000), { cause: new TypeError('deep') }));
  await queue.work(sendMail, { tries: 1, onError() {} });
  const stack = await vi.waitUntil(async () => (await queue.get(id))?.stack, PATIENCE);
  expect(stack).toMatch(/at sendMail .*Caused by: TypeError: deep/s);
});

it('an undefined option counts as left out, unless it guards a write', async () => {
  const unset = (names: string): object =>
    Object.fromEntries(names.split(' ').map((name) => [name, undefined]));
  const call = (names: string) => unset(`${names} timeoutMs signal`);
  for (const calls of [client, client.space('', utf8) as unknown as Client]) {
    await calls.put('u', '1', call('ttlMs session exactlyOnce'));
    await calls.put('u', '1', { ttlMs: 600_000 });
    await calls.update('u', () => '2', call('ttlMs session'));
    await calls.increment('u', undefined, call('ttlMs'));
    expect((await calls.entry('u', call('level'))).ttlMs).toBeGreaterThan(0);
    const changes = [
      { put: 'u', value: '', ...unset('ttlMs session') },
      { increment: 'v', ...unset('by ttlMs') },
    ];
    await calls.txn({ do: changes, ...unset('else') }, call('waitMs'));
    await Array.fromAsync(
      calls.range({ gte: 'u', ...unset('lt') }, call('limit reverse keysOnly level onOmitted')),
    );
    await calls.watch({}, unset('after initial until signal')).return();
    await calls.del('u', call('exactlyOnce'));
    await calls.deleteRange({ gte: 'u' }, call('exactlyOnce inParts onProgress'));
    await calls.withLock('u', async () => {}, call('session'));
    await expect(calls.put('u', '', unset('ifRevision'))).rejects.toMatchObject(INVALID);
    await expect(calls.del('u', unset('whileHeld'))).rejects.toMatchObject(INVALID);
    await expect(calls.txn(unset('if'))).rejects.toMatchObject(INVALID);
    await expect(calls.deleteRange(unset('prefix'))).rejects.toMatchObject(INVALID);
  }
  await client.session(call('ttlMs'));
  await client.live('u', utf8, unset('signal onError'));
  await Array.fromAsync(client.dump(call('endpoint level onOmitted')));
  await client.access.setRole('u', unset('read write admin backup metrics databases noFlush'));
  const queue = client.queue('u', json(), unset('keepMs'));
  await queue.add(1, call('id delayMs priority jobTimeoutMs'));
  await queue.work(() => {}, unset('concurrency tries pauseMs ttlMs jobTimeoutMs onError'));
  const machine = {
    apply() {},
    snapshot: () => '',
    restore() {},
    ...unset('version transaction'),
  };
  await client.replicate(
    'u',
    machine,
    call('codec snapshotAfterBytes submitVersion onError onChange'),
  );
});

it('close waits for a backup', async () => {
  const [parts] = await Promise.all([
    Array.fromAsync(client.backup()),
    client.close({ timeoutMs: 600_000 }),
  ]);
  expect(parts.at(-1)!.next).toBeUndefined();
});
