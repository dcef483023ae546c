import { expect, it } from 'vitest';
import { KINDS, LOADS } from './loads.js';
import { tagOf } from './table.js';

const COLUMNS = { mib: [256, 512], hasTls: [false, true], ...KINDS };

it('the loads of a release run have each pair of values', () => {
  const chosen = COLUMNS.mib.flatMap((mib) =>
    COLUMNS.hasTls.flatMap((hasTls) =>
      LOADS.filter((load) => tagOf(mib, hasTls, load) !== 'soak').map((load) =>
        Object.entries({ mib, hasTls, ...load }).map(String),
      ),
    ),
  );
  const columns = Object.entries(COLUMNS).map(([name, all]) => all.map((one) => `${name},${one}`));
  const pairs = columns.flatMap((column, at) =>
    column.flatMap((one) =>
      columns.slice(at + 1).flatMap((later) => later.map((two) => [one, two])),
    ),
  );
  expect(pairs).toHaveLength(157);
  const missing = pairs.filter(
    (pair) => !chosen.some((row) => pair.every((one) => row.includes(one))),
  );
  expect(missing).toEqual([]);
});
