import { latin1 } from '@dle/common/internal';
import { nameOfPayload } from '@dle/server/testing';
import { type LockTenure, reliesOn } from '../clients/tenures.js';
import type { Ledger } from './ledger.js';
import { nameIn } from './system-records.js';

/** Prefix of keys that are written only while the client holds the lock in the rest of the key. */
export const FENCED = 'c/fenced/';

interface Grant {
  readonly name: string;
  readonly token: number;
  /** The value that was stored for the lock. */
  readonly value: string | undefined;
  freedAt: number;
}

/**
 * Checks that a lock has one holder at a time, which keeps it as long as it relies on it. No write
 * of an earlier holder may appear after the next one has the lock: the value of each fenced key
 * contains the token of its writer.
 */
export function lockProblems(ledger: Ledger, tenures: readonly LockTenure[]): string[] {
  const problems: string[] = [];
  const grants = new Map<number, Grant>();
  const held = new Map<string, Grant>();
  for (const { index, writtenAt, records } of ledger.entries) {
    for (const { key, value } of records) {
      const name = nameIn('lock', key);
      if (name !== undefined) {
        const holder = held.get(name);
        if (holder !== undefined) holder.freedAt = writtenAt;
        held.delete(name);
        if (value === undefined) continue;
        if (holder)
          problems.push(`lock ${name} is granted at ${index}, and held by ${holder.token}`);
        const given = records.find((record) => record.key === name)?.value;
        const freedAt = Number.POSITIVE_INFINITY;
        const grant = { name, token: index, value: given && latin1(given), freedAt };
        grants.set(index, grant);
        held.set(name, grant);
      } else if (key.startsWith(FENCED) && value !== undefined) {
        const present = held.get(key.slice(FENCED.length))?.token;
        const token = Number(nameOfPayload(value).split('.')[0]);
        if (token !== present) {
          problems.push(
            `${key} is written under ${token} at ${index}, and ${present} holds the lock`,
          );
        }
      }
    }
  }
  for (const tenure of tenures) {
    const { client, name, token, value } = tenure;
    if (token > ledger.index) continue;
    const grant = grants.get(token);
    if (grant?.name !== name || grant.value !== value) {
      problems.push(
        `${client} was granted ${name} with token ${token}, but the log has no such grant`,
      );
    } else if (reliesOn(tenure, grant.freedAt)) {
      problems.push(
        `${client} relies on lock ${name} (${token}), which was free at ${grant.freedAt} ms`,
      );
    }
  }
  return problems;
}
