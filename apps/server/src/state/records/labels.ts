/* Tells the label of a Redis collection or a long string from a plain value with the same text. */
import { MAX_VALUE_BYTES } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import { MAX_OWNED_KEY_BYTES, notAValue } from '@dle/protocol/internal';
import type { LogStore } from '@dle/storage';
import { collectionIn, keyIndexOf, stringIn } from './lifetime-records.js';
import { locate } from './located.js';
import { lifetimeKey } from './system-keys.js';

/** Every label begins with this text, and is shorter than `MAX_LABEL_BYTES`. */
export const LABEL_START = '(Redis ';
const MAX_LABEL_BYTES = 32;
const PARENTHESIS = 0x28;

/** Whether a value looks like a label. Only then need its lifetime record be read. */
function mayBeLabel(value: Uint8Array): boolean {
  const isShort = value[0] === PARENTHESIS && value.length < MAX_LABEL_BYTES;
  return isShort && latin1(value).startsWith(LABEL_START);
}

/** Whether native clients get a label for the key that this lifetime record belongs to. */
export function isRecordOfLabel(record: Uint8Array): boolean {
  return (stringIn(record)?.head.length ?? 0) > MAX_VALUE_BYTES || !!collectionIn(record);
}

/** @throws DleError `DLE_WRONG_TYPE` if `value`, which `key` has in `store`, is a label */
export function refuseLabel(
  store: LogStore,
  key: Uint8Array,
  value: Uint8Array | undefined,
  ttlMs?: number,
): void {
  if (value === undefined || !mayBeLabel(value) || key.length > MAX_OWNED_KEY_BYTES) return;
  const record = store.getEntry(lifetimeKey(key));
  if (record === undefined || !isRecordOfLabel(record.value)) return;
  if (keyIndexOf(record) !== locate(store, key)?.index) return;
  const details = { revision: record.index, ...(ttlMs !== undefined && { ttlMs }) };
  throw notAValue(key, latin1(value), details);
}
