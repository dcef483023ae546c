import { temporaryFolder } from '@dle/common/test-support';
import { LogStore } from '@dle/storage';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { Draws } from '../../src/storage/draws.js';
import { Growth } from '../../src/storage/growth.js';
import { keyText } from '../../src/workload.js';

let directory: string;
let store: LogStore;

beforeEach(async () => {
  directory = temporaryFolder(onTestFinished);
  store = await LogStore.open(directory);
});

afterEach(async () => {
  await store.close();
});

const NO_LIMIT = { maxMs: Number.POSITIVE_INFINITY, rate: Number.POSITIVE_INFINITY };

describe('Growth', () => {
  it('puts each key once with its value, although it reuses the memory of keys', async () => {
    const draws = new Draws(1);
    let turns = 0;
    const grown = await new Growth(store, draws).run({
      keys: 2_050,
      ...NO_LIMIT,
      onTurn: () => turns++,
    });
    expect(grown.keys).toBe(2_050);
    expect(store.stats().keys).toBe(2_050);
    expect(turns).toBeGreaterThan(0);
    for (let at = 0; at < 2_050; at++) {
      expect(Buffer.compare(store.getSync(keyText(at))!, draws.value(at))).toBe(0);
    }
  });

  it('does not exceed the requested rate', async () => {
    const limits = { keys: 500, maxMs: Number.POSITIVE_INFINITY, rate: 5_000, onTurn: () => {} };
    const { elapsedMs } = await new Growth(store, new Draws(1)).run(limits);
    expect(elapsedMs).toBeGreaterThan(75);
  });

  it('ends after the time limit', async () => {
    const limits = { keys: 1e9, maxMs: 30, rate: Number.POSITIVE_INFINITY, onTurn: () => {} };
    const { keys } = await new Growth(store, new Draws(1)).run(limits);
    expect(keys).toBe(store.stats().keys);
    expect(keys).toBeGreaterThan(0);
  });
});
