// @module-tag long

import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from '@dle/client';
import { testSeeds } from '@dle/common/test-support';
import { Dice } from '@dle/common/testing';
import { Redis } from 'ioredis';
import { describe, expect, it, onTestFinished } from 'vitest';
import { LONG_WAIT_MS, onSmallNodes, type SmallNodes } from './small-nodes.js';

/* Small requests whose replies or entries are large. All replies together would kill a node. */

const CLIENTS = 40;
const VALUE = randomBytes(7_000_000);
const ITEM_BYTES = 100_000;
const PATIENT = { timeoutMs: LONG_WAIT_MS };

/** Resolves with `VALUE`. */
type Call<Connection> = (connection: Connection) => Promise<unknown>;

const OF_REDIS: Record<string, Call<Redis>> = {
  'a GET from the disk': (redis) => redis.getBuffer('value'),
  'a GET behind a write': async (redis) =>
    (await Promise.all([redis.incr('n'), redis.getBuffer('value')]))[1],
  'an MGET with a key that expires': async (redis) => {
    await redis.set('brief', '1', 'PX', 1);
    return (await redis.mgetBuffer('brief', 'value'))[1];
  },
  'an LRANGE in slices': async (redis) => Buffer.concat(await redis.lrangeBuffer('list', 0, -1)),
  'an LRANGE of one large element': async (redis) => (await redis.lrangeBuffer('one', 0, -1))[0],
  'a DUMP': async (redis) => {
    const dump = await redis.dumpBuffer('value');
    // The type and the length come before the value, and the version and a checksum after it.
    return dump.subarray(6, -10);
  },
  'a COPY': async (redis) => {
    await redis.copy('value', 'copy', 'REPLACE');
    return redis.getBuffer('copy');
  },
  'a script that writes': (redis) =>
    redis.callBuffer('EVAL', "redis.call('INCR', 'n') return redis.call('GET', 'value')", 0),
};

const OF_CLIENT: Record<string, Call<Client>> = {
  'a get from the disk': (client) => client.get('value', PATIENT),
  'a transaction': async (client) => {
    for (;;) {
      const { results } = await client.txn({ do: [{ get: 'value' }, { increment: 'n' }] }, PATIENT);
      // The results are missing if the node had no memory for the first answer.
      if (results.length > 0) return (results[0] as { value: unknown }).value;
    }
  },
  'a range of several pages': async (client) => {
    const values = await Array.fromAsync(
      client.range({ prefix: 'page/' }, PATIENT),
      ({ value }) => value,
    );
    expect(values.length).toBe(2);
    return values[1];
  },
};

/** The tags of the tests that do not depend on the rotation. */
const FIXED: Record<string, string> = {
  'by a GET behind a write, at a follower': 'long',
};

function redisAt({ cluster }: SmallNodes, id: number): Redis {
  const options = { maxRetriesPerRequest: 0, lazyConnect: true };
  const redis = new Redis(cluster.redisPorts[id - 1]!, '127.0.0.1', options).on('error', () => {});
  onTestFinished(() => redis.disconnect());
  return redis;
}

async function fill(nodes: SmallNodes): Promise<void> {
  const redis = redisAt(nodes, await nodes.idOf('leader'));
  for (const key of ['value', 'page/1', 'page/2']) await redis.set(key, VALUE);
  await redis.rpush('one', VALUE);
  for (let at = 0; at < VALUE.length; at += ITEM_BYTES) {
    await redis.rpush('list', VALUE.subarray(at, at + ITEM_BYTES));
  }
}

/** A node may refuse a call, or close its connection. Each client has to get its turn in the end. */
async function untilServed(nodes: SmallNodes, call: () => Promise<unknown>): Promise<unknown> {
  for (const end = performance.now() + LONG_WAIT_MS; ; await sleep(250)) {
    try {
      return await call();
    } catch (thrown) {
      nodes.expectAllRunning();
      const isRefusal = /LOADING|OUTCOME_UNKNOWN|max retries/.test(`${thrown}`);
      if (!isRefusal || performance.now() > end) throw thrown;
    }
  }
}

/** Makes the calls at the same time, with cold data, and writes small values meanwhile. */
async function crowd(
  nodes: SmallNodes,
  id: number,
  calls: (() => Promise<unknown>)[],
): Promise<void> {
  const drop = ['dd', 'if={}', 'iflag=nocache', 'count=0', 'status=none', ';'];
  // Compaction may delete a file meanwhile.
  spawnSync('find', [nodes.cluster.dataDir, '-type', 'f', '-exec', ...drop]);
  let isOver = false;
  const write = async (): Promise<void> => {
    const writer = redisAt(nodes, id);
    while (!isOver) await Promise.all([writer.set('small', 'value'), sleep(50)]);
  };
  const read = calls.map(async (call) => VALUE.equals((await untilServed(nodes, call)) as Buffer));
  const all = Promise.all(read).finally(() => {
    isOver = true;
  });
  const [areEqual] = await Promise.all([all, write()]);
  expect(areEqual).toEqual(calls.map(() => true));
}

describe(`nodes in 256 MiB serve ${CLIENTS} clients that each get 7 MB`, () => {
  const run = onSmallNodes({ mib: 256, hasTls: false, fill });
  const dice = new Dice(testSeeds(1)[0]!, 1);
  for (const name of Object.keys({ ...OF_REDIS, ...OF_CLIENT })) {
    // A release run has each kind of call at one of the two roles.
    const drawn = dice.pick(['leader', 'follower']);
    for (const role of ['leader', 'follower'] as const) {
      const title = `by ${name}, at a ${role}`;
      it(title, { tags: FIXED[title] ?? (role === drawn ? 'release' : 'soak') }, (test) =>
        run(test, async (nodes) => {
          const id = await nodes.idOf(role);
          const connect = async (): Promise<() => Promise<unknown>> => {
            if (name in OF_REDIS) {
              const redis = redisAt(nodes, id);
              await redis.connect();
              return () => OF_REDIS[name]!(redis);
            }
            const client = nodes.cluster.client([nodes.cluster.server(id).address]);
            onTestFinished(() => client.close());
            await client.status();
            return () => OF_CLIENT[name]!(client);
          };
          await crowd(nodes, id, await Promise.all(Array.from({ length: CLIENTS }, connect)));
        }),
      );
    }
  }
});
