import { SeededRandom } from '@dle/common';

const MARK = '\n';
const random = new SeededRandom(1);
/** Letters that do not repeat, so that only a dictionary shortens them. */
const SHARED = Buffer.from(Array.from({ length: 4_096 }, () => 97 + (random.nextUint32() % 26)));
/** The name is repeated at this distance, so that a mixture of two values shows. */
const NAME_EVERY = 256;

/**
 * Returns a value that identifies its write and shows damage: the name of the write, then bytes
 * that are derived from the name. A value of odd size compresses by itself. The others share a
 * text, so that their files get dictionaries, and long ones stay uncompressed.
 */
export function payloadOf(name: string, bytes: number): Uint8Array {
  const head = `${name} ${bytes}${MARK}`;
  const payload = Buffer.alloc(Math.max(head.length, bytes), bytes % 2 === 1 ? head : SHARED);
  if (bytes % 2 === 1) return payload;
  for (let at = 0; at < payload.length; at += NAME_EVERY) payload.write(head, at);
  return payload;
}

/** The stored value of a counter. */
const NUMBER = /^-?\d+$/;

/**
 * Returns the name of the write that produced these bytes, or the number of a counter. For damaged
 * bytes, returns a description that no write has as its name.
 */
export function nameOfPayload(payload: Uint8Array): string {
  const bytes = Buffer.from(payload.buffer, payload.byteOffset, payload.byteLength);
  const head = bytes.subarray(0, bytes.indexOf(MARK)).toString();
  const [name, length] = head.split(' ');
  const expected = payloadOf(name ?? '', Number(length) || 0);
  if (bytes.equals(expected)) return name!;
  const text = bytes.toString();
  if (NUMBER.test(text)) return text;
  return `${bytes.length} damaged bytes that begin with '${bytes.subarray(0, 40).toString()}'`;
}
