import { compareBytes } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import { type DumpPage, readPairs } from '@dle/protocol';
import { hasDeadline, hasExpired, isOfSession } from './deadlines.js';
import { type Ledger, nameOf, type Pairs } from './ledger.js';

export interface DumpRules {
  /** Returns the lowest index that the dump may show, when the first page has arrived. */
  readonly least: () => number;
  /** Requested size of each page. */
  readonly maxBytes: number;
  readonly isStale: boolean;
}

/**
 * Compares the pages of a dump with the committed state at its index: each pair must be there
 * exactly once, in the order of the keys, unless it belongs to a session.
 */
export class DumpPages {
  readonly #ledger: Ledger;
  readonly #rules: DumpRules;
  readonly #found = new Set<string>();
  #last: Uint8Array | undefined;
  #index: number | undefined;
  #state: Pairs = new Map();

  constructor(ledger: Ledger, rules: DumpRules) {
    this.#ledger = ledger;
    this.#rules = rules;
  }

  /** Checks the next page. Returns the problem, if any. */
  add({ index, count, pairs, cursor }: DumpPage): string | undefined {
    const { least, maxBytes } = this.#rules;
    if (this.#index === undefined) {
      if (index < least()) return `it shows the state at ${index}, older than ${least()}`;
      if (index > this.#ledger.index)
        return `it shows the state at ${index}, which is not committed`;
      this.#index = index;
      this.#state = this.#ledger.stateAt(index);
    }
    if (index !== this.#index) return `the index changed from ${this.#index} to ${index}`;
    if (pairs.length > maxBytes && count > 1) return `${pairs.length} bytes in a page`;
    if (count === 0 && cursor !== undefined && !this.#mayOmitKeys()) {
      return 'an empty page before the last one';
    }
    return this.#compare(pairs) ?? (cursor === undefined ? this.#missing() : undefined);
  }

  #compare(pairs: Uint8Array): string | undefined {
    for (const pair of readPairs(pairs)) {
      const key = latin1(pair.key);
      const value = nameOf(key, pair.value);
      const expected = this.#state.get(key);
      if (value !== expected) return `${key} is ${value}, but it had ${expected} at ${this.#index}`;
      if (this.#isOfSession(key)) return `${key} belongs to a session at ${this.#index}`;
      if (this.#found.has(key)) return `${key} is repeated`;
      if (this.#last !== undefined && compareBytes(this.#last, pair.key) > 0) {
        return `${key} is after ${latin1(this.#last)}`;
      }
      this.#last = pair.key.slice();
      this.#found.add(key);
    }
    return undefined;
  }

  /** A page is empty if the node has read only keys that it leaves out. */
  #mayOmitKeys(): boolean {
    return this.#ledger.writes.some(
      ({ key, index, isCollection }) =>
        index <= this.#index! &&
        (isCollection || this.#isOfSession(key) || this.#mayHaveExpired(key)),
    );
  }

  #isOfSession(key: string): boolean {
    return isOfSession(this.#ledger.entries, key, this.#index!);
  }

  /** A stale dump goes by the clock of its node, which the log does not show. */
  #mayHaveExpired(key: string): boolean {
    const mayBeGone = this.#rules.isStale ? hasDeadline : hasExpired;
    return mayBeGone(this.#ledger.entries, key, this.#index!);
  }

  #missing(): string | undefined {
    const missing = [...this.#state.keys()].filter(
      (key) => !this.#found.has(key) && !this.#isOfSession(key) && !this.#mayHaveExpired(key),
    );
    return missing.length === 0 ? undefined : `missing: ${missing.join(', ')} at ${this.#index}`;
  }
}
