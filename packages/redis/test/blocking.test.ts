import { once } from 'node:events';
import { connect as connectSocket } from 'node:net';
import { DleError } from '@dle/common';
import { expect, test, vi } from 'vitest';
import { errorReply } from '../src/index.js';
import type { RawClient } from '../src/testing/raw-client.js';
import { send, startPort } from './support.js';

async function start() {
  const started = await startPort();
  const { backend, connect } = started;
  const other = await connect();
  const run = backend.run.bind(backend);
  const attempts: string[] = [];
  let held: (() => void)[] | undefined;
  backend.run = (steps, options, done) => {
    const [name] = steps[0]!.commands[0] ?? [];
    if (!/^(B|XREAD)/.test(`${name}`)) return run(steps, options, done);
    attempts.push(`${name}`);
    run(steps, options, (replies) => (held ? held.push(() => done(replies)) : done(replies)));
  };
  /** Holds back the replies of attempts, which still run at once. */
  const hold = (): (() => void) => {
    held = [];
    return () => {
      const all = held!;
      held = undefined;
      for (const release of all) release();
    };
  };
  const figure = async (name: string): Promise<number> =>
    Number(new RegExp(`${name}:(\\d+)`).exec((await send(other, 'INFO clients'))[0]!)![1]);
  const until = (check: () => unknown): Promise<unknown> =>
    vi.waitUntil(check, { interval: 1, timeout: 20_000 });
  /** Resolves when the first of the commands is blocked. */
  const block = async (
    ...lines: string[]
  ): Promise<{ client: RawClient; replies: Promise<string[]> }> => {
    const [client, before] = [await connect(), await figure('blocked_clients')];
    const replies = send(client, ...lines);
    // Connections are closed at the end of a test.
    replies.catch(() => {});
    await until(async () => (await figure('blocked_clients')) > before);
    return { client, replies };
  };
  return { ...started, other, attempts, hold, figure, until, block };
}

test('waiters are served in the order of their arrival, without needless attempts', async () => {
  const { other, attempts, block, figure } = await start();
  const waiters = [];
  for (let at = 0; at < 20; at++) waiters.push(await block('BLPOP x q 0'));
  attempts.length = 0;
  await send(other, 'RPUSH q a b c');
  const replies = await Promise.all(waiters.slice(0, 3).map(({ replies }) => replies));
  expect(replies.flat()).toEqual(['q a', 'q b', 'q c']);
  expect(await figure('blocked_clients')).toBe(17);
  expect(attempts).toHaveLength(4);
});

test('commands behind a blocked one run afterwards, and in MULTI nothing blocks', async () => {
  const { other, block } = await start();
  const { replies } = await block('SELECT 2', 'INCR n', 'BRPOP q 0', 'INCR n');
  expect(await send(other, 'RPUSH q 0', 'SELECT 2', 'GET n')).toEqual([':1', '+OK', '1']);
  expect((await send(other, 'MULTI', 'BLPOP q 0', 'RPUSH q a', 'EXEC')).at(-1)).toBe('*-1 :1');
  expect(await replies).toEqual(['+OK', ':1', 'q a', ':2']);
});

test('endWaits closes the connections that block, now or later, and no other', async () => {
  const { port, other, block, connect } = await start();
  const { replies } = await block('BLPOP q 0');
  await port.endWaits();
  await expect(replies).rejects.toThrow();
  await expect(send(await connect(), 'BLPOP q 0')).rejects.toThrow();
  expect(await send(other, 'RPUSH q a', 'LLEN q')).toEqual([':1', ':1']);
});

test('a blocking read of a long backlog lets other work run between its slices', async () => {
  let turn = 0;
  let hasTime = true;
  const postpone = (work: () => void): void =>
    void setImmediate(() => {
      [turn, hasTime] = [turn + 1, true];
      work();
    });
  const slices = ['$3\r\n', 'a', 'b', 'c', '\r\n'].map((text) => Buffer.from(text));
  const turns: number[] = [];
  const next = (): Uint8Array | undefined => {
    turns.push(turn);
    hasTime = false;
    return slices.shift();
  };
  const { connect } = await startPort(
    { run: (_steps, _options, done) => done([slices.shift()!], { next, close: () => {} }) },
    { turns: { hasTime: () => hasTime, postpone } },
  );
  expect(await send(await connect(), 'XREAD BLOCK 0 STREAMS s 0')).toEqual(['abc']);
  expect(new Set(turns).size).toBe(5);
});

test('the shortest timeout ends, and wrong commands do not wait', async () => {
  const { other } = await start();
  const lines = [
    'BLPOP q 0.0001',
    'BLMOVE q r LEFT LEFT 0.001',
    'BLPOP q -1',
    'SET s 1',
    'BLPOP s 0',
  ];
  const replies = await send(other, ...lines, `BLPOP${' q'.repeat(10_001)} 0`);
  expect(replies.map((reply) => reply.slice(0, 14))).toEqual([
    '*-1',
    '*-1',
    '-ERR timeout i',
    '+OK',
    '-WRONGTYPE Ope',
    '-ERR DLE_LIMIT',
  ]);
});

test('a key of another type does not end a wait, but a wrong target does', async () => {
  const { other, block } = await start();
  const [move, pop] = [await block('BRPOPLPUSH b a 0'), await block('BLPOP a b 0')];
  await send(other, 'SET a 1', 'HSET b f v');
  await send(other, 'DEL b', 'RPUSH b x');
  expect(await move.replies).toEqual([expect.stringContaining('WRONGTYPE')]);
  expect(await pop.replies).toEqual(['b x']);
});

test('an entry serves all readers, and one consumer of each group', async () => {
  const { other, block, attempts, figure } = await start();
  await send(other, 'XADD s 1 f old', 'XGROUP CREATE s g $', 'XGROUP CREATE s h $');
  const read = (group: string) => block(`XREADGROUP GROUP ${group} me BLOCK 0 STREAMS s >`);
  const served = [await read('g'), await read('h')];
  const waiting = [await read('g'), await read('g'), await read('g')];
  for (let at = 0; at < 2; at++) served.push(await block('XREAD BLOCK 0 STREAMS t s $ $'));
  attempts.length = 0;
  await send(other, 'XADD s 2 f new');
  for (const { replies } of served) expect(await replies).toEqual(['s 2-0 f new']);
  expect(await figure('blocked_clients')).toBe(3);
  expect(attempts.length).toBeLessThanOrEqual(6);
  const reader = await block('XREAD BLOCK 0 STREAMS s $');
  await send(other, 'DEL s');
  for (const { replies } of waiting)
    expect(await replies).toEqual([expect.stringContaining('NOGROUP')]);
  await send(other, 'XADD s 3 f later');
  expect(await reader.replies).toEqual(['s 3-0 f later']);
});

test('a push between the attempt and the wait is not missed', async () => {
  const { connect, other, hold, attempts, until } = await start();
  const release = hold();
  const replies = send(await connect(), 'BLPOP q 0');
  await until(() => attempts.length === 1);
  await send(other, 'RPUSH q a');
  release();
  expect(await replies).toEqual(['q a']);
});

test.each(['timeout', 'CLIENT UNBLOCK', 'hangUp'])(
  'an attempt in flight has its reply sent after %s',
  async (what) => {
    const { port, other, hold, connect } = await start();
    await send(other, 'RPUSH q a');
    const release = hold();
    const client = await connect();
    const [id] = await send(client, 'CLIENT ID');
    const replies = send(client, `BLPOP q ${what === 'timeout' ? 0.001 : 0}`);
    await vi.waitUntil(async () => (await send(other, 'LLEN q'))[0] === ':0');
    if (what === 'hangUp') port.hangUp();
    else await send(other, what === 'timeout' ? 'PING' : `CLIENT UNBLOCK ${id!.slice(1)}`);
    await new Promise((resolve) => setTimeout(resolve, 5));
    release();
    expect(await replies).toEqual(['q a']);
  },
);

test('a client that has closed its side pops nothing, and its further commands do not run', async () => {
  const { backend, other, figure, until } = await start();
  const socket = connectSocket({ ...backend.own, allowHalfOpen: true }).resume();
  socket.write('BLPOP q 0\r\nSET behind 1\r\n');
  await until(async () => (await figure('blocked_clients')) === 1);
  await once(socket.end(), 'close');
  expect(await send(other, 'RPUSH q a', 'LLEN q', 'GET behind')).toEqual([':1', ':1', '$-1']);
  expect(await figure('blocked_clients')).toBe(0);
});

test.each([
  ['BLPOP q 0', 'RPUSH q a b c', 'LRANGE q 0 -1', 'a b c'],
  ['BRPOP q 0', 'RPUSH q a b c', 'LRANGE q 0 -1', 'a b c'],
  ['BLMPOP 0 1 q LEFT COUNT 2', 'RPUSH q a b c', 'LRANGE q 0 -1', 'a b c'],
  ['BLMPOP 0 1 q RIGHT COUNT 3', 'RPUSH q a b c', 'LRANGE q 0 -1', 'a b c'],
  ['BZPOPMIN q 0', 'ZADD q -inf a 0.1 b', 'ZRANGE q 0 -1', 'a b'],
  ['BZMPOP 0 1 q MAX COUNT 2', 'ZADD q 1 b 1.5e300 a', 'ZRANGE q 0 -1', 'b a'],
])('what %s pops while its client leaves is put back', async (pop, push, read, expected) => {
  const { other, hold, block, figure, until, attempts } = await start();
  for (const protocol of [2, 3]) {
    const { client } = await block(`HELLO ${protocol}`, pop);
    const release = hold();
    attempts.length = 0;
    await send(other, 'DEL q', push);
    await until(() => attempts.length === 1);
    expect(await send(other, read)).not.toEqual([expected]);
    await send(other, 'CLIENT KILL TYPE normal');
    client.close();
    release();
    await until(async () => (await figure('blocked_clients')) === 0);
    expect(await send(other, read, 'DEL q')).toEqual([expected, ':1']);
  }
});

test('a waiter that leaves when it is woken passes that on', async () => {
  const { other, hold, block, attempts, until } = await start();
  const [first, second] = [await block('BLPOP q 0'), await block('BLPOP q 0')];
  const release = hold();
  await send(other, 'SET q 1');
  await until(() => attempts.length === 3);
  await send(other, 'DEL q', 'RPUSH q a', 'CLIENT UNBLOCK 2 ERROR');
  release();
  expect(await first.replies).toEqual(['-UNBLOCKED client unblocked via CLIENT UNBLOCK']);
  expect(await second.replies).toEqual(['q a']);
});

test('a waiter tries again after the backend could not serve it', async () => {
  const { backend, other, block } = await start();
  const { replies } = await block('BLPOP q 0');
  const { run } = backend;
  backend.run = (steps, options, done) => {
    if (!steps[0]!.isWoken) return run(steps, options, done);
    backend.run = run;
    done([errorReply(new DleError('DLE_UNAVAILABLE', 'no leader'))]);
  };
  await send(other, 'RPUSH q a');
  expect(await replies).toEqual(['q a']);
});

test('too many bytes behind a blocked command end its wait, and then run', async () => {
  const { connect } = await start();
  const set = `SET k ${'x'.repeat(1024 * 1024)}`;
  const replies = await send(await connect(), 'BLPOP q 0', ...Array(17).fill(set));
  expect(replies).toEqual([expect.stringContaining('queued behind it'), ...Array(17).fill('+OK')]);
});

test('CLIENT LIST shows blocked clients, and CLIENT KILL ends their waits', async () => {
  const { other, block, figure } = await start();
  await block('SELECT 3', 'BLPOP q 0');
  const [line] = await send(other, 'CLIENT LIST ID 2');
  expect(line).toMatch(/^id=2 .* flags=b db=3 /);
  const kill = `CLIENT KILL ${/ addr=(\S+)/.exec(line!)![1]}`;
  expect(await send(other, 'CLIENT UNBLOCK 1', 'CLIENT KILL ID 1', kill)).toEqual([
    ':0',
    ':0',
    '+OK',
  ]);
  await vi.waitUntil(async () => (await figure('connected_clients')) === 1);
  expect(await figure('blocked_clients')).toBe(0);
  expect(await send(other, kill, 'CLIENT KILL ID 1 SKIPME no')).toEqual([
    '-ERR No such client',
    ':1',
  ]);
  await expect(other.receive(1)).rejects.toThrow('closed');
});
