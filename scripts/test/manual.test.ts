import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { writeManual } from '../release/manual.ts';
import { makeFolder } from './trees.ts';

it('a package gets the pages that its README links to, and no dead link', () => {
  const root = makeFolder({
    'packages/a/README.md': '[`one`](../../docs/one.md#top) `f[0](x)` [web](https://example.org)',
    'docs/one.md': '[back](../packages/a/README.md) [two](two.md) ![it](one.png)',
    'docs/one.png': '',
    'docs/two.md': '',
  });
  writeManual(root, 'packages/a', join(root, 'out'), (path) => path.startsWith('packages/a/'));
  const read = (path: string) => readFileSync(join(root, 'out', path), 'utf8');
  expect(read('README.md')).toBe(
    '[`one`](manual/docs/one.md#top) `f[0](x)` [web](https://example.org)',
  );
  expect(read('manual/docs/one.md')).toBe(
    '[back](../../README.md) two (in the manual of the package `dle`) ![it](one.png)',
  );
  expect(readdirSync(join(root, 'out/manual/docs'))).toEqual(['one.md', 'one.png']);
});
