import { describe, expect, it } from 'vitest';
import { type Chunk, OneByOne, sourceOf } from '../../src/base/one-by-one.js';

/** Returns the items of the chunks. An error among them is thrown. */
function itemsOf(...chunks: (number | Error)[][]) {
  const source = { isClosed: false };
  async function* all(): AsyncGenerator<Chunk<number>, void, undefined> {
    try {
      for (const chunk of chunks) {
        const next = (): number | undefined => {
          const item = chunk.shift();
          if (Error.isError(item)) throw item;
          return item;
        };
        yield { next };
      }
    } finally {
      source.isClosed = true;
    }
  }
  return { items: new OneByOne(sourceOf(all())), source };
}

const END = { value: undefined, done: true };

describe('the items of chunks', () => {
  it('keep their order if calls overlap', async () => {
    const { items } = itemsOf([1], [], [2, 3, 4], [5]);
    await items.next();
    const second = items.next();
    const results = [second, items.next(), items.next(), second.then(() => items.next())];
    expect((await Promise.all(results)).map(({ value }) => value)).toEqual([2, 3, 4, 5]);
    expect(await items.next()).toEqual(END);
  });

  it('end at once with `return`, which closes the source', async () => {
    const { items, source } = itemsOf([1, 2, 3, 4]);
    await items.next();
    expect(await Promise.all([items.return(), items.next()])).toEqual([END, END]);
    expect(await items.next()).toEqual(END);
    expect(source.isClosed).toBe(true);
  });

  it('end with an error in a chunk, which closes the source', async () => {
    const { items, source } = itemsOf([1, new Error('cut off'), 3]);
    await items.next();
    await expect(items.next()).rejects.toThrow('cut off');
    expect(await items.next()).toEqual(END);
    expect(source.isClosed).toBe(true);
  });
});

it('a mapping keeps the order of overlapping calls, and its error closes the source', async () => {
  const { items, source } = itemsOf([1, 2], [3, 4]);
  const mapped = OneByOne.mapped(items, (item) => {
    if (item === 4) throw new Error('cannot decode');
    return item === 1 ? Promise.resolve(10) : 10 * item;
  });
  const results = await Promise.all([mapped.next(), mapped.next(), mapped.next()]);
  expect(results.map(({ value }) => value)).toEqual([10, 20, 30]);
  await expect(mapped.next()).rejects.toThrow('cannot decode');
  expect([source.isClosed, await mapped.next()]).toEqual([true, END]);
});
