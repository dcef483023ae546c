import { damaged, Reader } from './encoding.js';

/** The types, as `TYPE` names them. A head stores the position in this list. */
export const COLLECTION_TYPES = ['hash', 'list', 'set', 'zset', 'stream'] as const;
export type CollectionType = (typeof COLLECTION_TYPES)[number];

/** Added to the type in a head if pages may have patches. */
export const PATCHED = 8;

/** What a head says about its collection before the trees. */
export interface HeadSummary {
  readonly type: CollectionType;
  /** No page has a higher number. */
  readonly lastPage: number;
  readonly pageCount: number;
  /** See `Collection.bytes`. */
  readonly bytes: number;
  /** Set if a page may have a second record: see `CollectionHost.takesPatches`. */
  readonly mayHavePatches?: true;
}

export function readSummary(reader: Reader): HeadSummary {
  const code = reader.number();
  const type = COLLECTION_TYPES[code < PATCHED ? code : code - PATCHED];
  if (type === undefined) throw damaged('its type is unknown');
  const [lastPage, pageCount, bytes] = [reader.number(), reader.number(), reader.number()];
  if (code < PATCHED) return { type, lastPage, pageCount, bytes };
  return { type, lastPage, pageCount, bytes, mayHavePatches: true };
}

/** Reads a head without opening its collection. @throws DleError `DLE_INTERNAL` */
export function summaryOf(head: Uint8Array): HeadSummary {
  return readSummary(new Reader(head));
}
