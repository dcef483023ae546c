import { type Client, utf8 } from '@dle/client';
import { isDleError } from '@dle/common';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it, onTestFinished } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

/**
 * Follows the flags until one of them says that this is the end. `result` has the flags, and how
 * often the two flags of one transaction had different values.
 */
async function follow(client: Client): Promise<{ result: Promise<unknown> }> {
  const flags = await client.live('flag/', utf8);
  let halves = 0;
  const end = new Promise<void>((resolve) => {
    flags.onChange(() => {
      if (flags.get('one') !== flags.get('two')) halves++;
      if (flags.has('end')) resolve();
    });
  });
  return {
    result: end.then(() => flags.seen()).then(() => ({ halves, flags: [...flags].sort() })),
  };
}

it('live maps are equal after the leader was killed, and after one client was paused', async () => {
  const cluster = await VirtualCluster.start(3);
  onTestFinished(() => cluster.close());
  const { client } = cluster;
  const processes = [world.process(), world.process(), world.process()];
  const readers = await Promise.all(processes.map((one) => follow(cluster.newClient({}, one))));

  let written = 0;
  const change = async (): Promise<void> => {
    const value = `${written++}`;
    const key = `flag/${written % 50}`;
    const last = written % 3 === 0 ? { del: key } : { put: key, value };
    const both = [
      { put: 'flag/one', value },
      { put: 'flag/two', value },
    ];
    // The answer may be lost with the leader.
    await client.txn({ do: [...both, last] }).catch((thrown: unknown) => {
      if (!isDleError(thrown)) throw thrown;
    });
  };
  const write = (count: number): Promise<unknown> =>
    Promise.all(Array.from({ length: count }, change));
  await write(50);
  processes[0]!.pause();
  await write(50);
  cluster.killNode(await cluster.leader());
  await write(200);
  processes[0]!.resume();
  await client.put('flag/end', '');

  const flags: [string, string][] = [];
  for await (const { key, value } of client.range({ prefix: 'flag/' })) {
    flags.push([`${key}`.slice('flag/'.length), `${value}`]);
  }
  expect(flags.length).toBeGreaterThan(10);
  for (const { result } of readers)
    expect(await result).toEqual({ halves: 0, flags: flags.sort() });
});
