/** An atomic entry group: consecutive entries that are committed together, or not at all. */
export interface EntryGroup {
  readonly first: number;
  /** The entry that ends the group. It may not be in the log yet. */
  last: number;
}

/** A disk or a network that is slower than this counts as hanging, in bytes per millisecond. */
const MIN_BYTES_PER_MS = 8 * 1024;

/** Returns how much longer than usual it may take to write or commit a group of this size. */
export function groupMs(bytes: number): number {
  return Math.floor(bytes / MIN_BYTES_PER_MS);
}

/**
 * The atomic entry groups of a log. Each entry of a group but the last says that more follow.
 *
 *     … 14 │ 15 more  16 more  17 │ 18 │ 19 more  20 more
 *          └─────── a group ──────┘    └─── unfinished ───
 */
export class EntryGroups {
  /** In log order. */
  readonly #groups: EntryGroup[] = [];

  /** Notes that more entries of its group follow the one at `index`, the last in the log. */
  continueAfter(index: number): void {
    const newest = this.#groups.at(-1);
    if (newest?.last === index) newest.last++;
    else this.#groups.push({ first: index, last: index + 1 });
  }

  /** Returns `index`, or the index before its group if that group continues after `index`. */
  endAtOrBefore(index: number): number {
    const group = this.#groups.findLast(({ first }) => first <= index);
    return group !== undefined && group.last > index ? group.first - 1 : index;
  }

  /** Returns `index`, or the last index of its group if that group continues after `index`. */
  endAtOrAfter(index: number): number {
    return Math.max(index, this.#groups.findLast(({ first }) => first <= index)?.last ?? 0);
  }

  /** Returns the groups that have an entry from `first` to `last`. */
  between(first: number, last: number): readonly Readonly<EntryGroup>[] {
    return this.#groups.filter((group) => group.last >= first && group.first <= last);
  }

  /** Forgets the entries from `index` on. */
  truncate(index: number): void {
    while ((this.#groups.at(-1)?.first ?? 0) >= index) this.#groups.pop();
    const newest = this.#groups.at(-1);
    if (newest !== undefined && newest.last > index) newest.last = index;
  }

  /** Forgets the groups that end at or before `index`. */
  purge(index: number): void {
    while ((this.#groups[0]?.last ?? Number.POSITIVE_INFINITY) <= index) this.#groups.shift();
  }
}
