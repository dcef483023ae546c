import { addressOf } from '@dle/virtual';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { endpointOf, VirtualCluster } from '../support/virtual-cluster.js';

const IDS = [1, 2, 3];

onVirtualTime();

it('a member that is down is logged once, even if other nodes use another name for its address', async () => {
  const cluster = new VirtualCluster(3);
  for (const id of IDS) world.names.set(`node${id}`, [addressOf(id)]);
  const start = (id: number) => {
    const peers = IDS.filter((other) => other !== id).map((other) => `node${other}:9001`);
    return cluster.startNode(id, { peers });
  };
  await Promise.all(IDS.map(start));
  await cluster.client.put('key', 'value');
  const lines = (): string[] => cluster.logOf(1).map(({ message }) => message);
  const told = (what: string): string[] => lines().filter((line) => line.includes(what));
  expect(told('refused')).toEqual([]);
  expect(told('cannot be reached')).toEqual([]);
  await cluster.stopNode(3);
  const missing = `${endpointOf(3)} cannot be reached`;
  const before = lines().length;
  await world.sleep(10_000);
  const since = lines().slice(before);
  expect(since.filter((line) => !line.includes(' in term '))).toEqual([
    expect.stringContaining(missing),
  ]);
  await start(3);
  await world.until('the end of the fault', () => told('over after').length > 0);
  expect(told(missing)).toHaveLength(2);
  await cluster.close();
});
