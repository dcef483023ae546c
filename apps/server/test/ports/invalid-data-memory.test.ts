// @module-tag long

import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { ProcessCluster } from '../../src/testing/index.js';

it('a node does not use more memory after hundreds of connections with invalid data', async () => {
  const cluster = await ProcessCluster.create({ nodes: 1 });
  onTestFinished(() => cluster.destroy());
  cluster.startAll();
  await cluster.leader(60_000);
  const { pid, options } = cluster.server(1);
  /** Resolves when the node has closed the connection. */
  const send = (): Promise<unknown> =>
    new Promise((resolve) => {
      const socket = connect(options.port, '127.0.0.1');
      socket.on('error', () => socket.destroy());
      socket.on('close', resolve);
      socket.resume().write(randomBytes(60_000));
    });
  const residentBytesAfter = async (rounds: number): Promise<number> => {
    for (let round = 0; round < rounds; round++)
      await Promise.all(Array.from({ length: 20 }, send));
    const status = readFileSync(`/proc/${pid}/status`, 'utf8');
    return Number(/VmRSS:\s+(\d+) kB/.exec(status)?.[1]) * 1024;
  };
  const before = await residentBytesAfter(5);
  expect((await residentBytesAfter(15)) - before).toBeLessThan(64 * 1024 ** 2);
  await using client = cluster.client();
  await client.put('alive', 'yes');
  expect(`${await client.get('alive')}`).toBe('yes');
}, 120_000);
