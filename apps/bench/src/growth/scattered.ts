import { KEY_BYTES } from '../workload.js';

export const SMALL_VALUE_BYTES = 20;
const PREFIX = 'key-';
const ZERO = '0'.charCodeAt(0);
/** Scrambles the numbers of records. It is odd, so different records get different keys. */
const MULTIPLIER = 0x9e3779b1;

/** A put whose key and value buffers are reused for one record after the other. */
export class Scattered {
  readonly type = 'put';
  readonly key: Buffer = Buffer.allocUnsafe(KEY_BYTES).fill(PREFIX);
  readonly value: Buffer = Buffer.allocUnsafe(SMALL_VALUE_BYTES).fill('v');

  /**
   * Sets key and value to those of record number `record`. The keys of successive records are far
   * apart.
   */
  set(record: number): this {
    let rest = Math.imul(record, MULTIPLIER) >>> 0;
    for (let at = KEY_BYTES - 1; at >= PREFIX.length; at--) {
      const tenth = (rest / 10) >>> 0;
      this.key[at] = ZERO + rest - 10 * tenth;
      rest = tenth;
    }
    this.value.writeUInt32LE(record);
    return this;
  }
}

/** Returns the number of the record that has this value. */
export function recordOf(value: Uint8Array): number {
  return value[0]! | (value[1]! << 8) | (value[2]! << 16) | (value[3]! << 24);
}
