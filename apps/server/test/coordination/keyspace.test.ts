// @module-tag long

import { DleError, toBytes, toText } from '@dle/common';
import { LogStore } from '@dle/storage';
import { RecordKind, readersOf } from '@dle/storage/internal';
import { onVirtualTime } from '@dle/virtual/testing';
import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { KeyCounts } from '../../src/state/records/key-counts.js';
import { readEvents } from '../../src/state/records/key-events.js';
import { EVENTS_KEY, isSystemKey, TIME_LIMIT_KEY } from '../../src/state/records/system-keys.js';
import { Tally } from '../../src/state/records/tally.js';
import { ANONYMOUS } from '../support/anonymous-caller.js';
import { del, put, revisionIs, ScriptedNode } from './support/scripted-node.js';

onVirtualTime();

const DAY_MS = 86_400_000;
let node: ScriptedNode;
/** How far the time of day is ahead of the clock of the node. */
let dayOffset: number;

beforeEach(async () => {
  node = await ScriptedNode.start();
  dayOffset = 1_800_000_000_000;
  vi.spyOn(Date, 'now').mockImplementation(() => Math.floor(node.clock.now()) + dayOffset);
});

afterEach(async () => {
  vi.restoreAllMocks();
  await node.close();
});

const increment = (key: string) =>
  ({ type: 'increment', key: toBytes(key), by: 1, ttlMs: undefined }) as const;

async function ttlOf(key: string): Promise<number | undefined> {
  const { results } = await node.txn({ do: [{ type: 'get', key: toBytes(key) }] });
  return (results![0] as { ttlMs: number | undefined }).ttlMs;
}

/** Returns the events and the changes of keys in the entries after `index`. */
async function changesAfter(index: number): Promise<string[]> {
  const changes: string[] = [];
  const batch = await node.store.log.read(index + 1, node.lastIndex);
  batch.forEachRecord(({ kind, key, value }) => {
    if (!isSystemKey(key)) changes.push(kind === RecordKind.put ? 'put' : 'delete');
    else if (Buffer.from(key).equals(EVENTS_KEY)) {
      changes.push(...readEvents(value).map(({ name }) => name));
    }
  });
  return changes;
}

describe('a key that has expired and is not deleted yet', () => {
  beforeEach(async () => {
    const request = { op: 'eventFlags', flags: 'KEA', forwarded: false } as const;
    node.coordinator.store(request, ANONYMOUS, () => {});
    await node.redis(['SET k 5 PX 10']);
    // The leader looks for expired keys only twice a second.
    node.clock.pass(10);
    expect(node.text('k')).toBe('5');
  });

  const range = { gte: toBytes('k'), lt: toBytes('l') };
  const results = async (wish: Parameters<ScriptedNode['txn']>[0]) => {
    const outcome = await node.txn(wish);
    return outcome.failed === undefined && outcome.results![0];
  };
  const plainPut = async () => {
    const reply = node.put('k', '1');
    return node.until(() => reply.isSettled);
  };

  it.each([
    ['SET', () => node.redis(['SET k 1']), ['+OK']],
    ['SETEX', () => node.redis(['SETEX k 9 1']), ['+OK']],
    ['MSET', () => node.redis(['MSET k 1']), ['+OK']],
    ['INCR', () => node.redis(['INCR k', 'TTL k']), [':1', ':-1']],
    ['RENAME to it', () => node.redis(['SET j 1; RENAME j k']), ['*2 +OK +OK']],
    ['DEL', () => node.redis(['DEL k']), [':0']],
    ['FLUSHALL', () => node.redis(['FLUSHALL']), ['+OK']],
    ['a plain put', plainPut, true],
    ['increment', () => results({ do: [increment('k')] }), 1],
    ['a delete', () => results({ do: [del('k')] }), false],
    ['a delete of a range', () => results({ do: [{ type: 'deleteRange', range }] }), 0],
    ['put if absent', () => results({ if: [revisionIs('k', 0)], do: [increment('k')] }), 1],
    ['an empty range', () => results({ if: [{ type: 'none', range }], do: [del('j')] }), false],
    ['get', () => ttlOf('k'), undefined],
  ])('is absent for %s, which deletes it first and reports that', async (_, call, answer) => {
    const before = node.lastIndex;
    expect(await call()).toEqual(answer);
    expect((await changesAfter(before)).slice(0, 2)).toEqual(['delete', 'expired']);
    await node.live(1_000);
    expect((await changesAfter(before)).filter((name) => name === 'expired')).toHaveLength(1);
  });

  it('does not pass its time to live on to a put that keeps it', async () => {
    await node.txn({ do: [put('k', '1', 'keep')] });
    expect(await ttlOf('k')).toBeUndefined();
  });

  it('does not change the revision in the key of an append', async () => {
    const append = { type: 'append', key: toBytes('q/'), value: toBytes(''), lifetime: 'keep' };
    const { revision } = await node.txn({ do: [append as never, increment('k')] });
    expect(await node.keys()).toEqual(['k', `q/${`${revision}`.padStart(16, '0')}`]);
  });

  it('is deleted on a full disk, although clients want events', async () => {
    node.refusal = new DleError('DLE_DISK_FULL', 'the disk is full', { retryable: true });
    await node.live(2_000);
    expect(node.text('k')).toBeUndefined();
  });
});

it('stores the limit for TIME on a full disk too, where a script can still delete', async () => {
  await node.redis(['SET k 1']);
  node.refusal = new DleError('DLE_DISK_FULL', 'the disk is full', { retryable: true });
  expect(await node.redis(['SET other 1'])).toEqual([expect.stringMatching(/^-OOM/)]);
  const script = "redis.call('TIME');return(redis.call('DEL','k'))";
  expect(await node.redis([`EVAL ${script} 0`])).toEqual([':1']);
  expect(await node.store.get(TIME_LIMIT_KEY)).toBeDefined();
});

it.each([
  ['INCR k', []],
  ['INCRBYFLOAT k 1.5', []],
  ['APPEND k 0', []],
  ['SETRANGE k 0 2', []],
  ['SET k 2 KEEPTTL', []],
  ['RENAME k j', []],
  ['COPY k j', []],
  ['SET k 2', ['k']],
  ['GETSET k 2', ['k']],
  ['EXPIRE k 100', ['k']],
])('after %s, the end of the session that owned the key leaves %j', async (command, left) => {
  const session = await node.openSession();
  await node.txn({ call: session.call(), do: [put('k', '1', 'session')] });
  await node.redis([command]);
  await node.txn({ call: session.call(), do: [{ type: 'closeSession' }] });
  expect(await node.keys()).toEqual(left);
});

it('FLUSHALL deletes long keys with their lifetimes in parts, and PEXPIRETIME is exact', async () => {
  await node.redis([`SET k x PXAT ${Number.MAX_SAFE_INTEGER}`]);
  expect(await node.redis(['PEXPIRETIME k'])).toEqual([`:${Number.MAX_SAFE_INTEGER}`]);
  for (let part = 0; part < 3; part++) {
    const keys = Array.from({ length: 500 }, (_, at) => `${part} ${at}`.padEnd(4_000));
    await node.txn({ do: keys.map((key) => put(key, '', DAY_MS)) });
  }
  let from: Uint8Array | undefined;
  do {
    const sent = node.send(['FLUSHALL'], { from });
    from = ((await node.until(() => sent.result)) as { rest?: Uint8Array }).rest;
  } while (from !== undefined);
  expect(await node.keys()).toEqual([]);
});

it('increment says that a number of 64 bits is too large', async () => {
  await node.redis(['SET k 1790000000000000001', 'SET t 17x']);
  await expect(node.txn({ do: [increment('k')] })).rejects.toThrow('too large');
  await expect(node.txn({ do: [increment('t')] })).rejects.toThrow('not a whole number');
});

describe('the remaining time', () => {
  const both = async (key: string) => {
    const [pttl] = await node.redis([`PTTL ${key}`]);
    return [Number(pttl!.slice(1)), await ttlOf(key)] as const;
  };

  it('is the same for Redis and the client', async () => {
    await node.redis(['SET r x EX 86400']);
    await node.txn({ do: [put('n', 'x', DAY_MS)] });
    await node.live(2_000);
    const [redis, native] = [await both('r'), await both('n')];
    expect(redis[0]).toBe(redis[1]);
    expect(redis[0]).toBeCloseTo(DAY_MS - 2_000, -1);
    expect(native[0]).toBe(native[1]);
  });

  it.each([DAY_MS, -DAY_MS])('does not follow a step of the time of day by %d', async (step) => {
    await node.redis(['SET a x PX 3000', `SET b x PXAT ${Date.now() + 3_000}`]);
    dayOffset += step;
    await node.live(2_000);
    for (const key of ['a', 'b']) expect(await both(key)).toEqual([1_000, 1_000]);
    expect(await node.redis(['PEXPIRETIME b'])).toEqual([`:${Date.now() + 1_000}`]);
    await node.live(1_000);
    expect(await node.redis(['MGET a b', 'TTL a'])).toEqual(['*2 $-1 $-1', ':-2']);
  });

  it('depends neither on the time of day of the next leader, nor on its restart', async () => {
    await node.redis(['SET k x PX 9000']);
    await node.live(3_000);
    const { reading } = node.coordinator.clock;
    await node.restart();
    // A member that has kept running says what time it is.
    const now = node.clock.now();
    node.coordinator.clock.hear({ reading, askedAt: now, receivedAt: now });
    dayOffset += DAY_MS;
    await node.live(1_000);
    await node.lead();
    expect(await both('k')).toEqual([5_000, 5_000]);
  });

  it('counts the time for which the cluster was down', async () => {
    await node.redis(['SET short x EX 5', 'SET long x EX 60']);
    await node.txn({ do: [put('native', 'x', 5_000)] });
    node.stop();
    node.clock.pause(8_000);
    await node.restart();
    // Another leader comes and goes before it has written or told its time.
    await node.loseLead();
    await node.lead();
    expect(await node.redis(['GET short', 'TTL long', 'TTL native'])).toEqual([
      '$-1',
      ':52',
      ':-2',
    ]);
  });

  it('does not come back under the next leader while expired keys wait for their delete', async () => {
    const keys = Array.from({ length: 1_500 }, (_, at) => put(`k${at}`, '1', 100));
    await node.txn({ do: keys });
    node.clock.pass(200);
    const settling = node.coordinator.settleTime();
    let settled: Awaited<typeof settling> | undefined;
    void settling.then((found) => {
      settled = found;
    });
    expect((await node.until(() => settled)).hasBacklog).toBe(true);
    await node.restart();
    await node.lead();
    expect(node.text('k999')).toBe('1');
    expect(await ttlOf('k999')).toBeUndefined();
  });
});

it('the counts of keys equal a scan, whatever has written them', async () => {
  const session = await node.openSession(600_000);
  const key = fc.constantFrom('a', 'b', 'c');
  const write = (call: Parameters<ScriptedNode['txn']>[0]['do']) =>
    node.txn({ call: session.call(), do: call! });
  const action = fc.oneof(
    fc
      .tuple(fc.constantFrom('SET % 1', 'SET % 1 PX 300', 'DEL %', 'PERSIST %', 'EXPIRE % 9'), key)
      .map(
        ([command, name]) =>
          () =>
            node.redis([command.replace('%', name)]),
      ),
    fc.tuple(key, fc.constantFrom('session', 'keep', 400) as fc.Arbitrary<400>).map(
      ([name, lifetime]) =>
        () =>
          write([put(name, '1', lifetime)]),
    ),
    key.map((name) => async () => node.put(name, '1')),
    fc.constant(() => node.live(250)),
  );
  const property = fc.property(fc.array(action, { maxLength: 8 }), async (actions) => {
    await Promise.all(actions.map((act) => act()));
    await node.live(250);
    const keys = await node.keys();
    const lifetimes = await Promise.all(
      keys.map((name) => node.store.getEntry(Buffer.from(`\xffdlet${name}`, 'latin1'))),
    );
    const expiring = lifetimes.filter((found) => found && found.value.length !== 12).length;
    expect(node.counts.keyCount(0)).toBe(keys.length);
    expect(node.counts.expiring(node.coordinator.clock.now()).keys).toBe(expiring);
  });
  await fc.assert(property, { numRuns: 60 });
  // A start has the same counts as soon as its store is open.
  await node.redis(['SET d 1 EX 100', 'SET e 1']);
  const now = node.coordinator.clock.now();
  const expected = [node.counts.keyCount(0), node.counts.expiring(now)];
  await node.close();
  const [{ vfs, clock }, tally] = [node, new Tally()];
  const components = { vfs, clock, counter: tally };
  await using store = await LogStore.open('/node', { replicated: true }, components);
  const counts = new KeyCounts({ store, clock, tally });
  expect([counts.keyCount(0), counts.expiring(now)]).toEqual(expected);
  counts.close();
});

describe('commands in a slot', () => {
  it('return their replies again when the next leader has their entry', async () => {
    const call = (await node.openSession()).call();
    const lines = ['INCR n', 'GET n', 'INCR n', 'GET n'];
    node.isQuick = false;
    const first = node.send(lines, { slot: call });
    node.clock.endTurn();
    await node.loseLead(1);
    expect(first.result).toMatchObject({ effect: 'unknown' });
    node.isQuick = true;
    await node.lead();
    // The last step has changed nothing, so the port sends it again.
    expect(await node.redis(lines, { slot: call, isRetry: true })).toEqual([':1', '$1 1', ':2']);
    expect(node.text('n')).toBe('2');
  });

  it('do not run when a late copy arrives after a repetition that has changed nothing', async () => {
    const call = (await node.openSession()).call();
    await node.redis(['SET lock other']);
    expect(await node.redis(['SETNX lock me'], { slot: call, isRetry: true })).toEqual([':0']);
    await node.redis(['DEL lock']);
    await node.redis(['SETNX lock me'], { slot: call });
    expect(node.text('lock')).toBeUndefined();
  });

  it('run once with a reply that is too large for a record', async () => {
    const call = (await node.openSession()).call();
    await node.redis([`SETRANGE k ${8 * 1024 * 1024 - 1} x`]);
    expect((await node.redis(['GETDEL k'], { slot: call }))[0]).toMatch(/^\$8388608 /);
    const [again] = await node.redis(['GETDEL k'], { slot: call, isRetry: true });
    expect(again).toMatch(/^\$8388608 /);
  });
});

describe('the time of a turn', () => {
  const MIB = 1024 * 1024;

  /** Lets each read of a large value take `ms`. */
  async function slowValues(count: number, ms: number): Promise<string[]> {
    const keys = Array.from({ length: count }, (_, at) => `large${at}`);
    for (const key of keys) await node.redis([`SET ${key} ${'x'.repeat(MIB)}`]);
    const { reader } = readersOf(node.store);
    const locate = reader.locate.bind(reader);
    vi.spyOn(reader, 'locate').mockImplementation((key, maxCopied) => {
      if (toText(key)?.startsWith('large')) node.clock.spend(ms);
      return locate(key, maxCopied);
    });
    return keys;
  }

  it('ends a transaction of either port at its limit for time', async () => {
    const keys = await slowValues(8, 40);
    const many = Array.from({ length: 500 }, (_, at) => keys[at % 8]!);
    const began = node.clock.now();
    const [reply] = await node.redis([`SET k 1; EXISTS ${many.join(' ')}`]);
    expect(reply).toMatch(/^-ERR DLE_LIMIT .*stepTimeoutMs/);
    expect(node.clock.now() - began).toBeLessThan(10_250);
    const conditions = many.map((key) => ({ type: 'exists', key: toBytes(key) }) as const);
    await expect(node.txn({ if: conditions, do: [put('k', '1')] })).rejects.toThrow(
      'without yielding',
    );
    expect(node.text('k')).toBeUndefined();
  });

  it('is enough for many reads of one large value, which is read once', async () => {
    const [key] = await slowValues(1, 2);
    expect(await node.redis([`EXISTS${` ${key}`.repeat(1_000)}`])).toEqual([':1000']);
  });

  it('leaves the rest of a pipeline, and the writes of others, to later turns', async () => {
    const keys = await slowValues(8, 8);
    const lines = keys.map((key) => `STRLEN ${key}`);
    expect((await node.redis(['SET k 1', ...lines])).length).toBeLessThan(8);
    const sent = lines.map((line) => node.send([`SET k 1; ${line}`]));
    const turns: number[] = [];
    while (node.clock.hasDeferred) {
      const began = node.clock.now();
      node.clock.oneTurn();
      turns.push(node.clock.now() - began);
    }
    await node.until(() => sent.every(({ result }) => result !== undefined));
    expect(Math.max(...turns)).toBeLessThanOrEqual(40);
    expect(turns.filter((ms) => ms > 0).length).toBeGreaterThan(1);
  });
});
