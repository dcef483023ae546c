import { toBytes } from '@dle/common';
import { expect, it } from 'vitest';
import { RECENT_DELETES, RecentDeletes } from '../../src/state/records/recent-deletes.js';

it.each([1_000, 2 * RECENT_DELETES + 1_000])(
  'overlooks none of %d deletes, and is certain about recent ones',
  (last) => {
    const deletes = new RecentDeletes();
    const deletedAt = new Map<number, number>();
    for (let index = 1; index <= last; index++) {
      const id = index % 3 === 0 ? index % 700 : index;
      deletes.add(toBytes(`key ${id}`), index);
      if (id % 50 === 0) deletedAt.set(id, index);
    }
    const forgotten = last - RECENT_DELETES;
    const wrong = [...deletedAt].filter(([id, at]) =>
      [0, at - 1, at, last].some(
        (since) =>
          deletes.mayInclude(toBytes(`key ${id}`), since) !== since < Math.max(at, forgotten),
      ),
    );
    expect(wrong).toEqual([]);
    expect(deletes.mayInclude(toBytes('another key'), Math.max(forgotten, 0))).toBe(false);
    expect(deletes.mayInclude(toBytes('another key'), forgotten - 1)).toBe(true);
  },
);
