import type { Puts } from '@dle/protocol';
import type { EntryBatchBuilder } from '@dle/storage/internal';
import { isSystemKey } from './system-keys.js';

/** The records that the slot of a request gets in the entries of its first and its last put. */
export interface PutsSlot {
  readonly key: Uint8Array;
  /** Undefined if there is only one put. */
  readonly begun: Uint8Array | undefined;
  readonly done: Uint8Array;
}

/** The entries of plain puts: one for each. */
export interface PutEntries {
  readonly puts: Puts;
  readonly slot: PutsSlot | undefined;
}

/** Writes the entries, with the checksums that the client has sent. */
export function writePuts(builder: EntryBatchBuilder, { puts, slot }: PutEntries): void {
  for (let place = 0; place < puts.count; place++) {
    if (place > 0) builder.endEntry();
    const keyLength = puts.keyLengthAt(place);
    const valueLength = puts.lengthAt(place) - keyLength;
    builder.putChecked(
      puts.bytes,
      puts.payloadAt(place),
      keyLength,
      valueLength,
      puts.checksumAt(place),
    );
    if (place === 0 && slot?.begun !== undefined) builder.put(slot.key, slot.begun);
  }
  if (slot !== undefined) builder.put(slot.key, slot.done);
}

/** Returns the first key of the puts that has the prefix of the cluster's own keys. */
export function systemKeyAmong(puts: Puts): Uint8Array | undefined {
  for (let place = 0; place < puts.count; place++) {
    const start = puts.payloadAt(place);
    if (!isSystemKey(puts.bytes, start)) continue;
    // The rest of the prefix may have been in the value of a short key.
    const key = puts.bytes.subarray(start, start + puts.keyLengthAt(place));
    if (isSystemKey(key)) return key;
  }
  return undefined;
}
