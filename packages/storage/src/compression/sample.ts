import { concatBytes } from '@dle/common';
import { RecordView } from '../log/record.js';
import { allocate } from '../shared/bytes.js';
import { MAX_DICTIONARY_BYTES } from './lz4-format.js';

/** A dictionary is this part of the values that it is taken from. */
const SAMPLED_PART = 1 / 32;
/** The records for a dictionary of the largest size. */
export const SAMPLED_BYTES: number = MAX_DICTIONARY_BYTES / SAMPLED_PART;
/** A longer value gives only its beginning, unless there are few values. */
const PIECE_BYTES = 1024;

/** A dictionary is tried on this part of the records, and on no more than this many bytes. */
const TRIED_PART = 1 / 4;
const MAX_TRIED_BYTES = 48 * 1024;
/** LZ4 reaches back this far, so most of a longer value gains nothing from a dictionary. */
const REACH_BYTES = 64 * 1024;

export interface Sample {
  readonly dictionary: Uint8Array;
  /** Records that show how well a dictionary serves. They have little or no part in this one. */
  readonly trial: Uint8Array;
  /** The number of bytes for which a byte of `trial` stands. */
  readonly weight: number;
}

/**
 * Takes values that are spread evenly over these records of the log. Returns undefined if they are
 * too few for a dictionary of `leastBytes`.
 */
export function sampleOf(records: Uint8Array, leastBytes: number): Sample | undefined {
  const record = new RecordView(records);
  const total = valueBytesIn(record);
  const size = Math.min(Math.floor(total * SAMPLED_PART), MAX_DICTIONARY_BYTES);
  if (total <= 2 * leastBytes) return undefined;
  const dictionary = allocate(Math.max(size, leastBytes));
  const triedPart = Math.min(TRIED_PART, MAX_TRIED_BYTES / records.length);
  const tried: Uint8Array[] = [];
  let [seen, used, others, triedBytes] = [0, 0, 0, 0];
  for (let at = 0; at < records.length; at = record.end) {
    record.moveTo(at);
    const { valueLength, end } = record;
    seen += valueLength;
    const owed = Math.floor((seen * dictionary.length) / total) - used;
    if (owed > 0) {
      const length = Math.min(Math.max(owed, PIECE_BYTES), valueLength, dictionary.length - used);
      dictionary.set(record.value.subarray(0, length), used);
      used += length;
      // Such a value would shrink only because it is in the dictionary.
      if (length * 4 > valueLength) continue;
    }
    if (valueLength > REACH_BYTES) continue;
    others += end - at;
    if (triedBytes > others * triedPart) continue;
    tried.push(records.subarray(at, end));
    triedBytes += end - at;
  }
  if (triedBytes === 0) return undefined;
  return { dictionary, trial: concatBytes(tried), weight: others / triedBytes };
}

function valueBytesIn(record: RecordView): number {
  let bytes = 0;
  for (let at = 0; at < record.bytes.length; at = record.end) {
    record.moveTo(at);
    bytes += record.valueLength;
  }
  return bytes;
}
