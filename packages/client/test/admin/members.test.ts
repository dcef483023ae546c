import { DleError } from '@dle/common';
import { changeResult, transferResult } from '@dle/protocol';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { describe, expect, it } from 'vitest';
import { createClient, failureOf, startCluster, startNode } from '../support/cluster.js';
import { silence } from '../support/test-node.js';

onVirtualTime();

describe('membership changes', () => {
  const refused = (reason: string, retryable: boolean) =>
    new DleError('DLE_CHANGE_REFUSED', `no: ${reason}`, { retryable, details: { reason } });

  it('are retried at the leader while the learner catches up', async () => {
    const [leader, follower] = await startCluster(2);
    const client = createClient([leader!, follower!]);
    let attempts = 0;
    leader!.behaviour = () => {
      if (++attempts < 4) throw refused('notCaughtUp', true);
      return changeResult({ index: 9 });
    };
    expect(await client.promoteMember(4)).toEqual({ index: 9 });
    expect(leader!.asked).toEqual(Array(4).fill('promoteMember'));
    expect(follower!.asked).toEqual([]);
  });

  it('report why the leader refused them', async () => {
    const node = await startNode();
    const client = createClient([node], {}, { requestTimeoutMs: 20_000 });
    node.behaviour = () => {
      throw refused('wouldLoseQuorum', false);
    };
    const atOnce = await failureOf(client.removeMember(2));
    expect(atOnce).toMatchObject({ code: 'DLE_CHANGE_REFUSED', effect: 'none' });
    expect(node.asked).toEqual(['removeMember']);
    // After ten attempts, too little time is left for another one.
    node.behaviour = async () => {
      await world.sleep(1_995);
      throw refused('notCaughtUp', true);
    };
    const late = await failureOf(client.promoteMember(4));
    expect(node.asked).toHaveLength(11);
    expect(late).toMatchObject({
      code: 'DLE_CHANGE_REFUSED',
      details: { reason: 'notCaughtUp' },
    });
  });

  it('of unknown outcome are sent once', async () => {
    const node = await startNode();
    const client = createClient([node]);
    node.behaviour = silence;
    const options = { timeoutMs: 2_000 };
    const failures = await Promise.all([
      failureOf(client.addMember(4, '127.0.0.1:9004', options)),
      failureOf(client.promoteMember(4, options)),
      failureOf(client.removeMember(4, options)),
      failureOf(client.transferLeadership(undefined, options)),
    ]);
    for (const failure of failures) {
      expect(failure).toMatchObject({ code: 'DLE_OUTCOME_UNKNOWN', effect: 'unknown' });
    }
    expect(node.asked).toEqual(['addMember', 'promoteMember', 'removeMember', 'transfer']);
  });

  it('add the new member before they replace the old one', async () => {
    const node = await startNode();
    node.behaviour = () => changeResult({ index: 3 });
    expect(await createClient([node]).replaceMember(2, 4, '127.0.0.1:9004')).toEqual({ index: 3 });
    expect(node.requests).toMatchObject([
      { op: 'addMember', id: 4, address: '127.0.0.1:9004' },
      { op: 'replaceMember', id: 2, by: 4 },
    ]);
    const same = createClient([node]).replaceMember(2, 2, '127.0.0.1:9002');
    expect(await failureOf(same)).toMatchObject({ code: 'DLE_INVALID_ARGUMENT' });
    expect(node.requests).toHaveLength(2);
  });

  it('follow a transfer of leadership', async () => {
    const [first, second] = await startCluster(2);
    const client = createClient([first!, second!]);
    await client.put('a', '1');
    first!.once(() => transferResult({ node: 2, leader: second!.address }));
    first!.leader = second!.address;
    second!.leader = undefined;
    expect(await client.transferLeadership(2)).toEqual({ node: 2 });
    await client.put('a', '2');
    expect(second!.asked).toEqual(['put a']);
  });
});
