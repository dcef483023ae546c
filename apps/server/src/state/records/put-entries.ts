import type { Puts } from '@dle/protocol';
import type { EntryBatchBuilder } from '@dle/storage/internal';
import { isSystemKey } from './system-keys.js';

/** Writes one entry for each put of a client, with the checksum that the client has sent. */
export function writePuts(builder: EntryBatchBuilder, puts: Puts): void {
  for (let place = 0; place < puts.count; place++) {
    if (place > 0) builder.endEntry();
    builder.putChecked(
      puts.bytes,
      puts.payloadAt(place),
      puts.keyLengthAt(place),
      puts.valueLengthAt(place),
      puts.checksumAt(place),
    );
  }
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
