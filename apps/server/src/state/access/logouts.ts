import { toBytes, toText } from '@dle/common';
import { logoutsKey } from '../records/system-keys.js';
import type { ReadableState } from './records.js';

/*
 * The cluster does not store the logins to the console, only those that a logout has ended. The id
 * of a login has 24 hexadecimal digits. It begins with the time at which the login expires, so
 * older logins have smaller ids. FORMAT.md describes the record under "Keys of the cluster".
 */

/** How many ended logins the cluster remembers for each token. All older ones count as ended. */
export const MAX_LOGOUTS = 100;

export function isLoggedOut(state: ReadableState, hash: Uint8Array, login: string): boolean {
  const ended = endedLogins(state, hash);
  return ended.includes(login) || (ended.length >= MAX_LOGOUTS && login < ended[0]!);
}

/** Returns the new value of the token's record of logouts, with `login` added. */
export function withLogout(state: ReadableState, hash: Uint8Array, login: string): Uint8Array {
  const ended = new Set([...endedLogins(state, hash), login]);
  return toBytes(JSON.stringify([...ended].sort().slice(-MAX_LOGOUTS)));
}

function endedLogins(state: ReadableState, hash: Uint8Array): readonly string[] {
  const value = state.read(logoutsKey(hash))?.value;
  return value === undefined ? [] : JSON.parse(toText(value) ?? '');
}
