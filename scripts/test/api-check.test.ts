// @module-tag long

import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { breaksBetween, namesGone } from '../api/breaks.ts';
import { programOf } from '../api/declarations.ts';
import { pageOf } from '../api/page.ts';
import { signaturesOf } from '../api/signatures.ts';
import { makeFolder } from './trees.ts';

it('the check notices each kind of name that goes, and accepts new ones', () => {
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
  const [before, after] = entries.map((entry) =>
    signaturesOf(program, [entry]).map(({ line }) => line),
  );
  const gone = [
    "Code.'B'",
    'Options.old',
    'Store.open',
    'Store.put',
    'export a value Lock',
    'export a value WORDS',
  ];
  expect(namesGone(before, after).sort()).toEqual(gone.map((name) => `${name} is gone`));
});

it('the signatures show a changed parameter, result or hidden type, and no internals', () => {
  const root = makeFolder({
    'before.d.ts': `interface Options { ttl?: number }
      interface Unused { size: number }
      export function open(options: Options): void;
      export const LIMIT: number;
      export class Store<Value> {
        get(key: string): Value;
        count(): number;
        /** Closes it. */
        close(): void;
        log: string;
      }
      export {};`,
    'after.d.ts': `interface Options { ttl: number }
      interface Unused { size: string }
      export function open(options: Options): void;
      export const LIMIT: bigint;
      export class Store<Value extends object> {
        #private;
        /** Closes the store. */
        close(): void;
        get(key: number): Value;
        count(): Promise<number>;
        /** @internal */
        log: string;
        /** Runs sooner. @internal */
        hurry(): void;
        has(): boolean;
      }
      export {};`,
  });
  const entries = ['before', 'after'].map((name) => ({
    name: 'a',
    file: join(root, `${name}.d.ts`),
  }));
  const program = programOf(entries);
  const [before, after] = entries.map((entry) =>
    signaturesOf(program, [entry]).map(({ line }) => line),
  );
  const changed = before.filter((line) => !after.includes(line));
  expect(changed.sort()).toEqual([
    'LIMIT: number',
    'Options { ttl?: number; }',
    'Store class<Value>',
    'Store { count(): number; }',
    'Store { get(key: string): Value; }',
    'Store { log: string; }',
  ]);
  expect(after.join()).not.toMatch(/hurry|private/);
});

/** @param source has `«before|after»` at each change */
function breaksIn(source: string) {
  const files = ['$1', '$2'].map(
    (side) => `${source.replace(/«(.*?)\|(.*?)»/g, side)}; export {};`,
  );
  const root = makeFolder({ 'before.d.ts': files[0], 'after.d.ts': files[1] });
  const entries = ['before', 'after'].map((name) => ({
    name: 'a',
    file: join(root, `${name}.d.ts`),
  }));
  const program = programOf(entries);
  const [before, after] = entries.map((entry) =>
    signaturesOf(program, [entry]).flatMap(({ line, isUsable }) => (isUsable ? [line] : [])),
  );
  return breaksBetween(before, after).sort();
}

it('a newly required option or argument is a break', () => {
  const breaks = breaksIn(`interface Hidden { ttl«?|»: number; «|size: number» }
    interface Base { id: number }
    export interface Options «|extends Base» { tls?: { ca: string; «|key: string» } | undefined }
    export type Change = { type: 'put'; «|value: string» } | { type: 'del' };
    export function open(options: Hidden«|, name: string»): void;
    export const close: (force«?|»: boolean) => void;
    export class Store { «|constructor(path: string);» get(options: { «|level: number» }): void }`);
  const paths =
    "Change<'put'>.value Hidden.size Hidden.ttl Options.id Options.tls.key Store(1) " +
    'Store.get(1).level close(1) open(2)';
  expect(breaks).toEqual(paths.split(' ').map((path) => `${path} is now required`));
});

it('both changes of RaftMember in 0.5.0 are breaks', () => {
  const breaks =
    breaksIn(`export interface ReplicatedState { snapshot(«|context?: object»): string }
    export interface MemberStatus { readonly leader: string; «|readonly spareVoters: number» }`);
  expect(breaks).toEqual([
    'MemberStatus.spareVoters is now required',
    'ReplicatedState.snapshot(1) is a new argument for a function of a program',
  ]);
});

it('an addition that a program can ignore is no break', () => {
  const breaks = breaksIn(`interface Whole { run(): void; «|stop(): void» }
    export interface Backend extends Pick<Whole, 'run'>, Partial<Omit<Whole, 'run'>> {}
    export interface Options { ttl«|?»: number; «|tls?: { ca: string }; done?(code: number): void» }
    «|export interface Fresh { id: number }»
    export type Change = «|{ type: 'move'; to: string } |» { type: 'put' } | { type: 'del' };
    «|export function open(path: string, mode: number): void;»
    export function open(path: string): void;
    export class Store { get(«|options?: { level: number }»): void; «|has(key: string): void» }`);
  expect(breaks).toEqual([]);
});

it('the API page has a sentence for each name, hides internals, and reports a name without one', () => {
  const root = makeFolder({
    'a.d.ts': `/** A store of \`a. b\`. More. */
      export class Store {
        /** Opens it. */ static open(path: string, options?: object): Store;
        /** Applies it. @internal */ apply(): void;
        private secret;
        close(): void;
      }
      /** @internal */ export function parse(): void;
      /** no sentence */ export interface Options {}`,
  });
  const entries = [{ name: 'a', file: join(root, 'a.d.ts') }];
  const { text, undescribed } = pageOf(programOf(entries), entries);
  expect(text).toContain('A store of `a. b`.\n\n- `Store.open(path, options?)`: Opens it.\n');
  expect(text).not.toMatch(/apply|secret|parse/);
  expect(undescribed).toEqual(['a Store.close', 'a Options']);
});

it('the reference leads with the names for applications, and has no internals', {
  tags: 'release',
}, () => {
  const folder = makeFolder({});
  const script = join(import.meta.dirname, '../api/reference.ts');
  execFileSync(process.execPath, [script, 'packages/storage', folder]);
  const first = readFileSync(join(folder, 'README.md'), 'utf8');
  const [leading, blocks] = first.split('## Building blocks');
  expect(blocks).toContain('@dle/storage/testing');
  expect(leading).not.toContain('MemVfs');
  const [, file] = leading.match(/\[`LogStore`\]\(([^#]+)#/) ?? [];
  const page = readFileSync(join(folder, file), 'utf8');
  expect(page).toContain('getManyInto');
  expect(page).not.toMatch(/reachesSegment|ColdReads|setFloor/);
});
