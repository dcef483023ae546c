import { latin1 } from '@dle/common/internal';
import { SESSION_ID_BYTES } from '@dle/protocol/internal';
import { brief } from '../clients/call-log.js';
import type { MapRecord } from '../clients/map-reader.js';
import type { Ledger } from './ledger.js';
import { nameIn } from './system-records.js';

/** Compares live maps with the state of the log at each revision at which they were read. */
export function mapProblems(ledger: Ledger, maps: readonly MapRecord[]): string[] {
  return maps.flatMap((map) => problemOf(ledger, map) ?? []);
}

function problemOf(
  { entries, index: known }: Ledger,
  { client, prefix, contents }: MapRecord,
): string | undefined {
  const state = new Map<string, string>();
  const expiring = new Set<string>();
  let next = 0;
  for (const [revision, content] of [...contents].sort(([one], [other]) => one - other)) {
    if (revision > known) return undefined;
    for (; next < entries.length && entries[next]!.index <= revision; next++) {
      for (const { key, value } of entries[next]!.records) {
        const owner = nameIn('lifetime', key);
        if (owner !== undefined) {
          if (value === undefined || value.length === SESSION_ID_BYTES) expiring.delete(owner);
          else expiring.add(owner);
        }
        if (!key.startsWith(prefix)) continue;
        if (value === undefined) state.delete(key.slice(prefix.length));
        else state.set(key.slice(prefix.length), latin1(value));
      }
    }
    // A range leaves out the expired keys whose deletes are still to come.
    const expected = sorted(state).filter(
      ([key]) => content.has(key) || !expiring.has(prefix + key),
    );
    const found = sorted(content);
    if (JSON.stringify(found) === JSON.stringify(expected)) continue;
    return `${client}: live map of ${prefix} at ${revision} is ${brief(found)}, not ${brief(expected)}`;
  }
  return undefined;
}

function sorted(content: ReadonlyMap<string, string>): readonly (readonly [string, string])[] {
  return [...content].sort(([one], [other]) => (one < other ? -1 : 1));
}
