import { createCipheriv, createDecipheriv, createHmac, randomBytes } from 'node:crypto';
import { equalBytes } from '@dle/common';
import { hashOf } from '../../../state/access/access.js';

/*
 * A ticket is what a browser keeps of a login: the token, encrypted with a key that follows from
 * the hash of the token. Every member has that hash, so each can read the ticket without asking
 * another one, and none can after the token was revoked. A ticket alone is not enough to read the
 * token or to change the time of expiry. The hash alone is not enough to make a ticket.
 *
 *   start of the hash (8) | expiry in ms since 1970 (6) | random (6) | token | tag of AES-GCM (16)
 */

const HINT_BYTES = 8;
const TIME_BYTES = 6;
const RANDOM_BYTES = 6;
const HEAD_BYTES = HINT_BYTES + TIME_BYTES + RANDOM_BYTES;
const TAG_BYTES = 16;
const CIPHER = 'aes-256-gcm';

export interface Login {
  /** Time of expiry and random number, in hexadecimal. */
  readonly id: string;
  readonly token: string;
  /** Milliseconds since 1970. */
  readonly expiresAt: number;
}

export function makeTicket(token: string, expiresAt: number): string {
  const hash = hashOf(token);
  // The id of the login is also the nonce of the cipher.
  const id = randomBytes(TIME_BYTES + RANDOM_BYTES);
  id.writeUIntBE(expiresAt, 0, TIME_BYTES);
  const cipher = createCipheriv(CIPHER, keyOf(hash), id);
  const sealed = [cipher.update(token), cipher.final(), cipher.getAuthTag()];
  return Buffer.concat([hash.subarray(0, HINT_BYTES), id, ...sealed]).toString('base64url');
}

/**
 * Returns the first bytes of the hash of the ticket's token. Undefined if the text is not a ticket.
 */
export function hintIn(ticket: string): Uint8Array | undefined {
  const bytes = Buffer.from(ticket, 'base64url');
  return bytes.length > HEAD_BYTES + TAG_BYTES ? bytes.subarray(0, HINT_BYTES) : undefined;
}

/**
 * Decrypts a ticket. Returns undefined if it was changed, or does not belong to the token with this
 * hash.
 */
export function readTicket(ticket: string, hash: Uint8Array): Login | undefined {
  const hint = hintIn(ticket);
  if (hint === undefined || !equalBytes(hint, hash.subarray(0, HINT_BYTES))) return undefined;
  const bytes = Buffer.from(ticket, 'base64url');
  const id = bytes.subarray(HINT_BYTES, HEAD_BYTES);
  const decipher = createDecipheriv(CIPHER, keyOf(hash), id, { authTagLength: TAG_BYTES });
  decipher.setAuthTag(bytes.subarray(-TAG_BYTES));
  const token = decipher.update(bytes.subarray(HEAD_BYTES, -TAG_BYTES)).toString();
  try {
    decipher.final();
  } catch {
    return undefined;
  }
  if (!equalBytes(hashOf(token), hash)) return undefined;
  return { id: id.toString('hex'), token, expiresAt: id.readUIntBE(0, TIME_BYTES) };
}

function keyOf(hash: Uint8Array): Uint8Array {
  return createHmac('sha256', hash).update('dle console ticket').digest();
}
