import type { NodeId } from '@dle/raft';
import { firstEntry } from '@dle/raft/test-support';
import type { TestEntry } from '@dle/raft/testing';
import type { Plan } from './plan.js';

interface FirstLog {
  readonly term: number;
  readonly vote: NodeId;
  readonly entries: readonly TestEntry[];
}

/**
 * The values of the entries that the logs start with, by term: x in term 2, y in term 3, and so on.
 */
const PAST_VALUES = ['v', 'w', 'x', 'y', 'z'];

/** Returns the logs with which the nodes start. Nodes that have the same entry share its object. */
export function firstLogs({ voters, spares = 0, logs = {}, term = 1 }: Plan): readonly FirstLog[] {
  const ids = Array.from({ length: voters + spares }, (_, position) => position + 1);
  const first = firstEntry(ids.slice(0, voters));
  const known = new Map<string, TestEntry>();
  return ids.map((id) => {
    if (id > voters) return { term: 0, vote: 0, entries: [] };
    const entries = [first];
    for (const entryTerm of logs[id] ?? []) {
      const { index, term: previousTerm } = entries.at(-1)!;
      const key = `${index + 1}@${entryTerm}`;
      const value = PAST_VALUES[entryTerm] ?? '?';
      const entry = known.get(key) ?? {
        index: index + 1,
        term: entryTerm,
        previousTerm,
        bytes: 10,
        value,
      };
      known.set(key, entry);
      entries.push(entry);
    }
    return { term: id in logs ? term : 1, vote: 0, entries };
  });
}
