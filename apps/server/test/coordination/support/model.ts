import { toText } from '@dle/common';
import type { FailedCondition, Operation, SessionCall } from '@dle/protocol';
import type { Wish } from './scripted-node.js';

type Life = { readonly ttlMs: number; readonly since: number } | { readonly session: string };

interface Value {
  readonly value: string;
  readonly revision: number;
  readonly life: Life | undefined;
}

interface Slot extends Expected {
  readonly sequence: number;
  readonly random: number;
}

/** The expected answer to a call. */
export interface Expected {
  readonly revision: number;
  readonly failed?: FailedCondition | undefined;
  readonly results?: readonly unknown[];
  readonly refusal?: string;
}

/** The whole state after one entry of the log. */
interface State {
  readonly keys: ReadonlyMap<string, Value>;
  readonly slots: ReadonlyMap<string, Slot>;
  readonly sessions: ReadonlySet<string>;
}

/** The expected result of a transaction. */
export interface Step extends Expected {
  /** The state after the transaction. Undefined if it writes nothing. */
  readonly next?: State | undefined;
  /** Whether the transaction only deletes keys. */
  readonly onlyDeletes: boolean;
}

class Refused extends Error {}

const EMPTY: State = { keys: new Map(), slots: new Map(), sessions: new Set() };

/**
 * A simple model of transactions: the state after each entry of the log, and a function from a
 * state and a transaction to the next state.
 */
export class Model {
  /** By log index. Entries that change nothing are left out. */
  readonly #states = new Map<number, State>();
  index = 0;

  /** The state after the last entry. */
  get state(): State {
    return this.stateAt(this.index);
  }

  stateAt(index: number): State {
    for (let at = index; at > 0; at--) {
      const state = this.#states.get(at);
      if (state !== undefined) return state;
    }
    return EMPTY;
  }

  /** Adds an entry that leads to `state`. */
  add(state: State): void {
    this.#states.set(++this.index, state);
  }

  /** Removes the entries after `index`. */
  cutAt(index: number): void {
    for (const at of this.#states.keys()) if (at > index) this.#states.delete(at);
    this.index = index;
  }

  openSession(session: string): void {
    const { state } = this;
    this.add({ ...state, sessions: new Set([...state.sessions, session]) });
  }

  /** Removes expired keys. */
  expire(keys: readonly string[]): void {
    const left = new Map(this.state.keys);
    for (const key of keys) left.delete(key);
    this.#states.set(this.index, { ...this.state, keys: left });
  }

  evaluate({ call, ...wish }: Wish, isRetry: boolean, now: number): Step {
    const { state, index } = this;
    const nothing = { revision: index, onlyDeletes: false };
    if (call !== undefined) {
      const kept = this.#kept(call, isRetry);
      if (kept !== undefined) return { ...kept, onlyDeletes: false };
    }
    const keys = new Map(state.keys);
    const changed = new Set<string>();
    let outcome: Omit<Expected, 'revision'>;
    try {
      if (changesTwice(wish.do) || changesTwice(wish.else)) throw new Refused();
      const failed = firstFailed(state, wish);
      const operations = (failed === undefined ? wish.do : wish.else) ?? [];
      if (operations.some(({ type }) => type === 'closeSession')) return this.#close(call!);
      const results = operations.map((one) =>
        perform(state, keys, changed, { one, call, now, revision: index + 1 }),
      );
      outcome = { failed, results };
    } catch (thrown) {
      if (!(thrown instanceof Refused)) throw thrown;
      outcome = { refusal: 'DLE_INVALID_ARGUMENT' };
      changed.clear();
    }
    const isKept = call !== undefined && (changed.size > 0 || isRetry);
    if (changed.size === 0 && !isKept) return { ...nothing, ...outcome };
    const revision = index + 1;
    const slots = new Map(state.slots);
    if (isKept) slots.set(placeOf(call), { ...call, ...outcome, revision });
    const isDelete = wish.do?.some(({ type }) => type === 'delete' || type === 'deleteRange');
    const isPut = (isKept && !isDelete) || [...changed].some((key) => keys.has(key));
    const next = { ...state, slots, keys: changed.size > 0 ? keys : state.keys };
    return { revision, ...outcome, next, onlyDeletes: !isPut };
  }

  #kept(call: SessionCall, isRetry: boolean): Expected | undefined {
    const { state, index: revision } = this;
    if (!state.sessions.has(idOf(call))) {
      const refusal = isRetry ? 'DLE_OUTCOME_UNKNOWN' : 'DLE_SESSION_ENDED';
      return { revision, refusal };
    }
    const slot = state.slots.get(placeOf(call));
    if (slot === undefined || slot.sequence < call.sequence) return undefined;
    if (slot.sequence > call.sequence || slot.random !== call.random) {
      return { revision, refusal: 'DLE_INVALID_ARGUMENT' };
    }
    return slot;
  }

  #close(call: SessionCall): Step {
    const { state, index } = this;
    const session = idOf(call);
    const isOther = ([place]: readonly [string, unknown]): boolean => !place.startsWith(session);
    const next = {
      keys: new Map([...state.keys].filter(([, { life }]) => !isOwned(life, session))),
      slots: new Map([...state.slots].filter(isOther)),
      sessions: new Set([...state.sessions].filter((one) => one !== session)),
    };
    return { revision: index + 1, results: [undefined], next, onlyDeletes: true };
  }
}

function perform(
  before: State,
  keys: Map<string, Value>,
  changed: Set<string>,
  step: {
    readonly one: Operation;
    readonly call: SessionCall | undefined;
    readonly now: number;
    readonly revision: number;
  },
): unknown {
  const { one, call, now, revision } = step;
  const key = 'key' in one ? toText(one.key)! : '';
  const found = before.keys.get(key);
  const change = (value: Value | undefined, name = key): void => {
    // Only a key that was moved can be repeated here.
    if (changed.has(name)) throw new Refused();
    changed.add(name);
    if (value === undefined) keys.delete(name);
    else keys.set(name, value);
  };
  if (one.type === 'deleteRange') {
    const { gte, lt } = one.range;
    const isWithin = (name: string): boolean =>
      name >= toText(gte)! && (lt === undefined || name < toText(lt)!);
    const inRange = [...before.keys.keys()].filter(isWithin);
    for (const name of inRange) change(undefined, name);
    return inRange.length;
  }
  if (one.type === 'move') {
    const [from, to] = [toText(one.from)!, toText(one.to)!];
    const [name] = [...before.keys.keys()].filter((other) => other.startsWith(from)).sort();
    if (name === undefined) return undefined;
    const { value, revision: stored, life } = before.keys.get(name)!;
    const moved = to + name.slice(from.length);
    change(undefined, name);
    change({ value, revision, life }, moved);
    return { key: moved, value, revision: stored };
  }
  switch (one.type) {
    case 'append': {
      const name = key + String(revision).padStart(16, '0');
      change({ value: toText(one.value)!, revision, life: undefined }, name);
      return undefined;
    }
    case 'get':
      return found && { value: found.value, revision: found.revision };
    case 'delete':
      if (found !== undefined) change(undefined);
      return found !== undefined;
    case 'increment': {
      const number = Number(found?.value ?? 0) + one.by;
      if (Number.isNaN(number)) throw new Refused();
      change({ value: String(number), revision, life: found?.life });
      return number;
    }
    case 'put': {
      const { lifetime } = one;
      if (lifetime === 'session' && call === undefined) throw new Refused();
      let life: Life | undefined;
      if (lifetime === 'keep') life = found?.life;
      else if (lifetime === 'session') life = { session: idOf(call!) };
      else if (typeof lifetime === 'number') life = { ttlMs: lifetime, since: now };
      change({ value: toText(one.value)!, revision, life });
      return undefined;
    }
    default:
      throw new Error(`the model has no ${one.type}`);
  }
}

/** Whether two of the operations name the same key, as a key or in a range. */
function changesTwice(operations: readonly Operation[] = []): boolean {
  const ranges = operations.flatMap((one) => {
    if (one.type === 'deleteRange') {
      return { gte: toText(one.range.gte)!, lt: one.range.lt && toText(one.range.lt)! };
    }
    if (one.type === 'append' || one.type === 'move') {
      const gte = toText(one.type === 'move' ? one.from : one.key)!;
      return { gte, lt: `${gte}\x7f` };
    }
    if (!('key' in one) || one.type === 'get') return [];
    const key = toText(one.key)!;
    return { gte: key, lt: `${key}\0` };
  });
  return ranges.some((one, at) =>
    ranges.slice(at + 1).some((other) => {
      const gte = [one.gte, other.gte].sort()[1]!;
      return [one.lt, other.lt].every((lt) => lt === undefined || gte < lt);
    }),
  );
}

function firstFailed(state: State, { if: conditions = [] }: Wish): FailedCondition | undefined {
  for (const [place, condition] of conditions.entries()) {
    if ('range' in condition) {
      const start = toText(condition.range.gte)!;
      const isEmpty = ![...state.keys.keys()].some((name) => name.startsWith(start));
      if (isEmpty === (condition.type === 'some')) return { place, revision: 0 };
      continue;
    }
    const key = toText(condition.key)!;
    const found = state.keys.get(key);
    const revision = found?.revision ?? 0;
    if (condition.type === 'revision' && condition.revision !== revision)
      return { place, revision };
    if (condition.type === 'value' && found?.value !== toText(condition.value)) {
      return { place, revision };
    }
  }
  return undefined;
}

function isOwned(life: Life | undefined, session: string): boolean {
  return life !== undefined && 'session' in life && life.session === session;
}

export function idOf({ session }: Pick<SessionCall, 'session'>): string {
  return Buffer.from(session).toString('hex');
}

function placeOf(call: SessionCall): string {
  return `${idOf(call)} ${call.slot}`;
}
