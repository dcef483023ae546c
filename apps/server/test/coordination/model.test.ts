// @module-tag long

import { DleError, toBytes, toText } from '@dle/common';
import { prefixEnd } from '@dle/common/internal';
import { rounds } from '@dle/common/test-support';
import type { Condition, Lifetime, Operation, OperationResult } from '@dle/protocol';
import { onVirtualTime } from '@dle/virtual/testing';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { sessionKey } from '../../src/state/records/system-keys.js';
import { type Expected, idOf, Model, type Step } from './support/model.js';
import {
  put,
  type Reply,
  ScriptedNode,
  type TestSession,
  type Wish,
} from './support/scripted-node.js';

onVirtualTime();

const KEYS = ['a', 'b', 'c', 'd'];
const REFUSALS = ['DLE_OVERLOADED', 'DLE_DISK_FULL'] as const;

/** The beginnings of keys that are appended and moved. */
const QUEUES = ['q', 'r'];

const key = fc.constantFrom(...KEYS).map(toBytes);
const queue = fc.constantFrom(...QUEUES).map(toBytes);
const lifetime = fc.constantFrom<Lifetime>('unlimited', 'unlimited', 'keep', 'session', 1, 5_000);

/** The value -1 stands for the current revision of the key. */
const condition: fc.Arbitrary<Condition> = fc.oneof(
  fc.record({
    type: fc.constant('revision' as const),
    key,
    revision: fc.constantFrom(-1, -1, 0, 3),
  }),
  fc.record({
    type: fc.constant('value' as const),
    key,
    value: fc.constantFrom('1', '2').map(toBytes),
  }),
  fc.record({
    type: fc.constantFrom('some' as const, 'none' as const),
    range: queue.map((gte) => ({ gte, lt: prefixEnd(gte) })),
  }),
);
const operation: fc.Arbitrary<Operation> = fc.oneof(
  fc
    .tuple(fc.constantFrom(...KEYS), fc.constantFrom('1', '2', 'text'), lifetime)
    .map(([name, value, life]) => put(name, value, life)),
  fc.record({ type: fc.constant('delete' as const), key }),
  fc.record({ type: fc.constant('get' as const), key }),
  fc.record({
    type: fc.constant('increment' as const),
    key,
    by: fc.integer({ min: -3, max: 3 }),
    ttlMs: fc.constant(undefined),
  }),
  fc.record({
    type: fc.constant('append' as const),
    key: queue,
    value: fc.constantFrom('1', '2').map(toBytes),
    lifetime: fc.constant('unlimited' as const),
  }),
  fc.record({ type: fc.constant('move' as const), from: queue, to: queue }),
);
const wish = fc.record({
  /** The session and slot of the request, if it has any. */
  session: fc.constantFrom(undefined, 0, 1),
  slot: fc.constantFrom(0, 1),
  if: fc.array(condition, { maxLength: 2 }),
  do: fc.array(operation, { maxLength: 3 }),
  else: fc.array(operation, { maxLength: 1 }),
});
const request = fc.record({
  wishes: fc.array(wish, { minLength: 1, maxLength: 3 }),
  isRetry: fc.boolean(),
});
const event = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.record({
      type: fc.constant('ask' as const),
      requests: fc.array(request, { minLength: 1, maxLength: 3 }),
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({
      type: fc.constant('put' as const),
      key: fc.constantFrom(...KEYS),
    }),
  },
  {
    weight: 3,
    arbitrary: fc.record({
      type: fc.constant('again' as const),
      at: fc.nat(),
      isRetry: fc.boolean(),
    }),
  },
  {
    weight: 1,
    arbitrary: fc.record({
      type: fc.constant('deleteRange' as const),
      from: fc.constantFrom(...KEYS),
    }),
  },
  { weight: 3, arbitrary: fc.record({ type: fc.constant('commit' as const), entries: fc.nat(5) }) },
  {
    weight: 2,
    arbitrary: fc.record({
      type: fc.constant('refuse' as const),
      code: fc.constantFrom(undefined, ...REFUSALS),
    }),
  },
  {
    weight: 1,
    arbitrary: fc.record({
      type: fc.constant('lead' as const),
      kept: fc.nat(5),
      restarts: fc.boolean(),
    }),
  },
  {
    weight: 1,
    arbitrary: fc.record({
      type: fc.constant('live' as const),
      ms: fc.integer({ min: 1, max: 8_000 }),
    }),
  },
  {
    weight: 1,
    arbitrary: fc.record({ type: fc.constant('close' as const), session: fc.constantFrom(0, 1) }),
  },
);
type Event = typeof event extends fc.Arbitrary<infer E> ? E : never;
type Drawn = typeof wish extends fc.Arbitrary<infer W> ? W : never;

interface Asked {
  readonly reply: Reply;
  /** One result per transaction. Undefined if the log has refused it. */
  readonly steps: readonly (Step | undefined)[];
  /** Highest index that the request has read or written. */
  readonly index: number;
}

/** Runs a node and the model side by side, and compares all answers and states. */
class Run {
  readonly node: ScriptedNode;
  readonly #model: Model = new Model();
  readonly #sessions: TestSession[] = [];
  readonly #sent: Wish[] = [];
  #asked: Asked[] = [];

  constructor(node: ScriptedNode) {
    this.node = node;
  }

  async begin(): Promise<void> {
    await this.#openSession(0);
    await this.#openSession(1);
  }

  async do(event: Event): Promise<void> {
    const { node } = this;
    switch (event.type) {
      case 'ask':
        this.#ask(
          event.requests.map(({ wishes, isRetry }) => {
            return { wishes: wishes.map((one) => this.#wishOf(one)), isRetry };
          }),
        );
        break;
      case 'put': {
        // A plain put goes directly to the log.
        node.put(event.key, 'plain');
        node.clock.endTurn();
        const step = this.#model.evaluate({ do: [put(event.key, 'plain')] }, false, 0);
        if (node.refusal === undefined) this.#model.add(step.next!);
        break;
      }
      case 'again': {
        const again = this.#sent[event.at % this.#sent.length];
        if (again !== undefined) await this.#askAgain(again, event.isRetry);
        break;
      }
      case 'deleteRange': {
        const range = { gte: toBytes(event.from), lt: undefined };
        await this.#askAlone({ do: [{ type: 'deleteRange', range }] });
        break;
      }
      case 'commit':
        await node.commit(Math.min(node.store.appliedIndex + event.entries, node.lastIndex));
        break;
      case 'refuse':
        node.refusal = event.code && new DleError(event.code, 'refused', { retryable: true });
        break;
      case 'lead':
        await this.#changeLeader(event.kept, event.restarts);
        break;
      case 'live':
        await this.#live(event.ms);
        break;
      case 'close': {
        const call = this.#sessions[event.session]!.call(9);
        await this.#askAlone({ call, do: [{ type: 'closeSession' }] });
        break;
      }
    }
    this.#check();
  }

  /** The store must contain no records of ended sessions and expired deadlines. */
  async end(): Promise<void> {
    const { node } = this;
    await this.#quiet();
    node.refusal = undefined;
    node.isQuick = true;
    const range = { gte: toBytes('a'), lt: undefined };
    await node.txn({ do: [{ type: 'deleteRange', range }] });
    for (const session of this.#sessions) {
      await node.txn({ call: session.call(9), do: [{ type: 'closeSession' }] });
    }
    await node.live(10_000);
    expect((await node.keys(true)).filter((name) => name !== '\xffdlec')).toEqual([]);
  }

  #wishOf({ session, slot, if: conditions, ...rest }: Drawn): Wish {
    const { keys } = this.#model.state;
    const call = session === undefined ? undefined : this.#sessions[session]!.call(slot);
    const known = conditions.map((one) => {
      if (one.type !== 'revision' || one.revision >= 0) return one;
      return { ...one, revision: keys.get(toText(one.key)!)?.revision ?? 0 };
    });
    return { ...rest, if: known, ...(call && { call }) };
  }

  /** Sends requests in one turn of the event loop, and computes their expected results. */
  #ask(requests: readonly { readonly wishes: readonly Wish[]; readonly isRetry: boolean }[]): void {
    const node = this.node;
    const model = this.#model;
    const before = model.index;
    const replies = requests.map(({ wishes, isRetry }) => node.ask(wishes, isRetry));
    node.clock.endTurn();
    const isFull = node.refusal?.code === 'DLE_DISK_FULL';
    /** On a full disk, each write has its own batch, so no request waits for a later one. */
    const ends: number[] = [];
    const steps = requests.map(({ wishes, isRetry }, at) =>
      wishes.map((one) => {
        this.#sent.push(one);
        const step = model.evaluate(one, isRetry, node.clock.now());
        const isRefused = step.next !== undefined && isFull && !step.onlyDeletes;
        if (step.next !== undefined && !isRefused) model.add(step.next);
        ends[at] = model.index;
        return isRefused ? undefined : step;
      }),
    );
    // The log refuses the whole batch.
    const isRefused = node.refusal !== undefined && !isFull && model.index > before;
    if (isRefused) model.cutAt(before);
    for (const [at, reply] of replies.entries()) {
      const own = isRefused ? steps[at]!.map(() => undefined) : steps[at]!;
      this.#asked.push({ reply, steps: own, index: isFull ? ends[at]! : model.index });
    }
  }

  async #askAgain(one: Wish, isRetry: boolean): Promise<void> {
    const listsKeys = one.do?.some(({ type }) => type === 'deleteRange' || type === 'closeSession');
    if (listsKeys === true) await this.#askAlone(one, isRetry);
    else this.#ask([{ wishes: [one], isRetry }]);
  }

  /** Used for transactions that list keys before they are evaluated, or close a session. */
  async #askAlone(one: Wish, isRetry = false): Promise<void> {
    await this.#quiet();
    this.#ask([{ wishes: [one], isRetry }]);
    await this.#quiet();
    for (const [at, { id }] of this.#sessions.entries()) {
      if (!this.#model.state.sessions.has(idOf({ session: id }))) await this.#openSession(at);
    }
  }

  /** Commits all entries and compares all answers. */
  async #quiet(): Promise<void> {
    const { node } = this;
    node.isQuick = true;
    await node.commit();
    await node.until(() => this.#asked.every(({ reply }) => reply.isSettled));
    await node.commit();
    node.isQuick = false;
    this.#check();
    expect(node.lastIndex).toBe(this.#model.index);
  }

  async #changeLeader(kept: number, restarts: boolean): Promise<void> {
    const { node } = this;
    const last = Math.min(node.store.appliedIndex + kept, node.lastIndex);
    await node.loseLead(kept);
    this.#model.cutAt(last);
    for (const { reply, steps } of this.#asked.splice(0)) {
      // Answers from before the change of leader are still compared.
      if (reply.answer !== undefined) this.#compare(reply, steps);
      else {
        const hasWritten = steps.some((step) => step?.next !== undefined);
        expect(reply.error!.effect).toBe(hasWritten ? 'unknown' : 'none');
      }
    }
    if (restarts) await node.restart();
    node.isQuick = true;
    await node.lead();
    await this.#sessionsAreKnown();
    node.isQuick = false;
    this.#model.index = node.lastIndex;
  }

  /**
   * A new leader refuses keys of sessions until it has loaded the sessions. This transaction waits
   * for that and writes nothing.
   */
  async #sessionsAreKnown(): Promise<void> {
    const { id } = this.#sessions[0]!;
    const refused = [put('a', '1', 'session'), { type: 'delete', key: sessionKey(id) } as const];
    const call = this.#sessions[0]!.call(8);
    for (let code = ''; code !== 'DLE_INVALID_ARGUMENT';) {
      code = await this.node.txn({ call, do: refused }).then(
        () => '',
        (thrown: DleError) => thrown.code,
      );
    }
  }

  /** Advances the clock, so that keys expire. */
  async #live(ms: number): Promise<void> {
    const { node } = this;
    await this.#quiet();
    node.isQuick = true;
    await node.live(ms);
    const { keys } = this.#model.state;
    // The model knows no key that has expired and is still stored, so it waits for their deletes.
    const mayHaveExpired = (): boolean =>
      [...keys].some(([name, { life }]) => {
        const isOver = life && 'since' in life && node.clock.now() - life.since >= life.ttlMs;
        return isOver && node.text(name) !== undefined;
      });
    const { refusal } = node;
    node.refusal = undefined;
    for (let round = 0; round < 40 && mayHaveExpired(); round++) await node.live(500);
    node.refusal = refusal;
    node.isQuick = false;
    const gone = [...keys].filter(([name]) => node.text(name) === undefined);
    for (const [, { life }] of gone) {
      if (life === undefined || !('since' in life))
        throw new Error('a key is gone that had no time');
      expect(node.clock.now() - life.since).toBeGreaterThanOrEqual(life.ttlMs);
    }
    this.#model.index = node.lastIndex;
    this.#model.expire(gone.map(([name]) => name));
  }

  async #openSession(at: number): Promise<void> {
    const { node } = this;
    const { refusal } = node;
    node.refusal = undefined;
    node.isQuick = true;
    const session = await node.openSession(600_000);
    this.#sessions[at] = session;
    node.isQuick = false;
    node.refusal = refusal;
    this.#model.index = node.lastIndex - 1;
    this.#model.openSession(idOf({ session: session.id }));
  }

  #check(): void {
    const { store } = this.node;
    const { keys } = this.#model.stateAt(store.appliedIndex);
    for (const name of new Set([...KEYS, ...keys.keys()])) {
      const found = store.getEntry(toBytes(name));
      const known = keys.get(name);
      expect(found && [toText(found.value), found.index]).toEqual(
        known && [known.value, known.revision],
      );
    }
    this.#asked = this.#asked.filter(({ reply, steps, index }) => {
      if (!reply.isSettled) return true;
      if (reply.answer !== undefined) expect(index).toBeLessThanOrEqual(store.appliedIndex);
      this.#compare(reply, steps);
      return false;
    });
  }

  #compare(reply: Reply, steps: Asked['steps']): void {
    if (steps.every((step) => step === undefined)) {
      expect(reply.error).toMatchObject({ message: 'refused', effect: 'none' });
      return;
    }
    if (reply.error !== undefined) throw reply.error;
    expect(reply.outcomes.map(plain)).toEqual(steps.map(expected));
  }
}

/** Converts an answer to the form of the model. */
function plain({ revision, outcome }: Reply['outcomes'][number]): unknown {
  const { failed, results, refusal } = outcome;
  if (refusal !== undefined) return { revision, refusal: refusal.code };
  return { revision, failed, results: results!.map(plainResult) };
}

function plainResult(result: OperationResult): unknown {
  if (!(result instanceof Object) || !('revision' in result)) return result;
  const { key: moved, value, revision } = result;
  const entry = { value: value && toText(value), revision };
  if (moved !== undefined) return { key: toText(moved), ...entry };
  return value && entry;
}

function expected(step: Expected | undefined): unknown {
  if (step === undefined) return { revision: 0, refusal: 'DLE_UNAVAILABLE' };
  const { revision, failed, results, refusal } = step;
  return refusal === undefined ? { revision, failed, results } : { revision, refusal };
}

it('matches the model while requests are refused, repeated and lost', async () => {
  const property = fc.property(fc.array(event, { minLength: 5, maxLength: 60 }), async (events) => {
    const run = new Run(await ScriptedNode.start());
    try {
      await run.begin();
      for (const one of events) await run.do(one);
      await run.end();
    } finally {
      await run.node.close();
    }
  });
  await fc.assert(property, { numRuns: rounds(60), endOnFailure: false });
});
