// @module-tag long

import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDleError } from '@dle/common';
import { temporaryFolder } from '@dle/common/test-support';
import { Redis } from 'ioredis';
import { expect, it, onTestFinished } from 'vitest';
import { Certificates, ProcessCluster } from '../../src/testing/index.js';
import { exchangeOwnValues } from './own-values.js';

const PATIENCE_MS = 60_000;
const TOKEN = 'token-of-the-administrator';
const OPTIONS = { timeout: 3 * PATIENCE_MS };

/** Starts a cluster that requires TLS and tokens. Its clients have the keys `own/`. */
async function start() {
  const directory = temporaryFolder(onTestFinished);
  const files = new Certificates(directory);
  files.authority();
  files.make('node');
  files.write('admin.token', TOKEN);
  const tls = { ca: readFileSync(files.path('ca.crt'), 'utf8') };
  const paths = {
    'tls-cert': 'node.crt',
    'tls-key': 'node.key',
    'tls-ca': 'ca.crt',
    'admin-token-file': 'admin.token',
  };
  const flags = Object.entries(paths).flatMap(([flag, file]) => [`--${flag}`, files.path(file)]);
  const cluster = await ProcessCluster.create({
    redis: true,
    flags: ['--tls', 'required', ...flags],
    credentials: { tls, token: TOKEN },
  });
  onTestFinished(() => cluster.destroy());
  cluster.startAll();
  await cluster.converged(PATIENCE_MS);
  const admin = cluster.client();
  onTestFinished(() => admin.close());
  await admin.access.setRole('owner', { read: ['own/'], write: ['own/'] });
  const { token } = await admin.access.createToken({ role: 'owner' });
  const connect = (id: number = 3): Redis => {
    const redis = new Redis({
      host: '127.0.0.1',
      port: cluster.redisPorts[id - 1]!,
      tls,
      password: token,
    });
    onTestFinished(() => redis.disconnect());
    return redis;
  };
  const moveLeadership = async (): Promise<void> => {
    for (let moves = 0; moves < 4; await sleep(200)) {
      try {
        await admin.transferLeadership(1 + (moves % 2));
        moves++;
      } catch (thrown) {
        // The target may lag behind the large values for a moment.
        if (!isDleError(thrown, 'DLE_TRANSFER_FAILED')) throw thrown;
      }
    }
  };
  return { connect, moveLeadership };
}

it(
  'large values keep their clients and their roles over TLS while the leadership moves',
  OPTIONS,
  async () => {
    const { connect, moveLeadership } = await start();
    await exchangeOwnValues(() => connect(), moveLeadership);
    await expect(connect().set('other', Buffer.alloc(4_500_000))).rejects.toThrow('NOPERM');
  },
);

it(
  'pipelines keep their order, and reads are fresh, over TLS while it moves',
  OPTIONS,
  async () => {
    const { connect, moveLeadership } = await start();
    let isMoving = true;
    const work = async (id: number): Promise<void> => {
      const [redis, reader, key] = [connect(id), connect((id % 3) + 1), `own/${id}`];
      for (let count = 0; isMoving;) {
        const [replies, expected]: [Promise<unknown>[], unknown[]] = [[], []];
        for (let left = 20; left > 0; left--) {
          const refused = redis.get('other').catch(({ message }: Error) => message.split(' ')[0]);
          replies.push(refused, redis.incr(key), redis.get(key), redis.publish('own/news', key));
          expected.push('NOPERM', ++count, `${count}`, 0);
          await sleep(1);
        }
        expect(await Promise.all(replies)).toEqual(expected);
        expect(await reader.get(key)).toBe(`${count}`);
      }
    };
    const moved = moveLeadership().finally(() => {
      isMoving = false;
    });
    await Promise.all([moved, work(1), work(2), work(3)]);
  },
);
