import { rounds, testSeeds } from '@dle/common/test-support';
import { Dice } from '@dle/common/testing';
import { expect, test } from 'vitest';
import type { StringHead } from '../src/strings/head.js';
import { Page } from '../src/strings/page.js';
import { PagedString, recordOfPage } from '../src/strings/paged-string.js';

/** A string that is encoded and decoded between its steps. */
class Stored {
  readonly records = new Map<number, Uint8Array>();
  string: PagedString;
  reads = 0;
  work = 0;
  readonly #host;

  constructor(pageBytes: number, base: Uint8Array) {
    const record = (number: number) => {
      this.reads++;
      return this.records.get(number);
    };
    const spend = (work: number): void => {
      this.work += work;
    };
    this.#host = { record, base, spend, changing: () => {} };
    this.string = PagedString.create(pageBytes, base.length, this.#host);
  }

  save(written: (number: number, record: Uint8Array) => void = () => {}): StringHead {
    const head = this.string.save((number, record) => {
      written(number, record);
      this.records.set(number, record);
    });
    this.string = new PagedString(head, this.#host);
    return head;
  }
}

function someBytes(dice: Dice, length: number): Buffer {
  const choices = dice.pick([[0], [0, 0, 0, 7], [1, 2, 255]]);
  return Buffer.from(Array.from({ length }, () => dice.pick(choices)));
}

function whole(page: Page | undefined, size: number): number[] | undefined {
  return page && Array.from({ length: size }, (_, at) => page.byteAt(at));
}

test.for([1, 3, 16])('a string with pages of %i bytes behaves as one buffer', (size) => {
  for (const seed of testSeeds(rounds(4), 0)) {
    const dice = new Dice(seed, size);
    let model = someBytes(dice, dice.pick([0, 50, 700]));
    const stored = new Stored(size, Buffer.from(model));
    for (let step = 0; step < 100; step++) {
      const { string } = stored;
      // Far enough for several pages of the directory.
      const offset = dice.magnitude(10_000 * size) - 1;
      const bytes = someBytes(dice, dice.magnitude(40));
      model = Buffer.concat([model], Math.max(model.length, offset + bytes.length));
      model.set(bytes, offset);
      string.grow(model.length);
      string.write(offset, bytes);
      if (dice.chance(0.01)) string.absorbBase();
      const start = dice.magnitude(model.length) - 1;
      const end = dice.between(start, model.length);
      const isSame = model.subarray(start, end).equals(string.read(start, end));
      expect(isSame && string.byteAt(start) === model[start], `seed ${seed}`).toBe(true);
      if (dice.chance(0.5)) continue;
      stored.save((number, record) => {
        if (number % 2 === 0) return;
        const old = stored.records.get(number);
        expect(whole(Page.before(record, size), size)).toEqual(whole(old && Page.read(old), size));
      });
    }
    const { contentBytes, pageCount } = stored.save();
    const pages = [...stored.records].filter(([number]) => number % 2 === 1);
    expect(pageCount).toBe(pages.length);
    expect(contentBytes).toBe(pages.reduce((sum, [, page]) => sum + Page.contentBytes(page), 0));
    expect(model.equals(stored.string.read(0, model.length))).toBe(true);
  }
});

test('a range reads the directory and the pages that exist, and a byte reads one page', () => {
  const stored = new Stored(512, Buffer.alloc(0));
  stored.string.grow(2 ** 29);
  for (const offset of [5, 2 ** 28, 2 ** 29 - 1]) stored.string.write(offset, Buffer.of(1));
  stored.save();
  expect(stored.string.byteAt(2 ** 28)).toBe(1);
  expect(stored.reads).toBe(1);
  const starts = Array.from(stored.string.parts(0, 2 ** 29), ({ start }) => start);
  expect(starts).toEqual([5, 2 ** 28, 2 ** 29 - 1]);
  expect(stored.reads).toBe(256 + 3);
});

test('a missing page does not look like zeros', () => {
  const stored = new Stored(4, Buffer.alloc(0));
  stored.string.grow(100);
  stored.string.write(41, Buffer.of(1));
  stored.save();
  stored.records.delete(recordOfPage(10));
  expect(() => stored.string.byteAt(41)).toThrow('page 10 is missing');
  expect(() => stored.string.read(0, 100)).toThrow('page 10 is missing');
});

test('zeros count as work although they need no page, so that a long step is noticed', () => {
  const zeros = Buffer.alloc(1_000_000);
  const written = new Stored(512, Buffer.alloc(0));
  written.string.write(0, zeros);
  const absorbed = new Stored(512, zeros);
  absorbed.string.absorbBase();
  for (const { string, work } of [written, absorbed]) {
    expect(string.pageCount).toBe(0);
    expect(work).toBeGreaterThanOrEqual(zeros.length);
  }
});
