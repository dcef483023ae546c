import { RecordKind } from '@dle/storage/internal';
import { Ledger, type LedgerRecord } from '../src/checks/ledger.js';
import type { Store } from '../src/checks/state.js';
import { systemKey } from '../src/checks/system-records.js';

/** Returns a ledger that has followed a log with these entries, from the index 1 on. */
export function ledgerOf(...entries: readonly (readonly LedgerRecord[])[]): Ledger {
  const records = entries.flatMap((entry, at) =>
    entry.map(({ key, value }) => {
      const kind = value === undefined ? RecordKind.delete : RecordKind.put;
      return { index: at + 1, kind, key: Buffer.from(key, 'latin1'), value };
    }),
  );
  const batch = { slice: () => ({ forEachRecord: records.forEach.bind(records) }) };
  const visit = (_from: number, _to: number, take: (one: typeof batch) => void) => take(batch);
  const ledger = new Ledger();
  const store = { log: { firstIndex: 1, entries: { visit } } } as unknown as Store;
  ledger.follow(store, entries.length, (index) => index);
  return ledger;
}

export function put(key: string): LedgerRecord {
  return { key, value: Buffer.from('1') };
}

/** The record of a time to live that ends at `due` by the conservative clock. */
export function lifetime(key: string, due: number): LedgerRecord {
  return { key: systemKey('lifetime', key), value: times(due) };
}

export function stamp(slow: number, real = 0): LedgerRecord {
  return { key: systemKey('clock', ''), value: times(slow, real, 0) };
}

export function times(...all: number[]): Buffer {
  const bytes = Buffer.alloc(8 * all.length);
  for (const [at, time] of all.entries()) bytes.writeUIntLE(time, 8 * at, 6);
  return bytes;
}
