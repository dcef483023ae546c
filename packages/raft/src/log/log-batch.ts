import { toText } from '@dle/common';
import { type EntryBatch, Namespace } from '@dle/storage/internal';
import type { EntryBatch as CoreBatch, IndexedConfiguration } from '../core/types.js';
import { decodeConfiguration } from './configuration-codec.js';

/** Keys of the entries that consensus writes, in the namespace `consensus`. */
export const NOOP_KEY = 'noop';
export const CONFIGURATION_KEY = 'configuration';
/** The key of the record that ends each entry of an atomic entry group, except the last entry. */
export const MORE_KEY = 'more';

/** Stored entries in the form that the core needs. The bytes are not copied. */
export class LogBatch implements CoreBatch {
  readonly stored: EntryBatch;
  readonly configurations: IndexedConfiguration[] = [];
  readonly continued: number[] = [];

  /** @throws DleError `DLE_FORMAT` */
  constructor(stored: EntryBatch) {
    this.stored = stored;
    for (const { index, namespace, key, value } of stored.opaqueEntries()) {
      const name = namespace === Namespace.consensus ? toText(key) : undefined;
      if (name === MORE_KEY) this.continued.push(index);
      else if (name === CONFIGURATION_KEY) {
        this.configurations.push({ index, configuration: decodeConfiguration(value) });
      }
    }
  }

  get firstIndex(): number {
    return this.stored.firstIndex;
  }

  get count(): number {
    return this.stored.count;
  }

  termAt(index: number): number {
    return this.stored.termAt(index);
  }

  bytesAt(index: number): number {
    return this.stored.bytesAt(index);
  }
}
