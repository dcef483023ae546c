import { SeededRandom, systemClock } from '@dle/common';
import { EMPTY_BYTES } from '@dle/common/internal';
import type { LogStore } from '@dle/storage';
import { expect, it } from 'vitest';
import { BackupExports } from '../../src/state/replica/backup-exports.js';

const MEMBERSHIP = { cluster: 'c', level: 2, wantsTokens: false };

it('interrupted backups are replaced by a new one after a minute', async () => {
  let now = 0;
  let closed = 0;
  const base = {
    read: async () => ({ records: EMPTY_BYTES, next: Uint8Array.of(1) }),
    close: () => closed++,
  };
  const exports = new BackupExports({
    store: { exportSnapshot: () => base } as unknown as LogStore,
    counts: { dropped: 0, endedStrings: 0, mayHavePagedStrings: false },
    clock: { ...systemClock, now: () => now, setTimer: () => () => {} },
    random: new SeededRandom(1),
  });
  const read = (cursor?: string) =>
    exports.read({ op: 'backup', cursor, after: undefined, maxBytes: 1 }, MEMBERSHIP, {
      closedReason: undefined,
    });
  const first = await read();
  const second = await read();
  await read();
  await read();
  await expect(read()).rejects.toMatchObject({ code: 'DLE_OVERLOADED' });
  now = 59_000;
  await read(first.cursor);
  now = 61_000;
  await read();
  expect(closed).toBe(1);
  await expect(read(second.cursor)).rejects.toMatchObject({ code: 'DLE_CURSOR_LOST' });
  await read(first.cursor);
});
