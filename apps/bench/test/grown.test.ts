import { expect, it } from 'vitest';
import { parseCommandLine } from '../src/command-line.js';
import { withDataDirectory } from '../src/data-directory.js';
import type { GrownRow } from '../src/grown/grown-report.js';
import { measureGrown } from '../src/grown/measure-grown.js';

it('takes a cluster through its upkeep under load', {
  tags: 'long',
  timeout: 240_000,
}, async () => {
  const components = { signal: new AbortController().signal, progress() {}, keep() {} };
  const { tables } = await withDataDirectory(undefined, (directory) =>
    measureGrown(components, { keys: 2_000, seconds: 1, kinds: ['hashes'], directory }),
  );
  const served = (tables[0]!.rows as GrownRow[]).filter((row) => row.served > 0 && row.diskMb > 0);
  expect(served.map(({ phase }) => phase).join()).toBe(
    'steady,restart,backup,restore,plain copy of the files,new node',
  );
});

it('has two million sessions by default', async () => {
  const expected = { keys: 2_000_000, kinds: ['sessions'] };
  expect(await parseCommandLine(['grown', '--only', 'sessions'])).toMatchObject(expected);
  await expect(parseCommandLine(['grown', '--only', 'x'])).rejects.toThrow('unknown kind of data');
});
