import type { Puts } from '@dle/protocol';
import { type EntryBatchBuilder, recordBytes } from '@dle/storage/internal';
import type { PreparedEntries } from './batch.js';
import type { LatestState } from './latest-state.js';

/** One entry for each put of a client, with the checksum that the client has sent. */
export class PutEntries implements PreparedEntries {
  readonly bytes: number;
  readonly sizes: readonly number[];
  readonly #puts: Puts;

  constructor(puts: Puts) {
    const sizes: number[] = [];
    let bytes = 0;
    for (let place = 0; place < puts.count; place++) {
      const size = recordBytes(puts.keyLengthAt(place), puts.valueLengthAt(place));
      sizes.push(size);
      bytes += size;
    }
    this.bytes = bytes;
    this.sizes = sizes;
    this.#puts = puts;
  }

  write(builder: EntryBatchBuilder): void {
    const puts = this.#puts;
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

  addTo(state: LatestState, firstIndex: number): void {
    let index = firstIndex;
    for (const { key, value } of this.#puts) state.addPending(key, value, index++);
  }
}
