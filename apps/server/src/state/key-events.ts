import { concatBytes, DleError, MAX_VALUE_BYTES, toBytes } from '@dle/common';
import type { Batch, EntryDraft } from './batch.js';
import type { LatestState } from './latest-state.js';
import { EVENT_FLAGS_KEY, EVENTS_KEY } from './system-keys.js';

/** What a Redis client hears of a change, such as `incrby` and the key. */
export interface KeyEvent {
  readonly name: string;
  readonly key: Uint8Array;
}

/** Whether a Redis client has asked the cluster to report changes of keys. */
function wantsEvents(state: Pick<LatestState, 'read'>): boolean {
  const flags = state.read(EVENT_FLAGS_KEY);
  return flags !== undefined && flags.value.length > 0;
}

/**
 * Stores the events of an entry in the entry, if clients want them: puts and deletes alone do not
 * tell them. Call it after the other records. A full disk takes deletes only without events.
 *
 * @throws DleError `DLE_LIMIT`
 */
export function addEvents(batch: Batch, draft: EntryDraft, events: readonly KeyEvent[]): void {
  if ((batch.isDiskFull && draft.givesBack) || !wantsEvents(batch.state)) return;
  const parts = events.flatMap(({ name, key }) => {
    const lengths = new Uint8Array(3);
    new DataView(lengths.buffer).setUint16(1, key.length, true);
    lengths[0] = name.length;
    return [lengths, toBytes(name), key];
  });
  const value = concatBytes(parts);
  if (value.length > MAX_VALUE_BYTES) {
    const message = `the key-space events of one call can have at most ${MAX_VALUE_BYTES} bytes`;
    throw new DleError('DLE_LIMIT', message);
  }
  draft.put(EVENTS_KEY, value);
}

export function readEvents(value: Uint8Array): KeyEvent[] {
  const view = new DataView(value.buffer, value.byteOffset, value.length);
  const events: KeyEvent[] = [];
  for (let at = 0; at < value.length; ) {
    const nameEnd = at + 3 + view.getUint8(at);
    const end = nameEnd + view.getUint16(at + 1, true);
    const name = Buffer.from(value.subarray(at + 3, nameEnd)).toString();
    events.push({ name, key: value.subarray(nameEnd, end) });
    at = end;
  }
  return events;
}
