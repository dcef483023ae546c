/** Gives a node the readers of its store, whose `locate` is not part of `LogStore`. */
import type { KeyReader } from '../keyspace/key-reader.js';
import type { ManyReader } from '../keyspace/many-reader.js';

interface Readers {
  readonly reader: KeyReader;
  readonly many: ManyReader;
}

const readers = new WeakMap<object, () => Readers>();

export function offerReaders(store: object, current: () => Readers): void {
  readers.set(store, current);
}

export function readersOf(store: object): Readers {
  return readers.get(store)!();
}
