/** Items that are available without waiting. `next` returns `undefined` after the last item. */
export interface Chunk<Item> {
  next(): Item | undefined;
}

type Items<Item> = AsyncGenerator<Item, void, undefined>;

/** Returns the next item of a `oneByOne` if it is there without waiting. */
const READY: unique symbol = Symbol('ready');

interface Ready<Item> {
  [READY]?: () => Item | undefined;
}

interface Position<Item> {
  /** The chunk whose items are being returned. */
  chunk: Chunk<Item> | undefined;
}

/**
 * Returns the items of all chunks. Only the first item of a chunk passes through the generator,
 * because a `yield` takes longer than all other work for an entry of a range.
 */
export function oneByOne<Item>(chunks: Items<Chunk<Item>>): Items<Item> {
  const position: Position<Item> = { chunk: undefined };
  const items: Items<Item> & Ready<Item> = itemsOf(chunks, position);
  const { next, return: end, throw: fail } = items;
  /** The number of `next` calls that wait for the generator. Later calls must not overtake them. */
  let waiting = 0;
  const settled = (): void => void waiting--;
  const inOrder = <Result>(result: Promise<Result>): Promise<Result> => {
    waiting++;
    return result.finally(settled);
  };
  items.return = (value) => inOrder(end.call(items, value));
  items.throw = (error) => inOrder(fail.call(items, error));
  const ready = (): Item | undefined => (waiting === 0 ? position.chunk?.next() : undefined);
  items[READY] = ready;
  items.next = () => {
    try {
      const value = ready();
      if (value !== undefined) return Promise.resolve({ value, done: false });
    } catch (thrown) {
      return items.throw(thrown);
    }
    return inOrder(next.call(items));
  };
  return items;
}

async function* itemsOf<Item>(chunks: Items<Chunk<Item>>, position: Position<Item>): Items<Item> {
  for await (const chunk of chunks) {
    position.chunk = chunk;
    try {
      for (let item = chunk.next(); item !== undefined; item = chunk.next()) yield item;
    } finally {
      position.chunk = undefined;
    }
  }
}

/**
 * Applies `map` to each item. Ends the source at once if the caller leaves the loop or `map`
 * throws.
 */
export function mapped<From, To>(
  source: Items<From> & Ready<From>,
  map: (item: From) => To | Promise<To>,
): AsyncGenerator<To, void, undefined> {
  const fail = async (thrown: unknown): Promise<never> => {
    await source.return();
    throw thrown;
  };
  const step = async (
    result: Promise<IteratorResult<From, void>>,
  ): Promise<IteratorResult<To, void>> => {
    const { done, value } = await result;
    if (done === true) return { done, value: undefined };
    try {
      const item = map(value as From);
      return { done: false, value: item instanceof Promise ? await item : item };
    } catch (thrown) {
      return fail(thrown);
    }
  };
  const next = (): Promise<IteratorResult<To, void>> => {
    try {
      const ready = source[READY]?.();
      if (ready === undefined) return step(source.next());
      const item = map(ready);
      if (!(item instanceof Promise)) return Promise.resolve({ done: false, value: item });
      return item.then((value) => ({ done: false, value }), fail);
    } catch (thrown) {
      return fail(thrown);
    }
  };
  return {
    next,
    return: () => step(source.return()),
    throw: (error: unknown) => step(source.throw(error)),
    [Symbol.asyncIterator]() {
      return this;
    },
    async [Symbol.asyncDispose]() {
      await source.return();
    },
  };
}
