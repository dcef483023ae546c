// @module-tag long

import { join } from 'node:path';
import { expect, it } from 'vitest';
import { programOf } from '../api/declarations.mjs';
import { namesGone, reportOf } from '../api/report.mjs';
import { makeFolder } from './trees.mjs';

it('a report notices each kind of name that goes, and accepts new ones', () => {
  const root = makeFolder({
    'before.d.ts': `export const WORDS: 1;
      export class Store { static open(): void; get(): void; put(): void }
      export class Lock {}
      export interface Options { ttl?: number; old?: number }
      export type Code = 'A' | 'B';`,
    'after.d.ts': `export const NEW: 1;
      declare class Base { get(): void }
      export class Store extends Base { more(): void }
      declare class Lock {}
      export type { Lock };
      export type Options = { ttl?: number };
      export type Code = 'A' | 'C';`,
  });
  const entries = ['before', 'after'].map((file) => ({
    name: 'a',
    file: join(root, `${file}.d.ts`),
  }));
  const program = programOf(entries);
  const [before, after] = entries.map((entry) => reportOf(program, [entry]));
  expect(namesGone(before, after)).toEqual([
    "a type Code.'B'",
    'a type Options.old',
    'a value Lock',
    'a value Store.open',
    'a value Store.put',
    'a value WORDS',
  ]);
});
