/** The polynomial of Jones, with its bits reversed. */
const POLYNOMIAL = 0x95ac_9329_ac4b_c9b5n;

const HIGH = new Int32Array(256);
const LOW = new Int32Array(256);
for (let byte = 0; byte < 256; byte++) {
  let rest = BigInt(byte);
  for (let bit = 0; bit < 8; bit++) rest = (rest >> 1n) ^ ((rest & 1n) * POLYNOMIAL);
  HIGH[byte] = Number(rest >> 32n);
  LOW[byte] = Number(rest & 0xffff_ffffn);
}

/** The CRC-64 at the end of a payload or a file. */
export class Checksum {
  #high = 0;
  #low = 0;

  add(bytes: Uint8Array): this {
    let high = this.#high;
    let low = this.#low;
    for (let at = 0; at < bytes.length; at++) {
      const row = (low ^ bytes[at]!) & 255;
      low = ((low >>> 8) | (high << 24)) ^ LOW[row]!;
      high = (high >>> 8) ^ HIGH[row]!;
    }
    this.#high = high;
    this.#low = low;
    return this;
  }

  get bytes(): Uint8Array {
    const bytes = Buffer.allocUnsafe(8);
    bytes.writeInt32LE(this.#low, 0);
    bytes.writeInt32LE(this.#high, 4);
    return bytes;
  }
}
