/** Items that are available without waiting. `next` returns `undefined` after the last item. */
export interface Chunk<Item> {
  next(): Item | undefined;
}

type Items<Item> = AsyncGenerator<Item, void, undefined>;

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
  const items = itemsOf(chunks, position);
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
  items.next = () => {
    try {
      const value = waiting === 0 ? position.chunk?.next() : undefined;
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
