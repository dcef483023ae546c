import { latin1 } from '@dle/common/internal';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { Step } from '../src/backend.js';
import { mayPop, Removals } from '../src/commands/removals.js';
import { withDefaults } from '../src/minimal-keyspace.js';
import { decode, Store, stepOf } from './command-store.js';

const SHOW = ['LRANGE jobs:l 0 -1', 'SORT jobs:s ALPHA', 'ZRANGE jobs:z 0 -1 WITHSCORES'];

function filled(): Store {
  const store = new Store(128);
  store.fill('RPUSH jobs:l', 30, (at) => [`l${at}`]);
  store.fill('SADD jobs:s', 30, (at) => [`s${at}`]);
  store.fill('ZADD jobs:z', 30, (at) => [at === 29 ? 'inf' : `${at / 4}`, `z${at}`]);
  for (const line of ['RPUSH other a', 'SET jobs:text a', 'HSET jobs:h a b']) store.run(line);
  return store;
}

function script(source: string): Step {
  return stepOf('EVAL', [`local call = redis.call ${source}`, '0']);
}

/** Runs a step, and returns its reply and what undoes it. */
function record({ keyspace }: Store, step: Step, protocol: 2 | 3 = 2) {
  const view = withDefaults(keyspace);
  const keys = {
    get database() {
      return view.database;
    },
    peek: (key: Uint8Array) => view.get(key),
  };
  const removals = new Removals(keys, { redeliver: [Buffer.from('jobs:')], atMostOnce: undefined });
  // Only the keyspace of a node has this member, and each step gets a new view.
  const shared = Object.assign(Object.getPrototypeOf(view), { removals });
  const reply = keyspace.run(step, protocol);
  delete shared.removals;
  return { reply, undo: removals.undo(reply) };
}

const rank = fc.integer({ min: -32, max: 32 });
const count = fc.integer({ min: 1, max: 12 });
/** Commands that return all that they remove, in two parts if need be. */
const taking = fc.oneof(
  fc
    .tuple(
      fc.constantFrom(
        ...['LPOP jobs:l', 'RPOP jobs:l', 'SPOP jobs:s', 'ZPOPMIN jobs:z', 'ZPOPMAX jobs:z'],
        ...['LMPOP 1 jobs:l RIGHT COUNT', 'ZMPOP 1 jobs:z MIN COUNT'],
      ),
      count,
    )
    .map((words) => [words.join(' ')]),
  fc.tuple(rank, rank).map(([from, to]) => ['LRANGE jobs:l 0 -1', `LTRIM jobs:l ${from} ${to}`]),
  fc
    .tuple(rank, rank)
    .map(([from, to]) => [`ZRANGE jobs:z ${from} ${to}`, `ZREMRANGEBYRANK jobs:z ${from} ${to}`]),
  count.map((to) => [`ZRANGEBYSCORE jobs:z -inf ${to}`, `ZREMRANGEBYSCORE jobs:z -inf ${to}`]),
  count.map((at) => ['SMEMBERS jobs:s', `SREM jobs:s s${at} none`]),
  count.map((at) => ['ZRANGE jobs:z 0 -1', `ZREM jobs:z z${at} z29`]),
  fc.constantFrom(
    ['LRANGE jobs:l 0 -1', 'DEL jobs:l'],
    ['SMEMBERS jobs:s', 'UNLINK jobs:s jobs:none'],
    ['ZRANGE jobs:z 0 -1', 'DEL jobs:z'],
  ),
);

it('undoing a script or transaction that takes elements restores its keys', async () => {
  const parts = fc.array(taking, { minLength: 1, maxLength: 5 });
  await fc.assert(
    fc.property(parts, fc.boolean(), fc.constantFrom(2, 3), (lines, isScript, protocol) => {
      const store = filled();
      const before = SHOW.map((line) => store.run(line));
      const calls = lines.flat().map((line) => `call('${line.replaceAll(' ', "','")}')`);
      const step = isScript
        ? script(`return {${calls.join()}}`)
        : stepOf(['PING', ...lines.flat()].join('|'));
      expect(mayPop(step)).toBe(true);
      const { undo } = record(store, step, protocol);
      if (undo !== undefined) store.keyspace.run(undo.step, 2);
      expect(SHOW.map((line) => store.run(line))).toEqual(before);
    }),
  );
});

it("Sidekiq's poller gets a receipt only when a job is due", () => {
  const store = filled();
  const poll = (until: number): Step =>
    script(`local due = call('zrangebyscore', 'jobs:z', '-inf', ${until}, 'limit', 0, 1)[1]
      if due then call('zrem', 'jobs:z', due) return due end`);
  expect(record(store, poll(-1)).undo).toBeUndefined();
  const { reply, undo } = record(store, poll(5));
  expect([decode(reply), undo!.elements]).toEqual(['z0', 1]);
  expect(undo!.step.commands[0]!.map(latin1).join(' ')).toBe('zadd jobs:z nx 0 z0');
});

it('a key that the step has emptied comes back with its expiry', () => {
  const store = filled();
  store.run('EXPIRE jobs:l 100');
  const { undo } = record(store, stepOf('LRANGE jobs:l 0 -1|DEL jobs:l'));
  store.keyspace.run(undo!.step, 2);
  expect([store.run('LLEN jobs:l'), store.run('TTL jobs:l')]).toEqual(['30', '100']);
});

it.each([
  ['moves the job', "local job = call('lpop', 'jobs:l') call('rpush', 'jobs:run', job) return job"],
  ['counts', "call('incr', 'jobs:count') return call('lpop', 'jobs:l')"],
  ['sets an expiry', "local job = call('lpop', 'jobs:l') call('expire', 'jobs:l', 9) return job"],
  ['drops old members', "call('zremrangebyscore', 'jobs:z', 0, 3) return call('zcard', 'jobs:z')"],
  ['returns only one of two', "call('lpop', 'jobs:l') return call('lpop', 'jobs:l')"],
  ['changes the element', "return call('lpop', 'jobs:l') .. '!'"],
  ['also pops from another prefix', "return {call('lpop', 'jobs:l'), call('lpop', 'other')}"],
  [
    'releases a lock',
    "local owner = call('get', 'jobs:text') call('del', 'jobs:text') return owner",
  ],
  ['deletes a hash', "local all = call('hgetall', 'jobs:h') call('del', 'jobs:h') return all"],
  ['only reads', "return call('lrange', 'jobs:l', 0, -1)"],
])('a script that %s is no pop', (_name, source) => {
  const { reply, undo } = record(filled(), script(source));
  expect([latin1(reply)[0] === '-', undo]).toEqual([false, undefined]);
});
