import { turns } from '@dle/common/test-support';
import { expect, it } from 'vitest';
import { keyOf } from '../support/compacting.js';
import { Machine } from '../support/logs.js';
import { openStore } from '../support/stores.js';

const KEYS = 600;

async function openFilled(machine: Machine) {
  const store = await openStore(machine, { compaction: { bytesPerSecond: 0 } });
  await Promise.all(Array.from({ length: KEYS }, (_, n) => store.put(keyOf(n), 'value')));
  await turns(300);
  return store;
}

it('ranges find all keys in each turn of a compaction, and do not cache its outputs', async () => {
  await using store = await openFilled(new Machine());
  const cached = new Set<number>();
  let isDone = false;
  const compacted = store.compact().finally(() => {
    isDone = true;
  });
  for (; !isDone; await turns(1)) {
    await using keys = store.keys();
    expect(keys.nextvSync(2 * KEYS)).toHaveLength(KEYS);
    const { sortedRuns, compaction, sortedKeyBytes } = store.stats();
    if (sortedRuns > 0 && compaction.bytesWritten === 0) cached.add(sortedKeyBytes);
  }
  await compacted;
  expect(cached.size).toBe(1);
});
