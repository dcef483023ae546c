import { describeHistory } from '../../../src/testing/history/describe-history.js';
import type { Operation } from '../../../src/testing/history/history.js';

/** A change of a key. Without a value, the key was deleted. */
export interface SeenChange {
  readonly key: string;
  readonly value: string | undefined;
}

export interface SeenRevision {
  readonly revision: number;
  readonly changes: readonly SeenChange[];
}

/** All changes that one watch has received, from revision `after` to `through`. */
export interface SeenByWatch {
  readonly name: string;
  /** Prefix of the watched keys. */
  readonly prefix: string;
  readonly after: number;
  readonly through: number;
  readonly revisions: readonly SeenRevision[];
  /** All keys with their revisions at `after`, if the watch started with them. */
  readonly state?: readonly (SeenChange & { readonly revision: number })[] | undefined;
}

/** How many problems are reported. */
const MAX_PROBLEMS = 5;

/**
 * Checks what watches have received against what clients did:
 *
 * - All watches agree.
 * - Each acknowledged write appears at its revision, and each put at most once.
 * - Each get found what the changes up to its revision result in.
 */
export function watchProblems(
  watches: readonly SeenByWatch[],
  operations: readonly Operation[],
): string[] {
  const problems: string[] = [];
  const all = allRevisions(watches);
  for (const watch of watches) {
    problems.push(...orderProblems(watch));
    const seen = new Map(watch.revisions.map(({ revision, changes }) => [revision, changes]));
    problems.push(...agreementProblems(watch, seen, all));
    problems.push(...writeProblems(watch, seen, operations));
    problems.push(...readProblems(watch, operations));
  }
  problems.push(...putProblems(all, operations));
  return problems.slice(0, MAX_PROBLEMS);
}

/** Merges what all watches have received, by revision. */
function allRevisions(watches: readonly SeenByWatch[]): Map<number, Map<string, SeenChange>> {
  const all = new Map<number, Map<string, SeenChange>>();
  for (const { revision, changes } of watches.flatMap(({ revisions }) => revisions)) {
    const known = all.get(revision) ?? new Map<string, SeenChange>();
    for (const change of changes) if (!known.has(change.key)) known.set(change.key, change);
    all.set(revision, known);
  }
  return all;
}

function orderProblems({ name, after, revisions }: SeenByWatch): string[] {
  const problems: string[] = [];
  let last = after;
  for (const { revision } of revisions) {
    if (revision <= last) problems.push(`${name} saw revision ${revision} after ${last}`);
    last = revision;
  }
  return problems;
}

function agreementProblems(
  { name, prefix, after, through }: SeenByWatch,
  seen: ReadonlyMap<number, readonly SeenChange[]>,
  all: ReadonlyMap<number, ReadonlyMap<string, SeenChange>>,
): string[] {
  const problems: string[] = [];
  for (const [revision, changes] of all) {
    if (revision <= after || revision > through) continue;
    const expected = [...changes.values()].filter(({ key }) => key.startsWith(prefix));
    const [told, known] = [describe(seen.get(revision) ?? []), describe(expected)];
    if (told === known) continue;
    problems.push(`${name} saw ${told} at revision ${revision}, and others ${known}`);
  }
  return problems;
}

function writeProblems(
  { name, prefix, after, through }: SeenByWatch,
  seen: ReadonlyMap<number, readonly SeenChange[]>,
  operations: readonly Operation[],
): string[] {
  return operations.flatMap((operation) => {
    const { kind, key, value, index, existed } = operation;
    const isSeen = index !== undefined && index > after && index <= through;
    if (!isSeen || existed === false || !key.startsWith(prefix)) return [];
    const change = seen.get(index)?.find((other) => other.key === key);
    if (change !== undefined && change.value === (kind === 'del' ? undefined : value)) return [];
    const told = change === undefined ? 'nothing' : describe([change]);
    return [`${name} saw ${told} at revision ${index}, where this was:\n${picture(operation)}`];
  });
}

function readProblems(
  { name, prefix, after, through, revisions, state }: SeenByWatch,
  operations: readonly Operation[],
): string[] {
  const byKey = new Map<string, { revision: number; value: string | undefined }[]>();
  for (const { key, value, revision } of state ?? []) byKey.set(key, [{ revision, value }]);
  for (const { revision, changes } of revisions) {
    for (const { key, value } of changes) {
      const history = byKey.get(key);
      if (history === undefined) byKey.set(key, [{ revision, value }]);
      else history.push({ revision, value });
    }
  }
  return operations.flatMap((operation) => {
    const { key, value, found, asOf } = operation;
    if (found === undefined || asOf === undefined || !key.startsWith(prefix)) return [];
    if (asOf < after || asOf > through) return [];
    const last = byKey.get(key)?.findLast(({ revision }) => revision <= asOf);
    const isRight =
      last === undefined
        ? found <= (state === undefined ? after : 0)
        : value === last.value && found === (value === undefined ? 0 : last.revision);
    if (isRight) return [];
    const told = last === undefined ? 'no change' : `${describe([{ ...last, key }])} at revision`;
    const where = last === undefined ? '' : ` ${last.revision}`;
    return [`${name} saw ${told}${where} before this, at ${asOf}:\n${picture(operation)}`];
  });
}

/**
 * Each put has a unique value, which must appear exactly once if the put was acknowledged. No other
 * value may appear.
 */
function putProblems(
  all: ReadonlyMap<number, ReadonlyMap<string, SeenChange>>,
  operations: readonly Operation[],
): string[] {
  const puts = new Map<string, Operation>();
  const putKeys = new Set<string>();
  for (const operation of operations) {
    if (operation.kind !== 'put') continue;
    puts.set(operation.value!, operation);
    putKeys.add(operation.key);
  }
  const seenAt = new Map<string, number>();
  const problems: string[] = [];
  for (const [revision, changes] of all) {
    for (const { key, value } of changes.values()) {
      if (value === undefined || !putKeys.has(key)) continue;
      const put = puts.get(value);
      if (put?.key !== key) {
        problems.push(`watches saw put ${key} ${value} at ${revision}: no client has done that`);
        continue;
      }
      const before = seenAt.get(value);
      const hadNoEffect = put.outcome === 'failed' || put.outcome === 'refused';
      if (before !== undefined || hadNoEffect) {
        const where = before === undefined ? `at ${revision}` : `at ${before} and at ${revision}`;
        problems.push(`watches saw ${where} what was put by:\n${picture(put)}`);
      }
      seenAt.set(value, revision);
    }
  }
  return problems;
}

function describe(changes: readonly SeenChange[]): string {
  if (changes.length === 0) return 'nothing';
  const told = changes.map(({ key, value }) => {
    return value === undefined ? `del ${key}` : `put ${key} ${value}`;
  });
  return told.sort().join(', ');
}

function picture(operation: Operation): string {
  return describeHistory([operation]);
}
