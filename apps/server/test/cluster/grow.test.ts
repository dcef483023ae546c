// @module-tag long

import { expect, it, onTestFinished } from 'vitest';
import { ProcessCluster } from '../../src/testing/index.js';
import { dle, withoutNotices } from '../support/dle-command.js';

/** Only a cluster that hangs needs this long, even on a busy machine. */
const TIMEOUT_MS = 50_000;

it('dle member add --promote grows one voter to three, beside a writer', async () => {
  const cluster = await ProcessCluster.create({ nodes: 1 });
  onTestFinished(() => cluster.destroy());
  const first = cluster.server(1);
  first.start();
  await cluster.leader(TIMEOUT_MS);
  await using client = cluster.client();
  const increment = () => client.increment('count', 1, { timeoutMs: TIMEOUT_MS });
  const kinds = async () => (await client.status()).members.map(({ kind }) => kind);
  /** Runs the command again if an election has left its outcome unknown. */
  const add = async (...words: string[]): Promise<[number | null, string]> => {
    const result = await dle(['member', 'add', ...words, '--endpoints', first.address]);
    if (result.stderr.includes('DLE_OUTCOME_UNKNOWN')) return add(...words);
    return [result.exitCode, `${result.stdout}${withoutNotices(result.stderr)}`];
  };
  const startNode = async () => {
    const { server } = await cluster.addServer();
    server.start();
    await cluster.eventually('a new node', () => cluster.status(server.options.id), TIMEOUT_MS);
    return server;
  };

  // A learner that is down gets no vote, or the first node would lose its quorum.
  const second = await startNode();
  expect(await add('2', second.address)).toEqual([
    0,
    expect.stringMatching(/^node 2 is a learner/),
  ]);
  await second.stop('SIGKILL');
  await cluster.eventually('a learner that is down', async () =>
    (await client.status()).members.find(({ reachable }) => reachable === false),
  );
  const refused = await add('2', second.address, '--promote', '--timeout', '3s');
  expect(refused).toEqual([1, expect.stringMatching(/node 2/)]);
  expect(await kinds()).toEqual(['voter', 'learner']);

  second.start();
  const third = await startNode();
  let [count, isGrown] = [0, false];
  const writer = async () => {
    while (!isGrown) expect((await increment()).value).toBe(++count);
  };
  const operator = async () => {
    // The last command has nothing left to do.
    for (const { address, options } of [second, third, third]) {
      const said = expect.stringMatching(`^node ${options.id} is a voter, as of index \\d+\n$`);
      expect(await add(`${options.id}`, address, '--promote')).toEqual([0, said]);
    }
  };
  await Promise.all([writer(), operator().finally(() => (isGrown = true))]);
  expect(await kinds()).toEqual(['voter', 'voter', 'voter']);

  await first.stop('SIGKILL');
  await using survivors = cluster.client();
  expect(`${await survivors.get('count', { timeoutMs: TIMEOUT_MS })}`).toBe(`${count}`);
});
