import type { Operation } from './history.js';
import {
  ABSENT,
  applied,
  isFree,
  prepareSearch,
  type SearchInput,
  type State,
  type Step,
  UNREAD_PUT,
} from './register.js';

export type Verdict =
  | { readonly kind: 'linearizable' }
  /** The history has a valid order up to this operation, but not with it. */
  | { readonly kind: 'violation'; readonly operation: Operation }
  /** The search reached its limit. */
  | { readonly kind: 'undecided'; readonly operation: Operation };

export interface CheckOptions {
  /** Limit for the number of possibilities. Each takes about a microsecond. Default 5,000,000. */
  readonly maxPossibilities?: number;
}

/** One possible state of the key, with the operations that have led to it. */
interface Possibility {
  readonly state: State;
  /**
   * The numbers of the operations that have taken effect but not returned yet, and the negated
   * numbers of the states in `SearchInput.unnamed` that have occurred. Sorted.
   */
  readonly done: readonly number[];
  /** How many optional writes (see `SearchInput`) of each kind were used. */
  readonly puts: number;
  readonly dels: number;
  readonly creations: number;
}

/**
 * Checks whether the operations of one key are linearizable, starting without the key. Each put
 * must have a unique value. If writes have conditions, each get must report the revision that it
 * found.
 *
 * The algorithm is Wing and Gong's search in Lowe's just-in-time variant ("Testing for
 * linearizability", 2017). It goes through the begins and ends of all operations in order of time
 * and keeps all possible states. An operation takes effect at its end at the latest, and earlier
 * only if another operation needs it. If two possibilities differ only in the number of optional
 * writes used, the one with fewer is kept.
 */
export function checkKey(operations: readonly Operation[], options: CheckOptions = {}): Verdict {
  const search = new Search(prepareSearch(operations), options.maxPossibilities ?? 5_000_000);
  return search.run();
}

class Search {
  readonly #input: SearchInput;
  readonly #open = new Map<number, Step>();
  #left: number;
  #possible: Possibility[] = [{ state: ABSENT, done: [], puts: 0, dels: 0, creations: 0 }];

  constructor(input: SearchInput, maxPossibilities: number) {
    this.#input = input;
    this.#left = maxPossibilities;
  }

  run(): Verdict {
    for (const { step, ends } of moments(this.#input.steps)) {
      if (!ends) {
        this.#open.set(step.number, step);
        this.#possible = this.#possible.map((possibility) => this.#settle(possibility));
        continue;
      }
      const after = this.#until(step);
      const { operation } = step;
      if (this.#left < 0) return { kind: 'undecided', operation };
      if (after.length === 0) return { kind: 'violation', operation };
      this.#open.delete(step.number);
      const frontier = new Frontier();
      for (const { done, ...rest } of after) {
        frontier.add({ ...rest, done: done.filter((number) => number !== step.number) });
      }
      this.#possible = frontier.all();
    }
    return { kind: 'linearizable' };
  }

  /** Returns all possibilities in which `step` has happened. */
  #until(step: Step): Possibility[] {
    const seen = new Frontier();
    const found: Possibility[] = [];
    const todo = this.#possible.filter((possibility) => seen.add(possibility));
    for (let next = todo.pop(); next !== undefined && this.#left >= 0; next = todo.pop()) {
      this.#left--;
      if (next.done.includes(step.number)) found.push(next);
      else todo.push(...this.#nexts(next, step.ended).filter((after) => seen.add(after)));
    }
    return found;
  }

  /** Returns all possibilities after one more operation at the time `now`. */
  #nexts(from: Possibility, now: number): Possibility[] {
    const nexts: Possibility[] = [];
    for (const step of this.#open.values()) {
      if (from.done.includes(step.number)) continue;
      const state = applied(step, from.state);
      if (state !== undefined) nexts.push({ ...from, state, done: insert(from.done, step.number) });
    }
    nexts.push(...this.#optionalNexts(from, now));
    return nexts.map((possibility) => this.#settle(possibility));
  }

  /** Returns the useful possibilities after one more write of unknown outcome. */
  #optionalNexts(from: Possibility, now: number): Possibility[] {
    const { optionalPuts, optionalDels, optionalCreations, optionalChanges } = this.#input;
    const { state, puts, dels, creations } = from;
    const nexts: Possibility[] = [];
    const unnamed = this.#neededUnnamed(from, now);
    // An optional put is useful only if another operation needs the key to exist, or needs a
    // revision that no other write can have. An optional delete is useful only if the key must be
    // absent.
    const isOfUse = state === ABSENT || (state !== UNREAD_PUT && unnamed.length > 0);
    if (isOfUse && puts < begun(optionalPuts, now)) {
      nexts.push({ ...from, state: UNREAD_PUT, puts: puts + 1 });
    }
    if (state === ABSENT && creations < begun(optionalCreations, now)) {
      nexts.push({ ...from, state: UNREAD_PUT, creations: creations + 1 });
    }
    if (state !== ABSENT && dels < begun(optionalDels, now)) {
      nexts.push({ ...from, state: ABSENT, dels: dels + 1 });
    }
    for (const { needs, value, began } of optionalChanges) {
      if (needs === state && began <= now) nexts.push({ ...from, state: value });
    }
    if (state === UNREAD_PUT) {
      for (const named of unnamed) {
        nexts.push({ ...from, state: named, done: insert(from.done, -named) });
      }
    }
    return nexts;
  }

  /**
   * Returns the states of `SearchInput.unnamed` that an operation needs and that have not occurred
   * yet.
   */
  #neededUnnamed({ done }: Possibility, now: number): State[] {
    const { unnamed, optionalChanges } = this.#input;
    if (unnamed.size === 0) return [];
    const needed = new Set<State>();
    for (const { value, needs } of this.#open.values()) needed.add(value).add(needs ?? ABSENT);
    for (const { needs, began } of optionalChanges) if (began <= now) needed.add(needs);
    return [...needed].filter((state) => unnamed.has(state) && !done.includes(-state));
  }

  /** Applies all open operations that do not change the state, such as matching reads. */
  #settle(possibility: Possibility): Possibility {
    let { done } = possibility;
    for (const step of this.#open.values()) {
      if (isFree(step, possibility.state) && !done.includes(step.number)) {
        done = insert(done, step.number);
      }
    }
    return done === possibility.done ? possibility : { ...possibility, done };
  }
}

/** The set of possibilities. Drops a possibility if an equal one has used fewer optional writes. */
class Frontier {
  readonly #best = new Map<string, Possibility[]>();

  /** Returns whether the possibility was added, which means that no better one exists. */
  add(possibility: Possibility): boolean {
    const key = `${possibility.state}:${possibility.done.join()}`;
    const alike = this.#best.get(key) ?? [];
    if (alike.some((other) => isAsGood(other, possibility))) return false;
    this.#best.set(key, [...alike.filter((other) => !isAsGood(possibility, other)), possibility]);
    return true;
  }

  all(): Possibility[] {
    return [...this.#best.values()].flat();
  }
}

function isAsGood(one: Possibility, other: Possibility): boolean {
  return one.puts <= other.puts && one.dels <= other.dels && one.creations <= other.creations;
}

/**
 * Returns the begins and ends of all operations in order of time. At equal times, begins come
 * first, so that the operations count as concurrent.
 */
function moments(steps: readonly Step[]): { readonly step: Step; readonly ends: boolean }[] {
  const begins = steps.map((step) => ({ step, ends: false, at: step.began }));
  const ends = steps.map((step) => ({ step, ends: true, at: step.ended }));
  return [...begins, ...ends].sort((a, b) => a.at - b.at || Number(a.ends) - Number(b.ends));
}

function begun(times: readonly number[], now: number): number {
  let count = 0;
  for (const time of times) if (time <= now) count++;
  return count;
}

function insert(numbers: readonly number[], number: number): number[] {
  return [...numbers, number].sort((a, b) => a - b);
}
