import { SeededRandom, toBytes } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import { expect, it } from 'vitest';
import { Changes } from '../../src/state/keyspace/changes.js';
import type { PlainChange } from '../../src/state/keyspace/packed-changes.js';

type Change = PlainChange & { readonly isSpecial?: boolean };

function textOf({ key, value, lifetime, isStored, isParked }: Change): string {
  const { clock, due, expiresAt } = lifetime ?? {};
  const flags = [isStored, isParked];
  return [latin1(key), value && latin1(value), clock, due, expiresAt, flags].map(String).join();
}

it('keeps the last change of each key as a map does, packed or not', () => {
  const random = new SeededRandom(1);
  const below = (limit: number): number => random.nextUint32() % limit;
  const changes = new Changes<Change>({
    plainOf: (change) => (change.isSpecial ? undefined : change),
    changeOf: (plain) => plain,
  });
  const model = new Map<string, string>();
  const values = [undefined, 0, 3, 4_000, 4_096, 5_000].map(
    (length) => length && toBytes(`${length}`.padEnd(length, '.')),
  );
  // The same keys are written so often that the removed changes are dropped.
  for (let round = 0; round < 50_000; round++) {
    const text = `key ${below(9_000)}`;
    const key = toBytes(text);
    const [value, due] = [values[below(values.length)], 2 ** 45 + round];
    const lifetime = [
      undefined,
      { clock: 'slow', due },
      { clock: 'real', due, expiresAt: 7 },
    ] as const;
    const change = {
      key,
      value: value === 0 ? new Uint8Array(0) : value,
      lifetime: lifetime[below(3)],
      isStored: below(2) === 0,
      isParked: below(2) === 0,
      isSpecial: below(20) === 0,
    };
    const [found, before] = [changes.get(text, key), changes.set(text, change)];
    const isSame = [found, before].every((one) => (one && textOf(one)) === model.get(text));
    if (!isSame) expect.fail(`${text} differs in round ${round}`);
    model.set(text, textOf(change));
  }
  expect(changes.size).toBe(model.size);
  expect(changes.objects.size).toBeLessThan(model.size);
  const expected = [...model.values()].sort().join('\n');
  expect([...changes.values()].map(textOf).sort().join('\n') === expected).toBe(true);
  expect([...changes.drain()].map(textOf).sort().join('\n') === expected).toBe(true);
});
