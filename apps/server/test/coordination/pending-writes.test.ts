import { toBytes } from '@dle/common';
import { testSeeds } from '@dle/common/test-support';
import { Dice } from '@dle/common/testing';
import { newPut, type PutRequest, parseRequest, putRequest } from '@dle/protocol';
import { expect, it } from 'vitest';
import { type PendingWrite, PendingWrites } from '../../src/state/records/pending-writes.js';
import { NOOP_KEY } from '../../src/state/records/system-keys.js';

it.each([10, 5_000])('pending writes of %i keys equal those in a Map', (keys) => {
  const dice = new Dice(keys);
  const writes = new PendingWrites();
  const model = new Map<string, PendingWrite>();
  const plain = (write: PendingWrite | undefined) =>
    write && `${write.key} ${write.value} ${write.index}`;
  let [index, applied] = [0, 0];
  for (let round = 0; round < 12; round++) {
    for (let left = dice.between(0, 4_000); left > 0; left--) {
      const name = String(dice.between(1, keys));
      // An entry can have several records.
      index += dice.between(0, 1);
      const value = dice.between(0, 3) === 0 ? undefined : toBytes(String(left));
      writes.add(toBytes(name), value, index);
      model.delete(name);
      model.set(name, { key: toBytes(name), value, index });
    }
    applied = round % 4 === 3 ? index : dice.between(applied, index);
    if (round === 7) writes.clear();
    else writes.removeUpTo(applied);
    for (const [name, write] of model) if (write.index <= applied) model.delete(name);
    const names = Array.from({ length: keys + 1 }, (_, at) => String(at));
    expect(names.map((name) => plain(writes.get(toBytes(name))))).toEqual(
      names.map((name) => plain(model.get(name))),
    );
    expect(writes.values().map(plain)).toEqual([...model.values()].map(plain));
  }
});

it.each(testSeeds(5))(
  'the newest write wins among puts, other records and refusals, seed %i',
  (seed) => {
    const dice = new Dice(seed);
    // Below the cluster version of coordination, clients may put the keys of the cluster.
    const keys = [
      NOOP_KEY,
      NOOP_KEY.subarray(0, 2),
      ...Array.from('abcdefgh', (key) => toBytes(key)),
    ];
    const writes = new PendingWrites();
    let newest = new Map<Uint8Array, number>();
    let [index, applied] = [0, 0];
    const next = (): Uint8Array => {
      const key = dice.pick(keys);
      newest.set(key, ++index);
      return key;
    };
    for (let round = 0; round < 1_000; round++) {
      const before = [index, new Map(newest)] as const;
      if (dice.chance(0.2)) writes.add(next(), undefined, index);
      const length = dice.between(1, 4);
      const some = Array.from({ length }, () => newPut(next(), NOOP_KEY.subarray(2)));
      const { control, raw } = putRequest(some);
      const { puts } = parseRequest(control, Buffer.concat(raw)) as PutRequest;
      writes.addPuts(puts, index - length + 1);
      if (dice.chance(0.2)) {
        [index, newest] = before;
        if (dice.chance(0.5)) writes.removeUpTo(applied);
        writes.removeFrom(index + 1);
      }
      if (dice.chance(0.3)) applied = dice.between(applied, index);
      writes.removeUpTo(applied);
      const key = dice.chance(0.6) ? NOOP_KEY : dice.pick(keys);
      const expected = newest.get(key) ?? 0;
      expect(writes.get(key)?.index ?? Math.min(expected, applied)).toBe(expected);
    }
    writes.removeUpTo(index);
    expect(writes.values()).toEqual([]);
  },
);
