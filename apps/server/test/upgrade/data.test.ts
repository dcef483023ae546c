// @module-tag long

import { join } from 'node:path';
import { LogStore } from '@dle/storage';
import { expect, it, onTestFinished } from 'vitest';
import { ProcessCluster } from '../../src/testing/index.js';
import { START_TIMEOUT_MS } from './mixed-cluster.js';
import { FIRST_RELEASE, loadRelease, RELEASES, type ReleaseName, tagFor } from './releases.js';
import { untilKnown } from './unknown-outcome.js';

type Entries = AsyncIterable<{ key: Uint8Array; value: Uint8Array }>;

const OPTIONS = { timeout: 5 * START_TIMEOUT_MS };
const WRITE = { timeoutMs: START_TIMEOUT_MS };

it('the store opens the data of the first release without loss', {
  ...OPTIONS,
  tags: 'release',
}, async () => {
  const { cluster, expected } = await writtenBy(FIRST_RELEASE);
  for (const { options } of cluster.servers) {
    const directory = join(options.dataDir, `node-${options.id}`);
    await using store = await LogStore.open(directory, { replicated: true });
    expect(await textOf(store.entries())).toEqual(expected);
  }
});

for (const name of RELEASES) {
  it(`each node serves the data that release ${name} has left`, {
    ...OPTIONS,
    tags: tagFor(name),
  }, async () => {
    const { cluster, expected } = await writtenBy(name);
    cluster.startAll();
    await cluster.leader(START_TIMEOUT_MS);
    await cluster.converged(START_TIMEOUT_MS);
    await using client = cluster.client();
    for (const endpoint of cluster.endpoints) {
      expect(await textOf(client.dump({ endpoint, level: 'stale' }))).toEqual(expected);
    }
  });
}

/** Writes, replaces and deletes keys with a release. Kills one node and stops the others. */
async function writtenBy(name: ReleaseName) {
  const old = await loadRelease(name);
  const cluster = await ProcessCluster.create();
  onTestFinished(() => cluster.destroy());
  for (const server of cluster.servers) server.start(old.server);
  await cluster.leader(START_TIMEOUT_MS);

  const client = new old.Client({}, { endpoints: cluster.endpoints });
  onTestFinished(() => client.close());
  const expected = new Map<string, string>();
  const put = (key: string, value: string) => {
    expected.set(key, value);
    return untilKnown(() => client.put(key, value, WRITE));
  };
  const del = (key: string) => {
    expected.delete(key);
    return untilKnown(() => client.del(key, WRITE));
  };
  const keys = Array.from({ length: 2_500 }, (_, number) => `city/${number}`);
  await Promise.all(keys.map((key, number) => put(key, `${number}-${'ü'.repeat(number % 40)}`)));
  await Promise.all(keys.slice(0, 500).map((key) => put(key, `replaced ${key}`)));
  await Promise.all(keys.slice(400, 600).map(del));
  await put('large', 'x'.repeat(300_000));
  // A node records what it knows to be committed with its next entry. These change nothing. A
  // follower that is behind would write them together with the entries above.
  for (const key of keys.slice(-2)) {
    await cluster.converged(START_TIMEOUT_MS);
    await put(key, expected.get(key)!);
  }

  await cluster.converged(START_TIMEOUT_MS);
  await cluster.server(3).stop('SIGKILL');
  await cluster.stopAll();
  return { cluster, expected };
}

async function textOf(entries: Entries): Promise<Map<string, string>> {
  const found = new Map<string, string>();
  for await (const { key, value } of entries) {
    found.set(Buffer.from(key).toString(), Buffer.from(value).toString());
  }
  return found;
}
