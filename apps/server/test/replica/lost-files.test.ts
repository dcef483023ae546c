// @module-tag long

import { cpSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, it } from 'vitest';
import { ProcessCluster } from '../../src/testing/index.js';
import { whilePaused } from '../support/while-paused.js';

const KEYS = Array.from({ length: 50 }, (_, at) => `key ${at}`);

let cluster: ProcessCluster;
afterEach(() => cluster.destroy());

/** Changes the data directory of a running node. `copy` is an older copy of it. */
type Mistake = (data: string, copy: string) => void;

const deleteFiles =
  (names = /./): Mistake =>
  (data) => {
    for (const name of readdirSync(data)) {
      if (names.test(name)) rmSync(join(data, name), { recursive: true });
    }
  };

const MISTAKES: [string, Mistake, RegExp][] = [
  ['segments are deleted', deleteFiles(/\.segment$/), /the data is damaged/],
  // The node writes its identity again by itself.
  ['files are deleted, but for the identity', deleteFiles(/^(?!identity)/), /the data is damaged/],
  [
    'files are deleted, but for lost+found',
    (data, copy) => {
      deleteFiles()(data, copy);
      mkdirSync(join(data, 'lost+found'));
    },
    /the data is damaged/,
  ],
  [
    'files are replaced by older copies',
    (data, copy) => {
      deleteFiles()(data, copy);
      cpSync(copy, data, { recursive: true });
    },
    /replaced by an older copy/,
  ],
  [
    'directory is replaced by an older copy',
    (data, copy) => {
      renameSync(data, `${copy}-aside`);
      renameSync(copy, data);
    },
    /replaced by an older copy/,
  ],
];

/** Writes each key before and after the copy, and then makes the mistake at the leader. */
async function begin(nodes: number, mistake: Mistake) {
  cluster = await ProcessCluster.create({ nodes });
  cluster.startAll();
  const id = await cluster.leader();
  const server = cluster.server(id);
  const [data, copy] = [join(cluster.dataDir, `node-${id}`), join(cluster.dataDir, 'copy')];
  // A start ends by writing the voters to this file. Until then, files come and go.
  const identity = () => readFileSync(join(data, 'identity.copy'), 'utf8');
  await expect.poll(identity, { timeout: 20_000 }).toMatch(/"voters":\[1.*"lastSegment":1,/);
  await using client = cluster.client();
  const steps = {
    older: () => cpSync(data, copy, { recursive: true }),
    newer: () => mistake(data, copy),
  };
  for (const [value, step] of Object.entries(steps)) {
    await Promise.all(KEYS.map((key) => client.put(key, value)));
    await whilePaused(server, step);
  }
  return server;
}

it.each([...MISTAKES, ['files are deleted', deleteFiles(), /directory .* is missing/]] as const)(
  'a single node acknowledges no write and gives no old value after its %s',
  async (_name, mistake, reason) => {
    const server = await begin(1, mistake);
    await using client = cluster.client();
    // This write meets the node before it has noticed, and is given up only at the end.
    const end = new AbortController();
    const first = Promise.allSettled([
      client.put('later', '1', { timeoutMs: 50_000, signal: end.signal }),
    ]);
    await expect.poll(() => server.log(), { timeout: 20_000 }).toMatch(reason);
    await using other = cluster.client();
    const options = { timeoutMs: 1_000 };
    await Promise.all([
      expect(other.put('later', '2', options)).rejects.toThrow(),
      expect(other.get(KEYS[0]!, options)).rejects.toThrow(),
    ]);
    end.abort();
    expect(await first).toMatchObject([{ status: 'rejected' }]);
  },
  60_000,
);

// CI has one mistake for each reason. The single node above shows that the others have the same.
for (const [name, mistake, reason] of MISTAKES) {
  const isFirst = MISTAKES.find((one) => `${one[2]}` === `${reason}`)![0] === name;
  it(`the other nodes repair a leader whose ${name}`, {
    tags: isFirst ? [] : ['release'],
  }, async () => {
    const server = await begin(3, mistake);
    await using client = cluster.client();
    await Promise.all(KEYS.map((key) => client.put(`later ${key}`, '1', { exactlyOnce: true })));
    await expect.poll(() => server.log(), { timeout: 20_000 }).toMatch(reason);
    await cluster.converged();
    await cluster.stopAll('SIGKILL');
    cluster.startAll();
    await cluster.converged();
    expect((await cluster.statuses()).map(({ keys }) => keys)).toEqual([100, 100, 100]);
    for (const key of KEYS) expect(String(await client.get(key))).toBe('newer');
  });
}
