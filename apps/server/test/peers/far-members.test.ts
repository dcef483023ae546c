// @module-tag long

import { silentLogger, systemClock } from '@dle/common';
import { FaultProxy } from '@dle/net/testing';
import { expect, it, onTestFinished } from 'vitest';
import { createNode } from '../../src/index.js';
import { freePorts } from '../../src/testing/index.js';
import { diskOf } from '../support/disk.js';
import { eventually } from '../support/memory-cluster.js';

it('members that are too far apart say so in the log and in their status', async () => {
  const ports = await freePorts(2);
  const proxies = ports.map(
    (port) => new FaultProxy({ clock: systemClock }, { target: `127.0.0.1:${port}` }),
  );
  const peers = await Promise.all(proxies.map((proxy) => proxy.listen()));
  const warnings: string[] = [];
  const logger = { ...silentLogger, warn: (_: object, text: string) => void warnings.push(text) };
  const nodes = await Promise.all(
    ports.map((port, at) => {
      const options = { id: at + 1, port, advertise: peers[at]!, peers, dataDir: '/data' };
      return createNode({ ...options, electionTimeoutMs: 200 }, { ...diskOf(at + 1), logger });
    }),
  );
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => node.close()));
    await Promise.all(proxies.map((proxy) => proxy.close()));
  });
  await eventually('a leader', () => nodes[0]!.status().leader);
  for (const proxy of proxies) proxy.toTarget({ delayMs: 500 });
  const cause = /a round trip to node \d takes \d+ ms, and electionTimeoutMs is 200/;
  await eventually('the cause', () => nodes[0]!.status().instability?.match(cause) ?? undefined);
  expect(warnings).toContainEqual(expect.stringMatching(cause));
}, 60_000);
