import { MAX_VALUE_BYTES } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import type { Batch, EntryDraft } from './batch.js';
import type { LatestState } from './latest-state.js';
import { EVENT_FLAGS_KEY, EVENTS_KEY } from './system-keys.js';

/** A keyspace event for Redis clients: its name, such as `incrby`, and the changed key. */
export interface KeyEvent {
  readonly name: string;
  readonly key: Uint8Array;
}

/** The bytes that an encoded event takes in addition to its name and its key. */
const EVENT_BYTES = 3;

/** Returns which changes of keys a Redis client has asked the cluster to report. Empty for none. */
export function eventFlagsIn(state: Pick<LatestState, 'read'>): string {
  const flags = state.read(EVENT_FLAGS_KEY);
  return flags === undefined ? '' : latin1(flags.value);
}

/**
 * Adds the keyspace events of an entry to that entry, if clients have enabled them, because the
 * events cannot be derived from puts and deletes. Call it after adding the other records. Many
 * events need several entries. On a full disk, deletes get no events, so that the disk accepts
 * them.
 *
 * @throws DleError `DLE_LIMIT`
 */
export function addEvents(batch: Batch, draft: EntryDraft, events: readonly KeyEvent[]): void {
  if ((batch.isDiskFull && draft.givesBack) || eventFlagsIn(batch.state) === '') return;
  let [first, bytes] = [0, 0];
  for (const [at, { name, key }] of events.entries()) {
    const eventBytes = EVENT_BYTES + name.length + key.length;
    if (bytes + eventBytes > MAX_VALUE_BYTES) {
      draft.put(EVENTS_KEY, encodeEvents(events.slice(first, at), bytes));
      draft.endEntry();
      [first, bytes] = [at, 0];
    }
    bytes += eventBytes;
  }
  draft.put(EVENTS_KEY, encodeEvents(events.slice(first), bytes));
}

function encodeEvents(events: readonly KeyEvent[], bytes: number): Uint8Array {
  const value = Buffer.allocUnsafe(bytes);
  let at = 0;
  for (const { name, key } of events) {
    value[at] = name.length;
    at = value.writeUInt16LE(key.length, at + 1);
    at += value.write(name, at, 'latin1');
    value.set(key, at);
    at += key.length;
  }
  return value;
}

export function readEvents(value: Uint8Array): KeyEvent[] {
  const view = new DataView(value.buffer, value.byteOffset, value.length);
  const events: KeyEvent[] = [];
  for (let at = 0; at < value.length;) {
    const nameEnd = at + 3 + view.getUint8(at);
    const end = nameEnd + view.getUint16(at + 1, true);
    const name = Buffer.from(value.subarray(at + 3, nameEnd)).toString();
    events.push({ name, key: value.subarray(nameEnd, end) });
    at = end;
  }
  return events;
}
