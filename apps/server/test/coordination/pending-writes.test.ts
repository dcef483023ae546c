import { toBytes } from '@dle/common';
import { Dice } from '@dle/common/testing';
import { expect, it } from 'vitest';
import { type PendingWrite, PendingWrites } from '../../src/state/pending-writes.js';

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
