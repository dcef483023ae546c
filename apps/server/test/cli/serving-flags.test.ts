// @module-tag long

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryFolder } from '@dle/common/test-support';
import { Redis } from 'ioredis';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ProcessCluster } from '../../src/testing/index.js';
import { PATIENCE_MS } from '../support/eventually.js';

/** Runs scripts at a node that takes its Node for `version`. Returns what the process has done. */
async function serveAs(version: string): Promise<{ events: string; clients: unknown }> {
  const folder = temporaryFolder(onTestFinished);
  const [spy, events] = [join(folder, 'spy.cjs'), join(folder, 'events')];
  const source = `
    Object.defineProperty(process.versions, 'node', { value: '${version}' });
    const report = (owner, name, word, call = owner[name]) => {
      owner[name] = function (...given) {
        require('node:fs').appendFileSync(${JSON.stringify(events)}, word);
        return call.apply(this, given);
      };
    };
    report(require('node:v8'), 'setFlagsFromString', 'flags ');
    report(require('node:net').Server.prototype, 'listen', 'listen ');`;
  writeFileSync(spy, source);
  vi.stubEnv('NODE_OPTIONS', `--require ${JSON.stringify(spy)}`);
  vi.stubEnv('DLE_V8_FLAGS', '1');
  onTestFinished(() => void vi.unstubAllEnvs());
  const cluster = await ProcessCluster.create({ nodes: 1, redis: true });
  onTestFinished(() => cluster.destroy());
  cluster.startAll();
  await cluster.leader(PATIENCE_MS);
  const redis = new Redis(cluster.redisPorts[0]!, '127.0.0.1');
  onTestFinished(() => redis.disconnect());
  const count = () => redis.eval("return redis.call('incr', KEYS[1])", 1, 'count');
  expect((await Promise.all(Array.from({ length: 1_000 }, count))).at(-1)).toBe(1_000);
  return { clients: await redis.client('LIST'), events: readFileSync(events, 'utf8') };
}

it('a node sets flags of V8 only before it listens', async () => {
  const { events, clients } = await serveAs(process.versions.node);
  expect(events).toMatch(/^(flags )+(listen )+$/);
  expect(clients).toMatch(/ fd=\d+ /);
});

it('on a Node that is newer than those tested, it serves without flags and private fields', async () => {
  const { events, clients } = await serveAs('99.0.0');
  expect(events).toMatch(/^(listen )+$/);
  expect(clients).toContain(' fd=-1 ');
});
