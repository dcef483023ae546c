import { DleError } from '@dle/common';
import {
  inTurns,
  PackedReader,
  prefixEnd,
  type Sliced,
  type TurnComponents,
} from '@dle/common/internal';
import type { RangeRequest } from '@dle/protocol';
import { type KeyListing, MAX_REPLY_BYTES } from '@dle/redis/internal';
import { thresholds } from '../../base/shared/thresholds.js';
import type { Caller } from '../../state/access/access.js';
import { keyInDatabase } from '../../state/records/system-keys.js';
import type { Replica } from '../../state/replica/replica.js';
import type { PagedReads } from '../api/paged-reads.js';

/** Pattern matching can yield after this many steps, which take about a millisecond. */
const STEPS_AT_ONCE = 256 * 1024;
/** Maximum size of the replies that are being collected at this node, in bytes. */
const MAX_BYTES = MAX_REPLY_BYTES;
/**
 * A holder that never closes, because the range ends with the command and not with a connection.
 */
const HOLDER = { closedReason: undefined };

export interface RedisListingsComponents extends TurnComponents {
  readonly pagedReads: PagedReads;
  readonly replica: () => Replica;
}

/** Answers `KEYS` as a range is answered: from one state, over as many turns as it takes. */
export class RedisListings {
  readonly #components: RedisListingsComponents;
  readonly #running = new Set<KeyListing>();

  constructor(components: RedisListingsComponents) {
    this.#components = components;
  }

  /** Rejects as a range does, and with `DLE_LIMIT` if the reply is too large. */
  async run(listing: KeyListing, caller: Caller, database: number): Promise<Uint8Array> {
    const { pagedReads, replica } = this.#components;
    let page = await pagedReads.open(requestFor(listing.prefix), HOLDER, caller, database);
    const { ranges } = replica();
    this.#running.add(listing);
    try {
      for (;;) {
        for (const entries of page.read.entries)
          await inTurns(this.#components, this.#add(listing, entries));
        if (page.cursor === undefined) return listing.reply();
        page = await ranges.next(page.cursor, thresholds.listingPageBytes, HOLDER);
      }
    } finally {
      this.#running.delete(listing);
      if (page.cursor !== undefined) ranges.release(page.cursor);
    }
  }

  *#add(listing: KeyListing, entries: Uint8Array): Sliced {
    let steps = 0;
    for (const reader = new PackedReader(entries); reader.next();) {
      steps += listing.add(keyInDatabase(entries.subarray(reader.keyStart, reader.valueStart)));
      if (steps < STEPS_AT_ONCE) continue;
      steps = 0;
      yield;
    }
    let bytes = 0;
    for (const one of this.#running) bytes += one.bytes;
    if (bytes <= MAX_BYTES) return;
    const message = 'too many large replies of KEYS are in progress; try again, or use SCAN';
    throw new DleError('DLE_OVERLOADED', message, { retryable: true });
  }
}

function requestFor(prefix: Uint8Array): RangeRequest {
  return {
    op: 'range',
    range: { gte: prefix, lt: prefixEnd(prefix) },
    level: 'lease',
    keysOnly: true,
    reverse: false,
    limit: undefined,
    cursor: undefined,
    maxBytes: thresholds.listingPageBytes,
  };
}
