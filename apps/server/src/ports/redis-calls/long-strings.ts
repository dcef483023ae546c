import { equalBytes, MAX_VALUE_BYTES } from '@dle/common';
import type { Step } from '@dle/redis';
import { isOnPart } from '@dle/redis/internal';
import { lifetimeRecord, stringIn } from '../../state/records/lifetime-records.js';
import { databaseKey, lifetimeLookupKey } from '../../state/records/system-keys.js';
import type { Replica } from '../../state/replica/replica.js';

/** Finds out from the applied state which strings are so long that watches see only their label. */
export class LongStrings {
  readonly #replica: () => Replica | undefined;
  /** The result for the last key, which is cached because a pipeline often repeats one key. */
  #last: { key: Uint8Array; index: number; isLong: boolean } | undefined;

  constructor(replica: () => Replica | undefined) {
    this.#replica = replica;
  }

  /** Whether the step changes a part of a long string, and nothing else. */
  isChangedBy(step: Step): boolean {
    const replica = this.#replica();
    if (replica?.counts.mayHavePagedStrings !== true || !isOnPart(step)) return false;
    const word = step.commands[0]![1];
    if (word === undefined) return false;
    const key = databaseKey(step.database ?? 0, word);
    try {
      const index = replica.store.appliedIndex;
      if (this.#last?.index !== index || !equalBytes(this.#last.key, key)) {
        if (replica.store.cold.isCold(lifetimeLookupKey(key), true)) return false;
        const record = lifetimeRecord(replica.state, key);
        const length = (record && stringIn(record.value))?.head.length ?? 0;
        this.#last = { key: Uint8Array.from(key), index, isLong: length > MAX_VALUE_BYTES };
      }
      return this.#last.isLong;
    } catch {
      // The error is ignored here. The leader reads the key again, and reports it.
      return false;
    }
  }
}
