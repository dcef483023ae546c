/** Items that are at hand. `next` returns `undefined` after the last one. */
export interface Batch<Item> {
  next(): Item | undefined;
}

type Items<Item> = AsyncGenerator<Item, void, undefined>;

interface Position<Item> {
  /** The batch whose items are being returned. */
  batch: Batch<Item> | undefined;
}

/**
 * Returns the items of all batches. Only the first item of a batch passes through the generator,
 * because a `yield` takes longer than all other work for an entry of a range.
 */
export function oneByOne<Item>(batches: Items<Batch<Item>>): Items<Item> {
  const position: Position<Item> = { batch: undefined };
  const items = itemsOf(batches, position);
  const { next, return: end, throw: fail } = items;
  /** Calls that wait for the generator. Later ones must not overtake them. */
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
      const value = waiting === 0 ? position.batch?.next() : undefined;
      if (value !== undefined) return Promise.resolve({ value, done: false });
    } catch (thrown) {
      return items.throw(thrown);
    }
    return inOrder(next.call(items));
  };
  return items;
}

async function* itemsOf<Item>(batches: Items<Batch<Item>>, position: Position<Item>): Items<Item> {
  for await (const batch of batches) {
    position.batch = batch;
    try {
      for (let item = batch.next(); item !== undefined; item = batch.next()) yield item;
    } finally {
      position.batch = undefined;
    }
  }
}
