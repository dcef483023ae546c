// @module-tag release

import { Client } from '@dle/client';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ProcessCluster } from '../../src/testing/index.js';
import { START_TIMEOUT_MS } from './mixed-cluster.js';
import { previousRelease } from './releases.js';
import { isUnknownOutcome } from './unknown-outcome.js';

const token = 'token-of-an-administrator';

it('a node that requires tokens joins an old leader that requires none, and forwards to it', {
  timeout: 5 * START_TIMEOUT_MS,
}, async () => {
  const old = await previousRelease();
  const cluster = await ProcessCluster.create({ nodes: 1 });
  onTestFinished(() => cluster.destroy());
  cluster.server(1).start(old.server);
  await cluster.leader(START_TIMEOUT_MS);
  const { server, advertised } = await cluster.addServer();
  vi.stubEnv('DLE_ADMIN_TOKEN', token);
  onTestFinished(() => void vi.unstubAllEnvs());
  server.start();
  const leader = cluster.client([cluster.server(1).address]);
  onTestFinished(() => leader.close());
  const add = () =>
    leader.addMember(2, advertised).then(
      () => true as const,
      () => undefined,
    );
  await cluster.eventually('the new node to be added', add, START_TIMEOUT_MS);

  const client = new Client({}, { endpoints: [advertised], token });
  onTestFinished(() => client.close());
  const put = async () => (await client.put('a', '1').catch(unlessNew))?.index;
  await cluster.eventually('a write through the new node', put, START_TIMEOUT_MS);
  expect(Buffer.from((await client.get('a'))!).toString()).toBe('1');
  expect(await client.del('a')).toMatchObject({ existed: true });
});

/** A node that was just added may not know its cluster or its leader yet. */
function unlessNew(thrown: unknown): undefined {
  if (!isUnknownOutcome(thrown)) throw thrown;
}
