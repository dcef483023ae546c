import { getRequest, parseGetResult } from '@dle/protocol';
import { onVirtualTime } from '@dle/virtual/testing';
import { expect, it, onTestFinished } from 'vitest';
import { thresholds } from '../../src/base/shared/thresholds.js';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

it.for(['linearizable', 'lease'] as const)(
  'a follower queues few %s reads at the leader, and serves the others up to date',
  async (level) => {
    const cluster = await VirtualCluster.start(3);
    onTestFinished(() => cluster.close());
    const [follower] = await cluster.followers();
    const rpc = await cluster.connect(follower);
    const { control, raw } = getRequest(Buffer.from('key'), level);
    for (const value of ['old', 'new']) {
      await cluster.client.put('key', value);
      const answers = await Promise.all(
        Array.from({ length: 500 }, () => rpc.request(control, raw)),
      );
      const values = answers.map((answer) =>
        String(parseGetResult(answer.control, answer.raw).value),
      );
      expect(new Set(values)).toEqual(new Set([value]));
      // Only a forwarded answer names the leader.
      const forwarded = answers.filter((answer) => answer.control.leader !== undefined);
      expect(forwarded.length).toBe(thresholds.forwardedReads);
    }
  },
);
