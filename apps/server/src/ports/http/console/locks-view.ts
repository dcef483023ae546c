import { timeOfDay } from '@dle/common/internal';
import type { LocksView, LockView } from '@dle/console/internal';
import type { KeyReader } from './key-reader.js';
import { hexIn, type Query, toHex } from './query.js';

const MAX_LOCKS = 150;

/** Returns the first locks whose names begin with `prefix`, as far as the role may read them. */
export async function listLocks(reader: KeyReader, query: Query): Promise<LocksView> {
  const wanted = hexIn(query, 'prefix');
  const locks: LockView[] = [];
  for (const prefix of reader.grantedBelow(wanted) ?? [wanted]) {
    for await (const { key, since, ...lock } of reader.client.locks({ prefix })) {
      if (locks.length === MAX_LOCKS) return { locks, hasMore: true };
      const heldMs = since === undefined ? undefined : Math.max(0, timeOfDay() - since);
      locks.push({ ...lock, key: toHex(key), heldMs });
    }
  }
  return { locks, hasMore: false };
}
