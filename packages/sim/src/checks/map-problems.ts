import { latin1 } from '@dle/common/internal';
import { brief } from '../clients/call-log.js';
import type { MapRecord } from '../clients/map-reader.js';
import type { Ledger } from './ledger.js';

/** Compares live maps with the state of the log at each revision at which they were read. */
export function mapProblems(ledger: Ledger, maps: readonly MapRecord[]): string[] {
  return maps.flatMap((map) => problemOf(ledger, map) ?? []);
}

function problemOf(
  { entries, index: known }: Ledger,
  { client, prefix, contents }: MapRecord,
): string | undefined {
  const state = new Map<string, string>();
  let next = 0;
  for (const [revision, content] of [...contents].sort(([one], [other]) => one - other)) {
    if (revision > known) return undefined;
    for (; next < entries.length && entries[next]!.index <= revision; next++) {
      for (const { key, value } of entries[next]!.records) {
        if (!key.startsWith(prefix)) continue;
        if (value === undefined) state.delete(key.slice(prefix.length));
        else state.set(key.slice(prefix.length), latin1(value));
      }
    }
    const [found, expected] = [sorted(content), sorted(state)];
    if (JSON.stringify(found) === JSON.stringify(expected)) continue;
    return `${client}: live map of ${prefix} at ${revision} is ${brief(found)}, not ${brief(expected)}`;
  }
  return undefined;
}

function sorted(content: ReadonlyMap<string, string>): readonly (readonly [string, string])[] {
  return [...content].sort(([one], [other]) => (one < other ? -1 : 1));
}
