import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { LogStore } from '@dle/storage';
import { expect, it, onTestFinished } from 'vitest';
import { hasFirstRelease, unpackSample } from './releases.js';

it.runIf(hasFirstRelease)('the data of the first release can be opened without loss', async () => {
  const root = mkdtempSync(join(tmpdir(), 'dle-first-data-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const listing = gunzipSync(readFileSync(unpackSample(root))).toString();
  const lines = listing.trim().split('\n');
  const expected = new Map(
    lines.map((line) => JSON.parse(line)).map((pair) => [pair.key, pair.value]),
  );
  const nodes = readdirSync(join(root, 'data'));
  expect(nodes).toHaveLength(3);
  for (const node of nodes) {
    await using store = await LogStore.open(join(root, 'data', node), { replicated: true });
    const found = new Map<string, string>();
    for await (const { key, value } of store.entries()) {
      found.set(Buffer.from(key).toString(), Buffer.from(value).toString());
    }
    expect(found).toEqual(expected);
  }
});
