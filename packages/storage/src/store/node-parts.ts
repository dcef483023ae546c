/** The parts of a store that only a node needs, and that the public `LogStore` does not offer. */
import type { CompactionBacklog } from '../compaction/backlog.js';
import type { LongReads } from '../files/long-reads.js';
import type { KeyReader } from '../keyspace/key-reader.js';
import type { ManyReader } from '../keyspace/many-reader.js';

interface NodeParts {
  readonly keys: { readonly reader: KeyReader; readonly many: ManyReader };
  readonly backlog: CompactionBacklog;
  readonly compactor: { readonly longReads: LongReads };
}

const partsOfStores = new WeakMap<object, () => NodeParts>();

export function offerParts(store: object, current: () => NodeParts): void {
  partsOfStores.set(store, current);
}

export function partsOf(store: object): NodeParts {
  return partsOfStores.get(store)!();
}

export function readersOf(store: object): NodeParts['keys'] {
  return partsOf(store).keys;
}

export function longReadsOf(store: object): LongReads {
  return partsOf(store).compactor.longReads;
}

export function backlogOf(store: object): Pick<CompactionBacklog, 'cleared' | 'onWaited'> {
  return partsOf(store).backlog;
}
