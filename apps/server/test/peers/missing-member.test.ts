// @module-tag long

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '@dle/client';
import { type Logger, silentLogger } from '@dle/common';
import { expect, it, onTestFinished } from 'vitest';
import { createNode, type DleNode } from '../../src/index.js';
import { freePorts } from '../../src/testing/index.js';
import { eventually } from '../support/memory-cluster.js';

it('a member that is down is logged once, even if other nodes use another name for its address', async () => {
  const root = mkdtempSync(join(tmpdir(), 'dle-missing-'));
  const ports = await freePorts(3);
  const nodes: DleNode[] = [];
  const client = new Client({}, { endpoints: ports.map((port) => `127.0.0.1:${port}`) });
  onTestFinished(async () => {
    await client.close();
    await Promise.all(nodes.map((node) => node.close()));
    rmSync(root, { recursive: true });
  });
  const lines: string[] = [];
  const note = (_: object, message: string): void => void lines.push(message);
  const logger: Logger = { ...silentLogger, info: note, warn: note, error: note };
  const start = async (id: number): Promise<void> => {
    const port = ports[id - 1]!;
    const peers = ports.filter((other) => other !== port).map((other) => `localhost:${other}`);
    const options = { id, host: '127.0.0.1', port, peers, dataDir: root };
    nodes[id - 1] = await createNode(options, id === 1 ? { logger } : {});
  };
  await Promise.all([1, 2, 3].map(start));
  await client.put('key', 'value');
  const told = (what: string): string[] => lines.filter((line) => line.includes(what));
  expect(told('refused')).toEqual([]);
  expect(told('cannot be reached')).toEqual([]);
  await nodes[2]!.close();
  const missing = `127.0.0.1:${ports[2]} cannot be reached`;
  const before = lines.length;
  await eventually('a word of it', () => (told(missing).length > 0 ? true : undefined));
  const elected = lines.slice(before).filter((line) => / in term /.test(line));
  expect(lines.length - before - elected.length).toBe(1);
  await start(3);
  await eventually('its end', () => (told('over after').length > 0 ? true : undefined));
  expect(told(missing)).toHaveLength(2);
});
