import { setImmediate } from 'node:timers/promises';
import { rounds } from '@dle/common/test-support';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  type BatchOperation,
  type Change,
  type Condition,
  DELETE_KEY,
  type LogStore,
} from '../../src/index.js';
import { Machine } from '../support/logs.js';
import { crashStore, openStore, textOf } from '../support/stores.js';

/** Simulates a program without types. */
const anything = (value: unknown): never => value as never;

const INVALID = expect.objectContaining({ code: 'DLE_INVALID_ARGUMENT', effect: 'none' });

const increment: Change = (value) => String(Number(textOf(value) ?? 0) + 1);

/** Above this size, one turn appends several batches. */
const GATHERED_BYTES = 1024 * 1024;

describe('an update', () => {
  it('of a counter is never lost, however many run at once', async () => {
    const machine = new Machine();
    const store = await openStore(machine);
    const results = await Promise.all(
      Array.from({ length: 1_000 }, () => store.update('n', increment)),
    );
    expect(results.map(textOf)).toEqual(results.map((_, at) => `${at + 1}`));
    const others = [store.put('n', '5'), store.update('n', increment), store.del('n')];
    await Promise.all([...others, store.update('n', increment)]);
    expect(textOf(store.getSync('n'))).toBe('1');
    const again = await crashStore(machine);
    expect(textOf(again.getSync('n'))).toBe('1');
    await again.close();
  });

  it('starts without a value after a clear, and loses no other update', async () => {
    const store = await openStore(new Machine());
    const results: Promise<Uint8Array | undefined>[] = [];
    const clears: Promise<void>[] = [];
    for (let turn = 0; turn < 50; turn++) {
      for (let n = 0; n < 5; n++) results.push(store.update('n', increment));
      if (turn % 7 === 3) clears.push(store.clear({ prefix: 'n' }));
      await setImmediate();
    }
    await Promise.all(clears);
    const counts = (await Promise.all(results)).map((value) => Number(textOf(value)));
    const restarts = counts.filter((count, at) => count !== (counts[at - 1] ?? 0) + 1);
    expect(new Set(restarts)).toEqual(new Set([1]));
    expect(restarts.length).toBeLessThanOrEqual(clears.length);
    await store.close();
  });

  it('deletes the key, or leaves it absent, if the function returns DELETE_KEY', async () => {
    const store = await openStore(new Machine());
    const { lastIndex } = store.stats();
    expect(await store.update('n', () => DELETE_KEY)).toBeUndefined();
    expect(await store.update('n', (missing) => missing)).toBeUndefined();
    expect(store.stats().lastIndex).toBe(lastIndex);
    await store.put('n', '1');
    expect(await store.update('n', () => DELETE_KEY)).toBeUndefined();
    expect(store.has('n')).toBe(false);
    await store.close();
  });

  it('does not delete the key if the function returns nothing', async () => {
    const store = await openStore(new Machine());
    const put = store.put('n', '1');
    // @ts-expect-error: the function must return a value.
    await expect(store.update('n', () => {})).rejects.toEqual(INVALID);
    await put;
    expect(textOf(store.getSync('n'))).toBe('1');
    await store.close();
  });

  it('that fails writes nothing, and does not affect later writes', async () => {
    const store = await openStore(new Machine());
    await store.put('n', '1');
    const error = new Error('of the caller');
    const failing: [unknown, unknown][] = [
      [
        () => {
          throw error;
        },
        error,
      ],
      [async () => '2', INVALID],
      [() => 2, INVALID],
      [() => null, INVALID],
      ['2', INVALID],
      [() => 'x'.repeat(2 ** 27 + 1), expect.objectContaining({ code: 'DLE_VALUE_TOO_LARGE' })],
    ];
    for (const [change, expected] of failing) {
      await expect(store.update('n', anything(change))).rejects.toEqual(expected);
    }
    expect(textOf(await store.update('n', increment))).toBe('2');
    await store.close();
    await expect(store.update('n', increment)).rejects.toMatchObject({ code: 'DLE_CLOSED' });
  });

  it('does not overwrite a value that its own function has written', async () => {
    const store = await openStore(new Machine());
    const inner: Promise<void>[] = [];
    const change: Change = () => {
      inner.push(store.put('n', 'inner'));
      return 'outer';
    };
    await expect(store.update('n', change)).rejects.toEqual(INVALID);
    await Promise.all(inner);
    expect(textOf(store.getSync('n'))).toBe('inner');
    await store.close();
  });

  it('copies its arguments, so that the caller can change them', async () => {
    const store = await openStore(new Machine());
    const key = Buffer.from('n');
    await store.put('n', 'abc');
    const [value, kept] = [new Uint8Array(Buffer.from('xyz')), Buffer.from('n')];
    const update = store.update(key, (present) => {
      // The store reuses one buffer to encode string keys.
      expect(store.has('another key')).toBe(false);
      present!.fill(0);
      return value;
    });
    key.fill(0);
    value.fill(0);
    expect(textOf(await update)).toBe('xyz');
    expect(textOf(store.getSync(kept))).toBe('xyz');
    await store.close();
  });
});

/** Writes that depend on a pending value of `n`. */
const DEPENDENT: Record<string, (store: LogStore) => Promise<unknown>> = {
  update: (store) => store.update('n', (value) => `${textOf(value)} and more`.padEnd(2_000)),
  batch: (store) => {
    const value = 'more'.padEnd(2_000);
    return store.batch([{ type: 'put', key: 'n', value }], { if: { key: 'n', value: '7' } });
  },
};
it.each(Object.entries(DEPENDENT))(
  'fails with the earlier write that it depends on: %s',
  async (_, write) => {
    const machine = new Machine(1, { capacityBytes: 300_000 });
    const store = await openStore(machine, { compaction: { automatic: false } });
    await store.put('n', '1');
    // These two writes are in one batch that does not fit on the disk. The dependent write alone
    // would fit.
    const refused = [
      store.put('n', '7'),
      store.put('large', Buffer.alloc(GATHERED_BYTES - 1_000)),
      write(store),
    ];
    for (const result of await Promise.allSettled(refused)) {
      expect(result).toMatchObject({ status: 'rejected', reason: { code: 'DLE_DISK_FULL' } });
    }
    expect(textOf(store.getSync('n'))).toBe('1');
    await store.close();
  },
);

describe('a batch with a condition', () => {
  const put: BatchOperation[] = [{ type: 'put', key: 'user', value: 'Anna' }];

  it('is applied only if it is met, and the result says so', async () => {
    const store = await openStore(new Machine());
    const absent = { key: 'user', absent: true } as const;
    const at = await Promise.all([1, 2, 3].map(() => store.batch(put, { if: absent })));
    expect(at).toEqual([true, false, false]);
    const both = [absent, { key: 'other', absent: true }] as const;
    expect(await store.batch(put, { if: both })).toBe(false);
    const isAnna: Condition = { key: 'user', value: 'Anna' };
    expect(await store.batch([], { if: isAnna })).toBe(true);
    expect(await store.batch([{ type: 'del', key: 'user' }], { if: [isAnna, both[1]] })).toBe(true);
    expect(await store.batch([], { if: isAnna })).toBe(false);
    expect(await store.batch(put, { if: [] })).toBe(true);
    expect(await store.batch(put)).toBeUndefined();
    await store.close();
  });

  it('is refused if the condition is undefined or invalid', async () => {
    const store = await openStore(new Machine());
    const wrong = [
      undefined,
      null,
      'user',
      { key: 'user' },
      { key: 'user', value: undefined },
      { key: 'user', absent: false },
      { key: 'user', absent: true, value: '' },
      { key: 'user', equals: 'Anna' },
      { value: 'Anna' },
      [undefined],
    ];
    for (const condition of wrong) {
      await expect(store.batch(put, { if: anything(condition) })).rejects.toEqual(INVALID);
    }
    const within = { ...put[0]!, if: { key: 'user', absent: true } };
    await expect(store.batch([within])).rejects.toEqual(INVALID);
    // Operations are checked first, so that a failed condition does not hide a mistake.
    const options = { if: { key: 'user', value: 'Anna' } };
    await expect(store.batch([anything({ type: 'pot' })], options)).rejects.toEqual(INVALID);
    expect(store.has('user')).toBe(false);
    await store.close();
  });
});

type Write =
  | { readonly type: 'put'; readonly key: string; readonly value: string }
  | { readonly type: 'del'; readonly key: string }
  | { readonly type: 'append' | 'remove'; readonly key: string }
  | {
      readonly type: 'batch';
      readonly operations: readonly BatchOperation[];
      readonly conditions: readonly Condition[] | undefined;
    }
  | { readonly type: 'flush' | 'turn' | 'wait' | 'crash' };

const keys = fc.constantFrom('a', 'b', 'c');
const values = fc.oneof(
  { weight: 20, arbitrary: fc.constantFrom('', '1', '2') },
  { weight: 1, arbitrary: fc.constant('x'.repeat(GATHERED_BYTES / 2)) },
);
const puts = fc.record({ type: fc.constant('put' as const), key: keys, value: values });
const deletes = fc.record({ type: fc.constant('del' as const), key: keys });
const conditions = fc.oneof(
  fc.record({ key: keys, value: values }),
  fc.record({ key: keys, absent: fc.constant(true as const) }),
);
const writes: fc.Arbitrary<Write> = fc.oneof(
  { weight: 4, arbitrary: puts },
  { weight: 2, arbitrary: deletes },
  {
    weight: 8,
    arbitrary: fc.record({
      type: fc.constantFrom('append' as const, 'remove' as const),
      key: keys,
    }),
  },
  {
    weight: 8,
    arbitrary: fc.record({
      type: fc.constant('batch' as const),
      operations: fc.array(fc.oneof(puts, deletes), { maxLength: 3 }),
      conditions: fc.option(fc.array(conditions, { maxLength: 2 }), { nil: undefined }),
    }),
  },
  {
    weight: 3,
    arbitrary: fc.record({ type: fc.constantFrom('flush', 'turn', 'wait', 'crash' as const) }),
  },
);

/** A store and its model. Each write is applied to both, and awaited later. */
class Run {
  readonly machine = new Machine();
  readonly model = new Map<string, string>();
  store!: LogStore;
  #pending: { readonly answer: Promise<unknown>; readonly expected: unknown }[] = [];

  async do(write: Write, durability: 'flush' | 'none'): Promise<void> {
    const { store, model } = this;
    const expectLater = (answer: Promise<unknown>, expected: unknown): void => {
      this.#pending.push({ answer, expected });
    };
    switch (write.type) {
      case 'del':
        model.delete(write.key);
        return expectLater(store.del(write.key, { durability }), undefined);
      case 'put':
        this.#apply(write);
        return expectLater(store.put(write.key, write.value, { durability }), undefined);
      case 'append':
      case 'remove': {
        const before = model.get(write.key);
        const after = write.type === 'remove' ? undefined : `${(before ?? '').slice(-5)}+`;
        const updated = store.update(
          write.key,
          (value) => {
            expect(textOf(value)).toBe(before);
            return after ?? DELETE_KEY;
          },
          { durability },
        );
        if (after === undefined) model.delete(write.key);
        else model.set(write.key, after);
        return expectLater(updated.then(textOf), after);
      }
      case 'batch': {
        const areMet = (write.conditions ?? []).every((condition) => {
          const expected = 'value' in condition ? condition.value : undefined;
          return model.get(String(condition.key)) === expected;
        });
        if (areMet) for (const operation of write.operations) this.#apply(operation);
        if (write.conditions === undefined) {
          return expectLater(store.batch(write.operations, { durability }), undefined);
        }
        const options = { durability, if: write.conditions };
        return expectLater(store.batch(write.operations, options), areMet);
      }
      case 'flush':
        return expectLater(store.flush(), undefined);
      case 'turn':
        return setImmediate();
      default:
        await this.#settle();
        if (write.type === 'crash') {
          await store.flush();
          this.store = await crashStore(this.machine);
        }
    }
  }

  async end(): Promise<void> {
    await this.#settle();
    await this.store.close();
  }

  #apply(operation: BatchOperation): void {
    if (operation.type === 'del') this.model.delete(String(operation.key));
    else this.model.set(String(operation.key), String(operation.value));
  }

  async #settle(): Promise<void> {
    const pending = this.#pending.splice(0);
    const answers = await Promise.all(pending.map(({ answer }) => answer));
    expect(answers).toEqual(pending.map(({ expected }) => expected));
    const found = await this.store.iterator().all();
    expect(found.map((pair) => pair.map(textOf))).toEqual([...this.model].sort());
  }
}

it('updates and conditions see all earlier writes, also unfinished ones, and no later ones', async () => {
  const steps = fc.array(fc.tuple(writes, fc.constantFrom('flush' as const, 'none' as const)), {
    maxLength: 60,
  });
  await fc.assert(
    fc.property(steps, async (all) => {
      const run = new Run();
      run.store = await openStore(run.machine);
      for (const [write, durability] of all) await run.do(write, durability);
      await run.end();
    }),
    { numRuns: rounds(50) },
  );
});
