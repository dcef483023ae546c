// @module-tag release

import { Client } from '@dle/client';
import { expect, it, onTestFinished } from 'vitest';
import { ProcessCluster } from '../../src/testing/index.js';
import { List } from '../replicate/support.js';
import { START_TIMEOUT_MS } from './mixed-cluster.js';
import { loadRelease } from './releases.js';

const PATIENCE = { timeout: START_TIMEOUT_MS };

it('copies of ad45459 and new ones share a machine and its snapshots', {
  timeout: 10 * START_TIMEOUT_MS,
}, async () => {
  const old = await loadRelease('ad45459');
  const cluster = await ProcessCluster.create({ nodes: 1 });
  onTestFinished(() => cluster.destroy());
  cluster.server(1).start(old.server);
  await cluster.converged(START_TIMEOUT_MS);
  const errors: unknown[] = [];
  const start = async (Kind: typeof Client, options = {}) => {
    const client = new Kind({ endpoints: cluster.endpoints, requestTimeoutMs: START_TIMEOUT_MS });
    onTestFinished(() => client.close());
    const machine = new List();
    const onError = (error: unknown) => errors.push(error);
    const copy = await client.replicate('list', machine, { onError, ...options });
    return { client, machine, copy };
  };
  const all = [await start(Client), await start(old.Client)];
  const items: string[] = [];
  const head = async () => `${await all[0]!.client.get('machine/list/head')}`;
  // An early snapshot, and then regular ones of each release, which the other one restores.
  for (const [Kind, options] of [
    [Client, {}],
    [old.Client, { snapshotAfterBytes: 1 }],
    [Client, { snapshotAfterBytes: 1 }],
  ] as const) {
    const [{ copy }, before] = [await start(Kind, options), await head()];
    const submit = async (): Promise<string> => {
      await copy.submit(items[items.push(`item ${items.length}`) - 1]!);
      return head();
    };
    await expect.poll(submit, PATIENCE).not.toBe(before);
    await copy.close();
    all.push(await start(Kind === Client ? old.Client : Client));
    expect(all.at(-1)!.machine.restores).toBe(1);
  }
  for (const { copy, machine } of all) {
    await copy.sync();
    expect(machine.items).toEqual(items);
  }
  expect(errors).toEqual([]);
});
