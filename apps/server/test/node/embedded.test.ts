// @module-tag long

import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { Client } from '@dle/client';
import { refusingAddress, temporaryFolder } from '@dle/common/test-support';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { createNode } from '../../src/index.js';

/** A single node with a short election timeout, so that it becomes the leader quickly. */
const ALONE = { port: 0, electionTimeoutMs: 100, heartbeatIntervalMs: 20 };

let dataDir: string;

beforeEach(() => {
  dataDir = temporaryFolder(onTestFinished);
});

describe('an embedded node', () => {
  it('serves alone, closes, and finds its data again', async () => {
    for (let round = 1; round <= 3; round++) {
      const node = await createNode({ ...ALONE, dataDir });
      const client = new Client({}, { endpoints: [node.address] });
      await client.put(`round ${round}`, 'here');
      for (let before = 1; before <= round; before++) {
        const got = await client.get(`round ${before}`);
        expect(Buffer.from(got!).toString()).toBe('here');
      }
      expect(node.status()).toMatchObject({ role: 'leader', keys: round, leader: 1 });
      await client.close();
      await node.close();
      await node.closed;
    }
  });

  it('answers 1,000 concurrent puts and gets correctly', async () => {
    const node = await createNode({ ...ALONE, dataDir });
    const client = new Client({}, { endpoints: [node.address] });
    const keys = Array.from({ length: 1_000 }, (_, i) => `key ${i}`);
    const indexes = await Promise.all(keys.map((key) => client.put(key, `value of ${key}`)));
    expect(new Set(indexes.map(({ index }) => index)).size).toBe(keys.length);
    const values = await Promise.all(keys.map((key) => client.get(key)));
    expect(values.map((value) => Buffer.from(value!).toString())).toEqual(
      keys.map((key) => `value of ${key}`),
    );
    await client.close();
    await node.close();
  });

  it('returns a dump of one moment in pages while writes continue', async () => {
    const node = await createNode({ ...ALONE, dataDir });
    const client = new Client({}, { endpoints: [node.address] });
    const count = 300;
    const large = Buffer.alloc(50_000, 7);
    await Promise.all(Array.from({ length: count }, (_, i) => client.put(`old ${i}`, large)));
    const seen = new Map<string, number>();
    for await (const { key, value } of client.dump()) {
      seen.set(Buffer.from(key).toString(), value.length);
      if (seen.size % 50 === 0) {
        await client.put(`old ${count - 1}`, 'overwritten');
        await client.put(`new ${seen.size}`, 'not in the dump');
      }
    }
    expect(seen.size).toBe(count);
    expect(new Set(seen.values())).toEqual(new Set([large.length]));
    await client.close();
    await node.close();
  });

  it('keeps its data directory when the process changes its working directory', async () => {
    const before = process.cwd();
    const [one, other] = ['one', 'other'].map((name) => join(dataDir, name));
    for (const place of [one!, other!]) mkdirSync(place);
    try {
      process.chdir(one!);
      const node = await createNode({ ...ALONE, dataDir: 'data' });
      process.chdir(other!);
      const client = new Client({}, { endpoints: [node.address] });
      await client.put('key', 'value');
      await client.close();
      await node.close();
      await node.closed;
      expect(readdirSync(other!)).toEqual([]);
      expect(readdirSync(join(one!, 'data', 'node-1'))).toContain('identity');
    } finally {
      process.chdir(before);
    }
  });

  it('can be closed while it starts', async () => {
    const silent = await refusingAddress();
    for (let round = 0; round < 10; round++) {
      const peers = round % 2 === 0 ? [] : [silent];
      const node = await createNode({ ...ALONE, dataDir, peers });
      await node.close();
      await expect(node.closed).resolves.toBeUndefined();
    }
  });

  it('refuses a directory that another node of the process uses', async () => {
    const node = await createNode({ ...ALONE, dataDir });
    await expect(createNode({ ...ALONE, dataDir })).rejects.toMatchObject({ code: 'DLE_LOCKED' });
    await node.close();
  });
});
