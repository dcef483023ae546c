import { toBytes, toText } from '@dle/common';
import type { Grants, TokenInfo } from '@dle/protocol';

/* Roles and tokens are stored as JSON. FORMAT.md describes it under "Keys of the cluster". */

/** The applied state, or the state after the last entry of the log. */
export interface ReadableState {
  read(key: Uint8Array): { readonly value: Uint8Array; readonly index: number } | undefined;
}

export type StoredToken = Omit<TokenInfo, 'hash'>;

export function writeRole(grants: Grants): Uint8Array {
  return toBytes(JSON.stringify(grants));
}

export function readRole(value: Uint8Array): Grants {
  return JSON.parse(toText(value) ?? '');
}

export function writeToken({ role, note, createdAt, usedAt }: StoredToken): Uint8Array {
  return toBytes(JSON.stringify({ role, note, createdAt, usedAt }));
}

export function readToken(value: Uint8Array): StoredToken {
  return JSON.parse(toText(value) ?? '');
}
