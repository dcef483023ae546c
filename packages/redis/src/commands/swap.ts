import { DleError } from '@dle/common';
import { EMPTY_BYTES, latin1 } from '@dle/common/internal';
import type { Command } from '../backend.js';
import type { Keyspace } from '../keyspace.js';
import { refusal } from '../protocol/errors.js';
import { parseInteger } from '../protocol/integers.js';
import type { Receiver, Replied } from '../protocol/receiver.js';
import { putStored } from './access.js';
import { type KeyCommand, NO_KEYS, write } from './command.js';
import { databaseIn, inDatabase } from './databases.js';

/**
 * The most keys that `SWAPDB` moves. The database is a part of each stored key, so it rewrites each
 * key, and other clients wait meanwhile.
 */
const MAX_KEYS = 100_000;
const TOO_MANY = refusal(
  `DLE_LIMIT SWAPDB moves at most ${MAX_KEYS} keys: let the clients SELECT the other database`,
);

export const SWAP_COMMAND: KeyCommand = write('swapdb', 3, NO_KEYS, swap);

function swap(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const wrong = words.slice(1).findIndex((word) => Number.isNaN(parseInteger(word)));
  if (wrong >= 0) throw refusal(`invalid ${wrong === 0 ? 'first' : 'second'} DB index`);
  const databases = words.slice(1).map(databaseIn);
  if (databases[0] === databases[1]) return to.ok();
  const inBoth = <T>(work: (side: number) => T): T[] =>
    databases.map((database, side) => inDatabase(keyspace, database, () => work(side)));
  inBoth(() => keyspace.requireFlush());
  const [one, other] = inBoth(() => keyspace.count());
  if (one! + other! > MAX_KEYS) throw TOO_MANY;
  const listed = inBoth(() => keyspace.keysFrom(EMPTY_BYTES, EMPTY_BYTES, Number.MAX_SAFE_INTEGER));
  for (const key of new Map(listed.flat().map((key) => [latin1(key), key])).values()) {
    keyspace.nextCommand();
    const values = inBoth(() => keyspace.get(key));
    if (inBoth(() => keyspace.isNative(key)).includes(true)) {
      if (values.includes(undefined)) continue;
      const message = `SWAPDB would replace '${latin1(key)}', a key of a table, queue or machine of dle: delete it in the other database`;
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    inBoth((side) => values[side] && keyspace.delete(key));
    inBoth((side) => {
      const stored = values[1 - side];
      if (stored !== undefined) putStored(keyspace, key, stored, stored.expiresAt, stored);
    });
  }
  return to.ok();
}
