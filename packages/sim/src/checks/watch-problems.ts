import type { FoundKey } from '@dle/client/testing';
import { latin1 } from '@dle/common/internal';
import { brief, type RecordedCall } from '../clients/call-log.js';
import type { WatchedEvent, WatchRecord } from '../clients/watcher.js';
import { hasExpired } from './deadlines.js';
import type { Ledger, LedgerEntry } from './ledger.js';

/**
 * Compares the events of a watch with the log from its start to its last event: all changes of the
 * watched keys, in order, in whole revisions, each exactly once. A watch without `after` starts
 * before all writes that its client began later.
 */
export function watchProblems(
  ledger: Ledger,
  watches: readonly WatchRecord[],
  calls: readonly RecordedCall[],
): string[] {
  return watches.flatMap((watch) => {
    const start = watch.after ?? startOf(watch, calls);
    const problem = problemOf(ledger, watch, start) ?? stateProblem(ledger, watch);
    return problem === undefined ? [] : [`${watch.client}: watch of ${watch.prefix}: ${problem}`];
  });
}

/** Returns the highest revision after which a watch without `after` may have started. */
function startOf({ client, began, events }: WatchRecord, calls: readonly RecordedCall[]): number {
  let start = (events[0]?.revision ?? 0) - 1;
  for (const call of calls) {
    const { outcome } = call;
    if (call.client !== client || call.began <= began || outcome.kind !== 'done') continue;
    // The revision of another call may be that of a write before it.
    const hasWritten =
      outcome.answer.succeeded && call.whenMet.some((one) => 'put' in one || 'increment' in one);
    if (hasWritten) start = Math.min(start, outcome.revision - 1);
  }
  return start;
}

function stateAt(
  entries: readonly LedgerEntry[],
  prefix: string,
  revision: number,
): readonly FoundKey[] {
  const state = new Map<string, FoundKey>();
  for (const { index, records } of entries) {
    if (index > revision) break;
    for (const { key, value } of records) {
      if (value === undefined) state.delete(key);
      else if (key.startsWith(prefix)) {
        state.set(key, { key, value: latin1(value), revision: index });
      }
    }
  }
  return [...state].sort(([one], [other]) => (one < other ? -1 : 1)).map(([, found]) => found);
}

/** Whether `reset` has left out a key that had expired. The watch must still get the delete. */
function isHidden(ledger: Ledger, reset: WatchedEvent, { key, revision }: FoundKey): boolean {
  return (
    revision <= reset.revision &&
    !reset.changes.some(([listed]) => listed === key) &&
    hasExpired(ledger.entries, key as string, reset.revision)
  );
}

/** Compares what the events result in with the state of the log at the last event. */
function stateProblem(ledger: Ledger, { prefix, state, events }: WatchRecord): string | undefined {
  if (state.revision > ledger.index) return undefined;
  const reset = events.findLast((event) => event.reset);
  const found = stateAt(ledger.entries, prefix, state.revision);
  return state.differenceFrom(reset ? found.filter((one) => !isHidden(ledger, reset, one)) : found);
}

function problemOf(
  ledger: Ledger,
  { prefix, events }: WatchRecord,
  start: number,
): string | undefined {
  const { entries, index: known } = ledger;
  let last = start;
  for (const event of events) {
    const { revision, reset, changes } = event;
    if (revision > known) return undefined;
    if (reset) {
      const found = stateAt(entries, prefix, revision).filter(
        (one) => !isHidden(ledger, event, one),
      );
      const state = brief(found.map(({ key, value }) => [key, value]));
      if (brief(changes) !== state) return `the state at ${revision} is ${state}`;
      if (revision < last) return `the state at ${revision} follows revision ${last}`;
      last = revision;
      continue;
    }
    const expected = entries
      .filter(({ index }) => index > last && index <= revision)
      .flatMap(({ index, records }) =>
        records
          .filter(({ key }) => key.startsWith(prefix))
          .map(({ key, value }) => ({ index, change: [key, value && latin1(value)] })),
      );
    const missed = expected.find(({ index }) => index < revision);
    if (missed !== undefined)
      return `revision ${missed.index} is missing between ${last} and ${revision}`;
    if (revision < last || (revision === last && changes.length > 0)) {
      return `revision ${revision} follows revision ${last}`;
    }
    const whole = expected.map(({ change }) => change);
    if (JSON.stringify(whole) !== JSON.stringify(changes)) {
      return `${revision} is ${brief(whole)}, but the watch got ${brief(changes)}`;
    }
    last = revision;
  }
  return undefined;
}
