import { equalBytes } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import type { Loss } from '@dle/storage';
import type { DamagedRecord } from '@dle/storage/internal';

/** The entries that lost records with unknown keys may belong to. */
export interface LostEntries {
  readonly first: number;
  readonly last: number;
  /** Set if a single record is lost, whose bytes are mostly there. */
  readonly record: DamagedRecord | undefined;
}

/** What is known about the records that a repair could not save. */
export class LostRecords {
  readonly unnamed: readonly LostEntries[];
  /** The log indexes of the lost records with known keys, by the keys as Latin-1 text. */
  readonly #named = new Map<string, number[]>();
  /** No lost record has a higher index. */
  readonly lastIndex: number;

  constructor(losses: readonly Loss[], damaged: readonly DamagedRecord[]) {
    for (const { key, index } of losses.flatMap(({ keys }) => keys ?? [])) {
      this.#named.getOrInsert(latin1(key), []).push(index);
    }
    const unnamed = losses.filter(({ keys }) => keys === undefined);
    this.unnamed = unnamed.map((loss) => {
      const { file, offset, length, firstIndex = 0, lastIndex = Number.POSITIVE_INFINITY } = loss;
      const record = damaged.find(
        (one) => one.file === file && one.offset === offset && one.length === length,
      );
      const isExact = record && record.index >= firstIndex && record.index <= lastIndex;
      const [first, last] = isExact ? [record.index, record.index] : [firstIndex, lastIndex];
      return { first, last, record };
    });
    this.lastIndex = losses.reduce((most, loss) => Math.max(most, loss.lastIndex ?? Infinity), 0);
  }

  /** Whether the entry `index` may have lost a record of `key`. */
  mayInclude(key: Uint8Array, index: number): boolean {
    if (this.#named.get(latin1(key))?.includes(index)) return true;
    return this.unnamed.some(
      ({ first, last, record }) =>
        first <= index && index <= last && (record?.key.length ?? key.length) === key.length,
    );
  }

  /** Whether a record of `key` that is newer than `index` is lost for certain. */
  includesNewer(key: Uint8Array, index: number): boolean {
    if (this.#named.get(latin1(key))?.some((lost) => lost > index)) return true;
    return this.unnamed.some(
      ({ last, record }) => last > index && record !== undefined && equalBytes(record.key, key),
    );
  }
}
