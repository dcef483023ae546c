// @module-tag long

import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { startNode } from '../support/cluster.js';
import { runDle } from '../support/run-dle.js';

/** Accepts connections and stays silent, as the system does for a paused process. */
async function startPaused(): Promise<string> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

describe('a node that is paused', () => {
  it.each([['status'], ['member', 'list'], ['upgrade']])(
    'does not delay %j until the time limit, if another one answers',
    async (...command) => {
      const node = await startNode();
      const address = await startPaused();
      node.statusOverrides = {
        members: [
          { id: 1, instance: 'i1', address: node.address },
          { id: 2, instance: 'i2', address, reachable: false },
        ],
      };
      const { code, stdout } = await runDle(node.address, [...command, '--timeout', '10m']);
      expect(code).toBe(0);
      expect(stdout.toString()).toMatch(new RegExp(`^2 +${address} .*(unreachable|no)`, 'm'));
    },
  );
});

it('dle status shows the process of a node', async () => {
  const node = await startNode();
  node.statusOverrides = { pid: 4321 };
  const { stdout } = await runDle(node.address, ['status']);
  expect(stdout.toString()).toMatch(/leader {2}pid\n1 .* 4321\n/);
});

it('dle status shows the rate of a snapshot and the time left, if the node reports them', async () => {
  const node = await startNode();
  const begun = { peer: 2, index: 7, doneBytes: 41, totalBytes: 100 };
  const sending = [begun, { ...begun, peer: 3, bytesPerSecond: 67_108_864, remainingMs: 8_200 }];
  node.statusOverrides = { snapshots: { sent: 0, received: 0, sending } };
  const { stdout } = await runDle(node.address, ['status']);
  expect(stdout.toString()).toContain('node 2 a snapshot of index 7: 41 %\n');
  expect(stdout.toString()).toContain('node 3 a snapshot of index 7: 41 %, 67.1 MB/s, 9 s left\n');
});
