import type { Operation } from '@dle/server/testing';
import type { Ledger, Write } from './ledger.js';
import { COORDINATED } from './replay.js';
import { isOfRedis, isSystemKey } from './system-records.js';

/** Most examples in the report of a broken cluster. */
const MOST_PROOFS = 5;
const CALL = /^(client\d+)\.(\d+)(?:\.(\d+))?$/;

/** Whether only plain puts and deletes write `key`, so that the history contains all of them. */
export function isOfPlainClients(key: string): boolean {
  return !isSystemKey(key) && !key.startsWith(COORDINATED) && !isOfRedis(key);
}

/**
 * Compares the answers to writes with the committed entries. An acknowledged write is at its index,
 * a write that failed without effect is nowhere, and no write is there twice.
 */
export function writeProblems(operations: readonly Operation[], ledger: Ledger): string[] {
  const writes = ledger.writes.filter(({ key }) => isOfPlainClients(key));
  const byIndex = new Map(writes.map((write) => [write.index, write]));
  const left = timesOf(writes);
  const problems: string[] = [];
  for (const operation of operations) {
    const { client, key, kind, outcome, value, index, existed } = operation;
    if (kind === 'get') continue;
    const found = index === undefined ? undefined : byIndex.get(index);
    // A delete of a missing key has an entry that deletes nothing.
    const isEmpty = existed === false;
    const isAtIndex = isEmpty ? found === undefined : found?.key === key && found.value === value;
    if (index !== undefined && index <= ledger.index && !isAtIndex) {
      const there = found === undefined ? 'no write' : nameOf(found);
      problems.push(`${client}: ${nameOf(operation)} is not at ${index}, but ${there}`);
    }
    // A write with an unknown outcome may have taken effect once.
    if (outcome !== 'failed' && !isEmpty)
      left.set(nameOf(operation), (left.get(nameOf(operation)) ?? 0) - 1);
  }
  const tooMany = [...left].filter(([, times]) => times > 0);
  return [
    ...problems,
    ...orderProblems(writes),
    ...tooMany.map(([name, times]) => `${times} times more than requested: ${name}`),
  ].slice(0, MOST_PROOFS);
}

/**
 * The puts of a `Client` are in the log in the order of their calls, whatever their outcome. Their
 * values name the client, its operation, and the place in a burst.
 */
function orderProblems(writes: readonly Write[]): string[] {
  const newest = new Map<string, { readonly rank: number; readonly write: Write }>();
  const problems: string[] = [];
  for (const write of writes) {
    const [, client, number, place = 0] = CALL.exec(write.value ?? '') ?? [];
    if (client === undefined) continue;
    const rank = Number(number) * 1_000 + Number(place);
    const later = newest.get(client);
    if (later === undefined || later.rank <= rank) newest.set(client, { rank, write });
    else
      problems.push(`${nameOf(write)} at ${write.index} follows the later ${nameOf(later.write)}`);
  }
  return problems;
}

function timesOf(writes: readonly Write[]): Map<string, number> {
  const times = new Map<string, number>();
  for (const write of writes) times.set(nameOf(write), (times.get(nameOf(write)) ?? 0) + 1);
  return times;
}

/** Returns a name for a write. Each put has a unique value. All deletes of a key are equal. */
function nameOf({ key, value }: Pick<Write, 'key'> & { value?: string | undefined }): string {
  return value === undefined ? `del ${key}` : `put ${key} ${value}`;
}
