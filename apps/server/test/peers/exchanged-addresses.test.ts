// @module-tag long

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '@dle/client';
import { expect, it, onTestFinished } from 'vitest';
import { createNode, type DleNode } from '../../src/index.js';
import { freePorts } from '../../src/testing/index.js';

it('members that have exchanged their addresses find each other, each time', async () => {
  const root = mkdtempSync(join(tmpdir(), 'dle-exchanged-'));
  const ports = await freePorts(4);
  const endpoints = ports.map((port) => `127.0.0.1:${port}`);
  const client = new Client({}, { endpoints });
  const nodes: DleNode[] = [];
  onTestFinished(async () => {
    await client.close();
    await Promise.all(nodes.map((node) => node.close()));
    rmSync(root, { recursive: true });
  });
  /** Starts nodes again: node `id` at the place `places[id - 1]`. */
  const moveTo = async (places: readonly (number | undefined)[]): Promise<void> => {
    const moved = places.flatMap((place, at) => (place === undefined ? [] : [at]));
    await Promise.all(moved.map((at) => nodes[at]?.close()));
    const start = async (at: number): Promise<void> => {
      const port = ports[places[at]! - 1]!;
      nodes[at] = await createNode({ id: at + 1, port, peers: endpoints, dataDir: root });
    };
    await Promise.all(moved.map(start));
  };
  /** Reads from a leader. */
  const read = async (): Promise<void> => {
    const value = await client.get('key', { timeoutMs: 20_000 });
    expect(Buffer.from(value!).toString()).toBe('value');
  };
  await moveTo([1, 2, 3, 4]);
  await client.put('key', 'value', { timeoutMs: 20_000 });
  // Pairs, so that every address belongs to another member.
  await moveTo([2, 1, 4, 3]);
  await read();
  // Nodes 3 and 4 keep running, and know where nodes 1 and 2 were.
  await moveTo([1, 2]);
  await read();
  await moveTo([undefined, 4, 2]);
  await read();
});
