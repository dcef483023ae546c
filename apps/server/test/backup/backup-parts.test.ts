import { toBytes } from '@dle/common';
import { EMPTY_BYTES } from '@dle/common/internal';
import { LogStore } from '@dle/storage';
import { EntryBatchBuilder } from '@dle/storage/internal';
import { onVirtualTime } from '@dle/virtual/testing';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { BackupParts, MAX_SKIP } from '../../src/state/replica/backup-parts.js';
import { virtualDisk } from '../support/virtual-cluster.js';

const KEYS = Array.from({ length: 40 }, (_, at) => toBytes(`key ${10 + at}`));
const RECORD_BYTES = 48;

onVirtualTime();

it('requests that skip parts get the right ones in any order, and when repeated', async () => {
  await using store = await LogStore.open('/data', { replicated: true }, virtualDisk(1));
  const builder = new EntryBatchBuilder(1, 1);
  for (const key of KEYS) builder.put(key, toBytes('value'));
  builder.endEntry();
  store.log.append(builder.finish());
  await store.flush();
  store.log.setCommit(1);
  store.apply(1);
  const parts = new BackupParts(store.exportSnapshot(EMPTY_BYTES));
  const check = async ([from, size, skip]: [number, number, number]): Promise<void> => {
    const [after, maxBytes] = [KEYS[from - 1], size * RECORD_BYTES];
    const { count, next } = await parts.read({ op: 'backup', cursor: 'c', after, maxBytes, skip });
    const rest = KEYS.slice(from + skip * size);
    expect(count).toBe(Math.min(size, rest.length));
    expect(next?.join()).toBe(rest.length > size ? rest[size - 1]!.join() : undefined);
  };
  const request = fc.tuple(fc.nat(KEYS.length), fc.constantFrom(1, 3), fc.nat(MAX_SKIP));
  await fc.assert(
    fc.property(fc.array(request), async (requests) => {
      await Promise.all(requests.map(check));
    }),
    { numRuns: 20 },
  );
});
