import type { Operation } from './history.js';
import { checkKey } from './linearizable.js';

/** Limit for each of the many small searches. A search that reaches it proves nothing. */
const MAX_POSSIBILITIES = 200_000;

/**
 * Reduces a history that is not linearizable to a few operations that are not linearizable either.
 * `operations` are those of one key, and `failed` is the operation at which the search failed.
 * Each operation is removed only if the rest still has no valid order.
 */
export function counterExample(operations: readonly Operation[], failed: Operation): Operation[] {
  const begun = upTo(operations, failed.ended);
  // If the shortened history is valid, start from the whole one: a delete can report its wrong
  // result after `failed` has ended.
  let kept = isViolated(begun) ? begun : operations.filter(({ outcome }) => outcome !== 'failed');
  for (let before = Number.POSITIVE_INFINITY; kept.length < before;) {
    before = kept.length;
    kept = withoutDetails(withoutChunks(kept));
  }
  return kept.sort((a, b) => a.began - b.began);
}

/**
 * Returns the operations as they were known at the time `end`. Leaving out the future never makes a
 * history harder to explain.
 */
function upTo(operations: readonly Operation[], end: number): Operation[] {
  return operations
    .filter(({ outcome, began }) => outcome !== 'failed' && began <= end)
    .filter(({ kind, outcome, ended }) => {
      return (kind !== 'get' && outcome !== 'refused') || ended <= end;
    })
    .map((operation) => (operation.ended <= end ? operation : unsure(operation)));
}

function unsure({ client, key, kind, value, ifRevision, began }: Operation): Operation {
  const ended = Number.POSITIVE_INFINITY;
  return { client, key, kind, value, ifRevision, began, ended, outcome: 'unknown' };
}

/** Removes smaller and smaller groups of operations while the rest has no valid order. */
function withoutChunks(operations: Operation[]): Operation[] {
  let kept = operations;
  for (let size = Math.ceil(kept.length / 2); size >= 1; size = size === 1 ? 0 : size >> 1) {
    for (let start = 0; start < kept.length;) {
      const smaller = without(kept, kept.slice(start, start + size));
      if (smaller.length < kept.length && isViolated(smaller)) kept = smaller;
      else start += size;
    }
  }
  return kept;
}

/** Removes the results of deletes that are not part of the problem. */
function withoutDetails(operations: Operation[]): Operation[] {
  let kept = operations;
  for (const operation of operations) {
    if (operation.existed === undefined) continue;
    const weaker = kept.map((other) =>
      other === operation ? { ...operation, existed: undefined } : other,
    );
    if (isViolated(weaker)) kept = weaker;
  }
  return kept;
}

/** Removes `chunk`, except for the writes whose effect a remaining operation has seen. */
function without(operations: readonly Operation[], chunk: readonly Operation[]): Operation[] {
  const leaving = new Set(chunk);
  const staying = operations.filter((operation) => !leaving.has(operation));
  const found = staying.filter(({ kind, outcome }) => kind === 'get' && outcome === 'ok');
  const values = new Set(found.map(({ value }) => value));
  const existences = new Set(staying.map(({ existed }) => existed));
  const revisions = new Set(staying.flatMap(({ found, ifRevision }) => [found, ifRevision]));
  const needed = ({ kind, outcome, value, index }: Operation): boolean => {
    if (outcome === 'refused') return false;
    // A write of unknown outcome may have any revision, so it stays if any operation asks for one.
    const isAskedFor = index === undefined ? revisions.size > 1 : revisions.has(index);
    if (kind === 'put') return values.has(value) || existences.has(true) || isAskedFor;
    return kind === 'del' && (values.has(undefined) || existences.has(false) || revisions.has(0));
  };
  return operations.filter((operation) => !leaving.has(operation) || needed(operation));
}

function isViolated(operations: readonly Operation[]): boolean {
  return checkKey(operations, { maxPossibilities: MAX_POSSIBILITIES }).kind === 'violation';
}
