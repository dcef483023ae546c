import { equalBytes } from '@dle/common';
import { RecordKind, RecordView } from '@dle/storage/internal';
import { stringIn } from '../state/lifetime-records.js';
import { STRING_LABEL } from '../state/string-records.js';
import { isSystemKey, KINDS, keyInLifetime, kindOf } from '../state/system-keys.js';
import type { StringChange } from './string-history.js';

/* How a change of a paged string appears in the log: as its head, behind a label if it has no base. */

/** Returns the change if the record is the head of a paged string that clients of dle can see. */
export function stringChangeIn(record: RecordView): StringChange | undefined {
  const { kind, bytes, keyStart } = record;
  const isLifetime = isSystemKey(bytes, keyStart) && kindOf(bytes, keyStart) === KINDS.lifetime;
  const stored = isLifetime && kind === RecordKind.put ? stringIn(record.value) : undefined;
  if (stored === undefined) return undefined;
  const key = keyInLifetime(record.key);
  return isSystemKey(key) ? undefined : { key, revision: record.index, stored };
}

/** Whether the record is the label of a paged string. A client can put the same text. */
export function isStringLabel(record: RecordView): boolean {
  const { bytes, end, index } = record;
  if (record.valueLength !== STRING_LABEL.length || end >= bytes.length) return false;
  if (!equalBytes(record.value, STRING_LABEL)) return false;
  const next = new RecordView(bytes);
  next.moveTo(end);
  const change = next.index === index ? stringChangeIn(next) : undefined;
  return change !== undefined && record.hasKey(change.key);
}
