import { prefixEnd } from '@dle/common/internal';
import type { Transaction } from '@dle/protocol';
import { MAX_CALL_KEYS, QueueKeys } from '@dle/protocol/internal';
import type { RequestKeys } from '../keyspace/request-keys.js';
import { clientKeysIn, lockKey, ownedKey, sessionKey } from '../records/system-keys.js';
import { expectSessionEnd } from '../sessions/session-end.js';
import { expectSlot } from '../sessions/slots.js';

/** A `move` prefetches this many keys, because the following calls usually take the next ones. */
const MOVED_AHEAD = 16;

/** The rehearsal of a transaction: expects the keys that it names, in both of its branches. */
export function expectKeysOf(transaction: Transaction, keys: RequestKeys): void {
  const { call, conditions, whenMet, otherwise } = transaction;
  if (call !== undefined) expectSlot(keys, call);
  for (const condition of conditions) {
    if (condition.type === 'held') keys.expect(lockKey(condition.key), true);
    else if ('key' in condition) keys.expect(condition.key, true);
  }
  for (const operation of [...whenMet, ...otherwise]) {
    if (operation.type === 'deleteRange') {
      const listed = keys.list(clientKeysIn(operation.range), MAX_CALL_KEYS);
      for (const key of listed) keys.expect(key, false);
    } else if (operation.type === 'move') {
      const range = { gte: operation.from, lt: prefixEnd(operation.from) };
      for (const key of keys.list(clientKeysIn(range), MOVED_AHEAD)) keys.expect(key, true);
    } else if (operation.type === 'get') {
      // The value of a paged string is in further records, which must be prefetched too.
      keys.describe(keys.stored(operation.key));
    } else if (operation.type === 'putJob') {
      const { queue, id } = operation;
      if (id !== '') keys.expect(Buffer.from(new QueueKeys(queue).id(id)), true);
    } else if (operation.type === 'openWriteSession') {
      keys.expect(sessionKey(operation.id), false);
    } else if (operation.type === 'closeSession' && call !== undefined) {
      expectSessionEnd(keys, call.session);
    } else if (operation.type === 'release' && call !== undefined) {
      const key = lockKey(operation.key);
      for (const one of [key, ownedKey(call.session, key), operation.key]) keys.expect(one, true);
    } else if (operation.type === 'put') {
      keys.expect(operation.key, false);
      if (typeof operation.lifetime === 'object') keys.expect(operation.lifetime.as, true);
    } else if ('key' in operation) keys.expect(operation.key, true);
  }
}
