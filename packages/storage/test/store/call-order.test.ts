import { rounds, turns } from '@dle/common/test-support';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { DELETE_KEY, type KeyRange, type LogStore } from '../../src/index.js';
import { Machine } from '../support/logs.js';
import { SortedModel, shown } from '../support/sorted-model.js';
import { crashStore, openStore } from '../support/stores.js';

const keys = fc.uint8Array({ maxLength: 2, max: 4 });
const values = fc.uint8Array({ maxLength: 2, max: 1 });
const changes = fc.record({ key: keys, value: fc.option(values, { nil: undefined }) });
const bounds = fc.oneof(
  { weight: 9, arbitrary: keys },
  // Longer than any key.
  { weight: 1, arbitrary: keys.map((key) => Buffer.concat([key], 5_000)) },
);
const ranges: fc.Arbitrary<KeyRange> = fc.record(
  { prefix: keys.map((key) => key.subarray(1)), gt: bounds, lte: bounds, reverse: fc.boolean() },
  { requiredKeys: [] },
);
const kind = <Type extends string>(type: Type) => fc.constant(type);
const calls = fc.oneof(
  fc.record({ type: kind('write'), change: changes, isDurable: fc.boolean() }),
  fc.record({ type: kind('batch'), changes: fc.array(changes, { maxLength: 80, size: 'max' }) }),
  fc.record({ type: kind('update'), change: changes }),
  fc.record({ type: kind('batchIf'), expected: changes, change: changes }),
  fc.record({ type: kind('clear'), range: ranges, limit: fc.oneof(fc.constant(-1), fc.nat(12)) }),
  fc.record({ type: kind('clearSnapshot'), range: ranges }),
  fc.record({ type: kind('flush') }),
  fc.record({ type: kind('wait'), turns: fc.nat(6) }),
);
type Call = typeof calls extends fc.Arbitrary<infer One> ? One : never;
type Change = typeof changes extends fc.Arbitrary<infer One> ? One : never;

const operationOf = ({ key, value }: Change) =>
  value === undefined ? { type: 'del' as const, key } : { type: 'put' as const, key, value };
const hex = (value: Uint8Array | undefined) => value && Buffer.from(value).toString('hex');

/** Starts `call` without waiting for it, and changes `model` at once. Resolves if it is durable. */
async function start(store: LogStore, model: SortedModel, call: Call): Promise<boolean> {
  const apply = ({ key, value }: Change) =>
    value === undefined ? model.delete(key) : model.put(key, value);
  switch (call.type) {
    case 'write': {
      const { key, value } = call.change;
      const options = { durability: call.isDurable ? 'flush' : 'none' } as const;
      apply(call.change);
      await (value === undefined ? store.del(key, options) : store.put(key, value, options));
      return call.isDurable;
    }
    case 'batch':
      call.changes.forEach(apply);
      await store.batch(call.changes.map(operationOf));
      return call.changes.length > 0;
    case 'update': {
      const { key, value } = call.change;
      const expected = hex(model.get(key));
      apply(call.change);
      await store.update(key, (found) => {
        expect(hex(found)).toBe(expected);
        return value ?? DELETE_KEY;
      });
      return value !== undefined;
    }
    case 'batchIf': {
      const { key, value } = call.expected;
      const isMet = hex(model.get(key)) === hex(value);
      if (isMet) apply(call.change);
      const condition = value === undefined ? { key, absent: true as const } : { key, value };
      expect(await store.batch([operationOf(call.change)], { if: condition })).toBe(isMet);
      return isMet;
    }
    case 'clear': {
      const range = { ...call.range, limit: call.limit };
      const cleared = model.pairs(range);
      for (const [key] of cleared) model.delete(key);
      await store.clear(range);
      return cleared.length > 0;
    }
    case 'clearSnapshot': {
      using snapshot = store.snapshot();
      await using listed = store.keys({ ...call.range, snapshot });
      for (const key of listed.nextvSync(1_000)) model.delete(key);
      await store.clear({ ...call.range, snapshot });
      return false;
    }
    default:
      await store.flush();
      return true;
  }
}

it('calls take effect in their order and whole, although none waits for the one before', async () => {
  const scenarios = fc.record({
    all: fc.array(calls, { maxLength: 40, size: 'max' }),
    // Small segments make a clear record of all but the smallest clears.
    segmentSize: fc.constantFrom(4_096, 16_384, 1024 ** 2),
    end: fc.constantFrom('close', 'flush', 'crash'),
    seed: fc.nat(),
  });
  await fc.assert(
    fc.property(scenarios, async ({ all, segmentSize, end, seed }) => {
      const machine = new Machine(seed);
      let store = await openStore(machine, { segmentSize });
      const model = new SortedModel();
      const states = [shown(model.pairs())];
      let durable = 0;
      const started: Promise<void>[] = [];
      for (const call of all) {
        if (call.type === 'wait') {
          await turns(call.turns);
          continue;
        }
        const done = start(store, model, call);
        const count = states.push(shown(model.pairs())) - 1;
        const noted = done.then((isDurable) => {
          if (isDurable && !machine.vfs.down) durable = Math.max(durable, count);
        });
        // It is awaited below, unless the machine crashes.
        noted.catch(() => undefined);
        started.push(noted);
      }
      const earliest = end === 'crash' ? durable : states.length - 1;
      if (end === 'flush') await store.flush();
      else if (end === 'crash') store = await crashStore(machine);
      else store = await store.close().then(() => openStore(machine));
      const found = shown(await store.iterator().all());
      expect(states.slice(earliest)).toContainEqual(found);
      if (end !== 'crash') await Promise.all(started);
      await store.close();
    }),
    { numRuns: rounds(60) },
  );
});
