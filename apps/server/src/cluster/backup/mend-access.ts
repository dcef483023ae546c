import { crc32 } from '@dle/common';
import type { LogStore } from '@dle/storage';
import { ROLES, roleNameIn, TOKENS, tokenHashIn } from '../../state/records/system-keys.js';
import type { LostEntries, LostRecords } from './lost-records.js';
import type { Mending } from './mending.js';

/** The start of a token's hash by which commands name it. */
const TOKEN_ID_BYTES = 6;

/**
 * Deletes the tokens and roles that a lost record may have revoked or narrowed. `changes` are the
 * indexes of the entries that are known to have changed roles or tokens.
 */
export async function mendAccess(
  store: LogStore,
  lost: LostRecords,
  changes: readonly number[],
  mending: Mending,
): Promise<void> {
  const changed = lost.unnamed.filter(({ first, last }) =>
    changes.some((index) => first <= index && index <= last),
  );
  const [tokens, roles] = [await store.entries(TOKENS).all(), await store.entries(ROLES).all()];
  // The checksum of a delete is that of its key, so one of the two names the key.
  const names = ({ record }: LostEntries, key: Uint8Array): boolean =>
    record !== undefined &&
    (Buffer.compare(record.key, key) === 0 || record.payloadChecksum === crc32(key));
  const unexplained = changed.filter(
    (loss) => ![...tokens, ...roles].some(({ key }) => names(loss, key)),
  );
  const mayReplace = ({ record, last }: LostEntries, key: Uint8Array, index: number): boolean =>
    last > index && (record?.key.length ?? key.length) === key.length;
  for (const { key, index } of tokens) {
    // A put changes only the time of the last use.
    const isRevoked = (loss: LostEntries) =>
      mayReplace(loss, key, index) &&
      (loss.record?.valueLength ?? 0) === 0 &&
      (names(loss, key) || unexplained.includes(loss));
    if (!lost.unnamed.some(isRevoked)) continue;
    const id = tokenHashIn(key).subarray(0, TOKEN_ID_BYTES).toHex();
    mending.delete(key);
    mending.note(`The token ${id} is revoked, because a lost record may have revoked it.`);
  }
  for (const { key, index } of roles) {
    const isChanged =
      lost.includesNewer(key, index) ||
      lost.unnamed.some((loss) => loss.last > index && names(loss, key)) ||
      unexplained.some((loss) => mayReplace(loss, key, index));
    if (!isChanged) continue;
    mending.delete(key);
    mending.note(`The role ${roleNameIn(key)} has lost its last change: set it again.`);
  }
  if (tokens.length > 0 && lost.unnamed.some(({ record }) => record === undefined)) {
    mending.note('If the lost entries have revoked a token or changed a role, do that again.');
  }
}
