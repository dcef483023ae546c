// @module-tag long

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDleError } from '@dle/common';
import { Redis } from 'ioredis';
import { expect, it, onTestFinished } from 'vitest';
import { Certificates, ProcessCluster } from '../../src/testing/index.js';
import { exchangeOwnValues } from './own-values.js';

const PATIENCE_MS = 60_000;
const TOKEN = 'token-of-the-administrator';

it('large values keep their clients and their roles over TLS while the leadership moves', {
  timeout: 3 * PATIENCE_MS,
}, async () => {
  const directory = mkdtempSync(join(tmpdir(), 'dle-parcels-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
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
  await using admin = cluster.client();
  await admin.access.setRole('owner', { read: ['own/'], write: ['own/'] });
  const { token } = await admin.access.createToken({ role: 'owner' });
  const connect = (): Redis => {
    const redis = new Redis({
      host: '127.0.0.1',
      port: cluster.redisPorts[2]!,
      tls,
      password: token,
    });
    onTestFinished(() => redis.disconnect());
    return redis;
  };

  await exchangeOwnValues(connect, async () => {
    for (let moves = 0; moves < 6; await sleep(200)) {
      try {
        await admin.transferLeadership(1 + (moves % 2));
        moves++;
      } catch (thrown) {
        // The target may lag behind the large values for a moment.
        if (!isDleError(thrown, 'DLE_TRANSFER_FAILED')) throw thrown;
      }
    }
  });
  await expect(connect().set('other', Buffer.alloc(4_500_000))).rejects.toThrow('NOPERM');
});
