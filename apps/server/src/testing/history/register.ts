import type { Operation } from './history.js';

/** The state of a key: a number for each value that an operation refers to. */
export type State = number;
export const ABSENT: State = 0;
/** Any value that no other operation refers to. These need not be distinguished. */
const UNREAD: State = 1;
/**
 * The value of a put of unknown outcome that no get has read. Its revision is unknown and may be
 * one that other operations report.
 */
export const UNREAD_PUT: State = 2;
/** The state that an operation with a contradictory result needs. No key is ever in it. */
const IMPOSSIBLE: State = -1;
const FIRST_NAMED = 3;

/** An operation that took effect between `began` and `ended`. */
export interface Step {
  readonly number: number;
  readonly operation: Operation;
  /** The state that a put writes, or that a get or a refused write finds. */
  readonly value: State;
  /** The state that the condition of a write requires. Undefined if it has no condition. */
  readonly needs: State | undefined;
  readonly began: number;
  readonly ended: number;
}

/**
 * A conditional write of unknown outcome. It can take effect at most once, because a key has the
 * required revision only once.
 */
interface OptionalChange {
  readonly needs: State;
  readonly value: State;
  readonly began: number;
}

/** The input of the search for one key. */
export interface SearchInput {
  readonly steps: readonly Step[];
  /**
   * Begin times of the optional puts. Such a put has an unknown outcome and no get has read its
   * value. It may have taken effect at any time after its begin, or never.
   */
  readonly optionalPuts: readonly number[];
  readonly optionalDels: readonly number[];
  /** Optional puts that require the key to be absent. */
  readonly optionalCreations: readonly number[];
  readonly optionalChanges: readonly OptionalChange[];
  /** States of which only the revision is known. Some optional put has written them. */
  readonly unnamed: ReadonlySet<State>;
}

/**
 * Prepares the operations of one key for the search, without failed ones. A put of unknown outcome
 * did take effect if a get has read its value, at the latest when the first such get ended. All
 * other writes of unknown outcome are optional: each may be used once to explain the history.
 */
export function prepareSearch(operations: readonly Operation[]): SearchInput {
  const reads = readsByValue(operations);
  const names = new Names(operations);
  const steps: Step[] = [];
  const optionalPuts: number[] = [];
  const optionalDels: number[] = [];
  const optionalCreations: number[] = [];
  const optionalChanges: OptionalChange[] = [];
  for (const operation of operations) {
    const { kind, outcome, began, ifRevision } = operation;
    if (outcome === 'failed') continue;
    const ended = outcome === 'unknown' ? provenBy(operation, reads) : operation.ended;
    const value = names.stateOf(operation);
    const needs = ifRevision === undefined ? undefined : names.ofRevision(ifRevision);
    if (ended !== undefined) {
      steps.push({ number: steps.length, operation, value, needs, began, ended });
    } else if (needs === undefined) (kind === 'put' ? optionalPuts : optionalDels).push(began);
    else if (needs !== ABSENT) {
      optionalChanges.push({ needs, value: kind === 'put' ? UNREAD_PUT : ABSENT, began });
    } else if (kind === 'put') optionalCreations.push(began);
  }
  const { unnamed } = names;
  return { steps, optionalPuts, optionalDels, optionalCreations, optionalChanges, unnamed };
}

/** Returns the state after `step`, or undefined if `step` cannot happen in this state. */
export function applied({ operation, value, needs }: Step, state: State): State | undefined {
  const { kind, outcome, existed } = operation;
  if (outcome === 'refused') return value === state && value !== needs ? state : undefined;
  if (needs !== undefined && needs !== state) return undefined;
  if (kind === 'get') return value === state ? state : undefined;
  if (kind === 'put') return value;
  return existed === undefined || existed === (state !== ABSENT) ? ABSENT : undefined;
}

/**
 * Whether `step` can be applied at once, because it changes nothing now and cannot be needed later.
 */
export function isFree(step: Step, state: State): boolean {
  const { kind, outcome, existed } = step.operation;
  if (kind === 'get' || outcome === 'refused') return applied(step, state) === state;
  return kind === 'del' && existed === false && state === ABSENT;
}

/** Assigns a `State` number to each value and each revision that operations refer to. */
class Names {
  readonly #states = new Map<string, State>();
  readonly #revisions = new Map<string, number>();
  readonly #values = new Map<number, string>();
  readonly unnamed = new Set<State>();

  constructor(operations: readonly Operation[]) {
    const done = operations.filter(({ outcome }) => outcome === 'ok');
    for (const { kind, value, index } of done) {
      if (kind === 'put') this.#match(value!, index);
      else if (kind === 'del' && index !== undefined) {
        this.#match(nameOf(index), index);
        this.#states.set(nameOf(index), IMPOSSIBLE);
      }
    }
    for (const { kind, value, found } of done) {
      if (kind !== 'get' || value === undefined) continue;
      this.#match(value, found);
      this.#name(value);
    }
    for (const { found, ifRevision, outcome } of operations) {
      if (outcome === 'failed') continue;
      for (const revision of [found, ifRevision]) {
        if (!revision) continue;
        const value = this.#values.get(revision);
        if (value === undefined) this.unnamed.add(this.#name(nameOf(revision)));
        else this.#name(value);
      }
    }
  }

  ofRevision(revision: number): State {
    if (revision === 0) return ABSENT;
    return this.#states.get(this.#values.get(revision) ?? nameOf(revision))!;
  }

  stateOf({ kind, outcome, value, found }: Operation): State {
    if (outcome === 'refused') return this.ofRevision(found!);
    if (kind === 'del' || value === undefined) return found ? IMPOSSIBLE : ABSENT;
    const isTold = kind === 'get' && found !== undefined;
    if (isTold && (this.#revisions.get(value) !== found || this.#values.get(found) !== value)) {
      return IMPOSSIBLE;
    }
    return this.#states.get(value) ?? UNREAD;
  }

  /**
   * Keeps the first revision that was reported for a value. Operations that contradict it are
   * impossible.
   */
  #match(value: string, revision: number | undefined): void {
    if (revision === undefined) return;
    if (!this.#revisions.has(value)) this.#revisions.set(value, revision);
    if (!this.#values.has(revision)) this.#values.set(revision, value);
  }

  #name(name: string): State {
    const known = this.#states.get(name);
    if (known !== undefined) return known;
    const state = this.#states.size + FIRST_NAMED;
    this.#states.set(name, state);
    return state;
  }
}

/** Returns a placeholder for the unknown value of a revision. No test uses it as a real value. */
function nameOf(revision: number): string {
  return `\n${revision}`;
}

function readsByValue(operations: readonly Operation[]): Map<string, Operation[]> {
  const reads = new Map<string, Operation[]>();
  for (const operation of operations) {
    const { kind, outcome, value } = operation;
    if (kind !== 'get' || outcome !== 'ok' || value === undefined) continue;
    const of = reads.get(value);
    if (of === undefined) reads.set(value, [operation]);
    else of.push(operation);
  }
  return reads;
}

/** Returns when the first get that read the value of this put ended. Undefined if there is none. */
function provenBy(
  { kind, value, began }: Operation,
  reads: ReadonlyMap<string, readonly Operation[]>,
): number | undefined {
  if (kind !== 'put') return undefined;
  const ends = (reads.get(value!) ?? []).map((read) => read.ended).filter((end) => end >= began);
  return ends.length === 0 ? undefined : Math.min(...ends);
}
