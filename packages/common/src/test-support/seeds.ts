/**
 * Returns how many seeds, kills or faults a random test should try. `quick` is the number for a
 * quick run. The result grows with `DLE_TEST_EFFORT`; the nightly run sets it to 5.
 */
export function rounds(quick: number): number {
  // Read here, and not when the module loads: a browser has no `process`.
  const effort = Number(process.env.DLE_TEST_EFFORT ?? 1);
  return Math.max(1, Math.round(quick * effort));
}

/**
 * Returns `count` consecutive seeds. They are the same in each run with the same
 * `DLE_TEST_ROTATION`. Without it, as in CI, they begin at `first`.
 */
export function testSeeds(count: number, first: number = 1): number[] {
  const offset = (Number(process.env.DLE_TEST_ROTATION ?? 0) % 100_000) * 10_000;
  return Array.from({ length: count }, (_, at) => offset + first + at);
}

/**
 * Yields `testSeeds(count)`, and then the seeds from 1 to `mostFixed` until `isCovered`. A test can
 * thus demand rare events, which new seeds may miss.
 */
export function* coveringSeeds(
  count: number,
  mostFixed: number,
  isCovered: () => boolean,
): Generator<number> {
  const fresh = testSeeds(count);
  yield* fresh;
  for (let seed = 1; seed <= mostFixed && !isCovered(); seed++) {
    if (!fresh.includes(seed)) yield seed;
  }
}
