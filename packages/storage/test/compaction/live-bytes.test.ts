// @module-tag long

import { join } from 'node:path';
import { rounds, temporaryFolder } from '@dle/common/test-support';
import * as fc from 'fast-check';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { LogStore } from '../../src/index.js';
import { OPTIONS } from '../support/compacting.js';

let root: string;

beforeEach(() => {
  root = temporaryFolder(onTestFinished);
});

const KEYS = Array.from({ length: 40 }, (_, n) => `${n}`.repeat(1 + (n % 7) * (n % 5)));

const change = fc.record({
  key: fc.constantFrom(...KEYS),
  length: fc.option(fc.oneof(fc.nat(40), fc.nat(3_000)), { freq: 4 }),
});
const step = fc.oneof(
  { weight: 20, arbitrary: fc.record({ kind: fc.constant('write' as const), change }) },
  {
    weight: 10,
    arbitrary: fc.record({
      kind: fc.constant('batch' as const),
      changes: fc.array(change, { minLength: 1, maxLength: 30 }),
    }),
  },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant('compact' as const) }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('reopen' as const) }) },
);
type Step = typeof step extends fc.Arbitrary<infer T> ? T : never;
type Change = typeof change extends fc.Arbitrary<infer T> ? T : never;

/** A store with the length of each value. */
class Counted {
  readonly #directory: string;
  readonly #lengths = new Map<string, number>();
  readonly #compression: boolean;
  #store: LogStore | undefined;

  constructor(directory: string, compression: boolean) {
    this.#directory = directory;
    this.#compression = compression;
  }

  /** A start counts the bytes anew, from the hint files. */
  async open(): Promise<void> {
    const before = this.#store?.stats().liveBytes ?? 0;
    await this.#store?.close();
    const options = { ...OPTIONS, compression: this.#compression };
    this.#store = await LogStore.open(this.#directory, options);
    expect(this.#store.stats().liveBytes).toBe(before);
  }

  async do(step: Step): Promise<void> {
    const store = this.#store!;
    if (step.kind === 'write') await this.#write([step.change]);
    else if (step.kind === 'batch') await this.#write(step.changes);
    else if (step.kind === 'compact') await store.compact();
    else await this.open();
  }

  check(): void {
    let live = 0;
    for (const [key, length] of this.#lengths)
      live += Math.ceil((36 + key.length + length) / 8) * 8;
    const { liveBytes, keys } = this.#store!.stats();
    expect(keys).toBe(this.#lengths.size);
    if (!this.#compression) expect(liveBytes).toBe(live);
    expect(liveBytes).toBeLessThanOrEqual(live);
    expect(liveBytes).toBeGreaterThanOrEqual(16 * keys);
  }

  async close(): Promise<void> {
    await this.#store?.close();
  }

  async #write(changes: readonly Change[]): Promise<void> {
    for (const { key, length } of changes) {
      if (length === null) this.#lengths.delete(key);
      else this.#lengths.set(key, length);
    }
    await this.#store!.batch(
      changes.map(({ key, length }) =>
        length === null
          ? { type: 'del', key }
          : { type: 'put', key, value: new Uint8Array(length).fill(length) },
      ),
    );
  }
}

describe.each([false, true])('liveBytes with compression: %s', (compression) => {
  it('is always the size of the newest records of all keys', async () => {
    let round = 0;
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 120, size: 'max' }), async (steps) => {
        const counted = new Counted(join(root, `${round++}`), compression);
        await counted.open();
        try {
          for (const each of steps) {
            await counted.do(each);
            counted.check();
          }
          await counted.open();
          counted.check();
          await counted.do({ kind: 'batch', changes: KEYS.map((key) => ({ key, length: null })) });
          counted.check();
        } finally {
          await counted.close();
        }
      }),
      { numRuns: rounds(4) },
    );
  });
});
