import type { Keyspace } from '../../keyspace.js';
import { REPLIED, type Receiver, type Replied } from '../../protocol/receiver.js';
import { thresholds } from '../../thresholds.js';
import { HeldTexts, orderOfNumbers } from '../ordering.js';
import { foundSlices, type Slices } from '../slices.js';
import {
  buildSortedSet,
  encodeScore,
  memberIn,
  scoreIn,
  storeResult,
} from '../sorted-sets/members.js';
import { cellsOf, distanceWithin } from './area.js';
import { pointOf } from './points.js';
import type { Query } from './query.js';
import { giveDistance, givePoint } from './words.js';

/** The work of measuring a distance. See `Keyspace.spend`. */
const POINT_WORK = 150;
/**
 * A search with `COUNT` trims its candidates to the best ones when it has twice the count plus this
 * many.
 */
const SURPLUS = 1_024;

interface Found {
  /** The encoded score followed by the member. See `sorted-sets/members.ts`. */
  readonly entry: string;
  readonly meters: number;
}

type GiveFound = (to: Receiver, found: Found) => Replied;

export function searchSlices(query: Query, keyspace: Keyspace, to: Receiver): Slices {
  const { withDistance, withScore, withPoint, unit } = query;
  const details = Number(withDistance) + Number(withScore) + Number(withPoint);
  const give: GiveFound = (list, { entry, meters }) => {
    if (details > 0) list.array(details + 1);
    list.text(memberIn(entry));
    if (withDistance) giveDistance(list, meters / unit);
    if (withScore) list.integer(BigInt(Math.trunc(scoreIn(entry))));
    return withPoint ? givePoint(list, pointOf(scoreIn(entry))) : REPLIED;
  };
  if (query.direction === 0) return foundSlices(to, 'array', () => search(query, keyspace), give);
  return sortedSlices(query, keyspace, to, give);
}

/** Runs a search, and stores its result in the target key. Returns the number of stored members. */
export function storeSearch(query: Query, keyspace: Keyspace, event: string): number {
  const collecting = collect(query, keyspace);
  let step = collecting.next();
  while (!step.done) step = collecting.next();
  const found = step.value;
  const members = found.map(({ entry }) => memberIn(entry));
  const scores = found.map(({ entry, meters }) =>
    query.storesDistance ? meters / query.unit : scoreIn(entry),
  );
  return storeResult(keyspace, query.target!, event, (set) => buildSortedSet(set, members, scores));
}

function* sortedSlices(query: Query, keyspace: Keyspace, to: Receiver, give: GiveFound): Slices {
  const all = yield* collect(query, keyspace);
  to.array(all.length);
  for (const found of all) {
    give(to, found);
    if (to.isSliceFull()) yield;
  }
}

/**
 * Returns the members that a search finds, in the order of the reply. It yields where the caller
 * may pause.
 */
function* collect(query: Query, keyspace: Keyspace): Generator<void, Found[]> {
  let all: Found[] = [];
  let held = new HeldTexts();
  const best = (): Found[] => {
    const distances = all.map(({ meters }) => meters * query.direction);
    const order = orderOfNumbers(distances, keyspace).subarray(0, query.count);
    return Array.from(order, (at) => all[at]!);
  };
  let seen = 0;
  for (const found of search(query, keyspace)) {
    if (++seen % thresholds.sliceItems === 0) yield;
    if (found === undefined) continue;
    held.add(found.entry);
    if (all.push(found) < 2 * query.count + SURPLUS) continue;
    all = best();
    held = new HeldTexts();
    for (const { entry } of all) held.add(entry);
  }
  return best();
}

/**
 * Yields the members within the shape. For each other member that it reads, it yields undefined, so
 * that the caller can pause.
 */
function* search(query: Query, keyspace: Keyspace): Generator<Found | undefined> {
  const { set, center, shape } = query;
  if (set === undefined) return;
  let left = query.takesAny ? query.count : Number.POSITIVE_INFINITY;
  for (const { from, to } of cellsOf(center, shape)) {
    for (const at = set.items.seek(encodeScore(from)); at.isItem; at.next()) {
      const entry = at.key;
      const score = scoreIn(entry);
      if (score >= to) break;
      keyspace.spend(POINT_WORK);
      const meters = distanceWithin(center, shape, pointOf(score));
      yield meters === undefined ? undefined : { entry, meters };
      if (meters !== undefined && --left === 0) return;
    }
  }
}
