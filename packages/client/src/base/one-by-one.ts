/** Items that are available without waiting. `next` returns `undefined` after the last item. */
export interface Chunk<Item> {
  next(): Item | undefined;
}

/** Gives its items in order, and `undefined` at the end. It returns a promise only if it has to wait. */
export interface Source<Item> {
  take(): Item | undefined | Promise<Item | undefined>;
  /** Called once when no more items are wanted, also after the end or an error. */
  close(): unknown;
}

type Step<Item> = IteratorResult<Item, void>;

/** Returns the source of what an async generator yields. */
export function sourceOf<Item>(items: AsyncGenerator<Item, void, undefined>): Source<Item> {
  return {
    take: () => items.next().then(({ value }) => value as Item | undefined),
    close: () => items.return(),
  };
}

/** The reverse of `sourceOf`. */
export async function* itemsOf<Item>(source: Source<Item>): AsyncGenerator<Item, void, undefined> {
  try {
    for (let item = await source.take(); item !== undefined; item = await source.take()) yield item;
  } finally {
    await source.close();
  }
}

/**
 * Returns the items of all chunks, as an async generator would. That would take longer for each
 * `yield` than all other work for an entry of a range.
 */
export class OneByOne<Item> implements AsyncGenerator<Item, void, undefined> {
  /** Undefined at the end. */
  #chunks: Source<Chunk<unknown>> | undefined;
  #chunk: Chunk<unknown> | undefined;
  #map: ((item: never) => unknown) | undefined;
  /** The last call that had to wait, until it has ended. Later calls must not overtake it. */
  #waiting: Promise<unknown> | undefined;

  constructor(chunks: Source<Chunk<Item>>) {
    this.#chunks = chunks;
  }

  /** Applies `map` to each item of `items`, which must be unused. An error of `map` ends them. */
  static mapped<From, To>(
    items: AsyncGenerator<From, void, undefined>,
    map: (item: From) => To | Promise<To>,
  ): AsyncGenerator<To, void, undefined> {
    const isPlain = items instanceof OneByOne && items.#map === undefined;
    const own = isPlain ? items : new OneByOne(chunksOf(items));
    own.#map = map;
    return own as OneByOne<To>;
  }

  next(): Promise<Step<Item>> {
    return this.#inOrder(this.#step);
  }

  return(): Promise<Step<Item>> {
    return this.#inOrder(() => this.#end());
  }

  throw(error: unknown): Promise<Step<Item>> {
    return this.#inOrder(() => this.#fail(error));
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  #inOrder(call: () => Step<Item> | Promise<Step<Item>>): Promise<Step<Item>> {
    const step = this.#waiting === undefined ? call() : this.#waiting.then(call, call);
    if (!(step instanceof Promise)) return Promise.resolve(step);
    const ended = (): void => {
      if (this.#waiting === step) this.#waiting = undefined;
    };
    this.#waiting = step;
    step.then(ended, ended);
    return step;
  }

  readonly #step = (): Step<Item> | Promise<Step<Item>> => {
    try {
      for (;;) {
        const item = this.#chunk?.next();
        if (item !== undefined) {
          const value = this.#map === undefined ? item : this.#map(item as never);
          if (!(value instanceof Promise)) return { done: false, value: value as Item };
          return value.then(stepOf<Item>, (thrown) => this.#fail(thrown));
        }
        const chunk = this.#chunks?.take();
        if (chunk instanceof Promise) {
          return chunk.then(
            (next) => this.#goOn(next),
            (thrown) => this.#fail(thrown),
          );
        }
        if (chunk === undefined) return this.#end();
        this.#chunk = chunk;
      }
    } catch (thrown) {
      return this.#fail(thrown);
    }
  };

  #goOn(chunk: Chunk<unknown> | undefined): Step<Item> | Promise<Step<Item>> {
    this.#chunk = chunk;
    return chunk === undefined ? this.#end() : this.#step();
  }

  #end(): Step<Item> | Promise<Step<Item>> {
    const closing = this.#chunks?.close();
    this.#chunks = undefined;
    this.#chunk = undefined;
    const end = { done: true, value: undefined } as const;
    return closing instanceof Promise ? closing.then(() => end) : end;
  }

  async #fail(thrown: unknown): Promise<never> {
    await this.#end();
    throw thrown;
  }
}

function stepOf<Item>(value: Item): Step<Item> {
  return { done: false, value };
}

/** Makes each item a chunk. */
function chunksOf<Item>(items: AsyncGenerator<Item, void, undefined>): Source<Chunk<Item>> {
  const take = async (): Promise<Chunk<Item> | undefined> => {
    const { done, value } = await items.next();
    const left = [value as Item];
    return done ? undefined : { next: () => left.pop() };
  };
  return { take, close: () => items.return() };
}
