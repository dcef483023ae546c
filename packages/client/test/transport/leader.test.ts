import { DleError } from '@dle/common';
import { describe, expect, it } from 'vitest';
import {
  connectTo,
  createClient,
  deadAddress,
  put,
  startCluster,
  startNode,
} from '../support/cluster.js';

const notLeader = (leader?: string) =>
  new DleError('DLE_NOT_LEADER', 'not the leader', {
    retryable: true,
    ...(leader === undefined ? {} : { details: { leader } }),
  });

describe('following the leader', () => {
  it('sends requests directly to the leader after a follower has forwarded one', async () => {
    const [leader, second, third] = await startCluster();
    const client = createClient([third!, second!, leader!]);
    await connectTo(client, [third!, second!, leader!]);
    await put(client, 'a');
    for (const key of ['b', 'c', 'd']) await put(client, key);
    expect(third!.asked).toEqual(['put a']);
    expect(leader!.asked).toEqual(['put b', 'put c', 'put d']);
    expect(second!.asked).toEqual([]);
  });

  it('sends its first call to the node whose status says that it leads', async () => {
    const [leader, follower] = await startCluster(2);
    follower!.statusOverrides = { role: 'follower', leader: leader!.node };
    const client = createClient([follower!, leader!]);
    for (const { address } of [follower!, leader!]) await client.status(address);
    await put(client, 'a');
    expect([follower!.asked, leader!.asked]).toEqual([[], ['put a']]);
  });

  it('stays with its leader if a replaced one or one of another cluster says that it leads', async () => {
    const [leader, replaced] = await startCluster(2);
    const foreign = await startNode({ cluster: 'c2' });
    const client = createClient([leader!, replaced!]);
    await client.status(foreign.address);
    await put(client, 'a');
    await client.status(replaced!.address);
    await put(client, 'b');
    expect(leader!.asked).toEqual(['put a', 'put b']);
    expect([foreign.asked, replaced!.asked]).toEqual([[], []]);
  });

  it('connects to a leader that is not an endpoint', async () => {
    const [leader, follower] = await startCluster(2);
    const client = createClient([follower!]);
    await put(client, 'a');
    // The follower forwards requests until the connection to the leader is open.
    while (leader!.asked.length === 0) await client.get('a');
    expect(leader!.asked).toEqual(['get a']);
  });

  it('follows the hint of a node that refuses because it does not lead', async () => {
    const [leader, follower] = await startCluster(2);
    follower!.behaviour = () => {
      throw notLeader(leader!.address);
    };
    const client = createClient([follower!]);
    await put(client, 'a');
    await put(client, 'b');
    expect(follower!.asked).not.toContain('put b');
    expect(leader!.asked).toEqual(['put a', 'put b']);
  });

  it('asks the other endpoints if a node that does not lead gives no hint', async () => {
    const [leader, follower] = await startCluster(2);
    follower!.behaviour = () => {
      throw notLeader();
    };
    const client = createClient([follower!, leader!]);
    await connectTo(client, [follower!, leader!]);
    await put(client, 'a');
    await put(client, 'b');
    expect(leader!.asked).toEqual(['put a', 'put b']);
  });

  it('follows a change of leader', async () => {
    const [first, second] = await startCluster(2);
    const client = createClient([first!, second!]);
    await connectTo(client, [first!, second!]);
    await put(client, 'a');
    first!.leader = second!.address;
    second!.leader = undefined;
    await put(client, 'b');
    await put(client, 'c');
    expect(first!.asked).toEqual(['put a', 'put b']);
    expect(second!.asked).toEqual(['put c']);
  });

  it.each([
    ['no program listens', () => deadAddress()],
    ['is not an address', async () => 'nonsense'],
  ])('ignores a hint to an address that %s', async (_, address) => {
    const node = await startNode();
    node.leader = await address();
    const client = createClient([node]);
    for (const key of ['a', 'b', 'c']) await put(client, key);
    expect(node.asked).toEqual(['put a', 'put b', 'put c']);
  });

  it('sends lease reads to the leader', async () => {
    const [leader, follower] = await startCluster(2);
    const client = createClient([follower!]);
    while (leader!.asked.length === 0) await client.get('a', { level: 'lease' });
    const before = follower!.asked.length;
    await client.get('a', { level: 'lease' });
    expect(follower!.asked).toHaveLength(before);
    expect(leader!.asked).toEqual(['get a', 'get a']);
  });

  it.each(['stale', 'follower'] as const)(
    'sends a %s read to an endpoint and not to the leader',
    async (level) => {
      const [leader, follower] = await startCluster(2);
      const client = createClient([follower!]);
      await put(client, 'a');
      while (leader!.asked.length === 0) await client.get('a');
      const before = follower!.asked.length;
      await client.get('a', { level });
      await put(client, 'b');
      expect(follower!.asked).toHaveLength(before + 1);
      expect(leader!.asked.at(-1)).toBe('put b');
    },
  );
});
