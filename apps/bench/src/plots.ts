interface Titled {
  readonly title: string;
  /** One or two sentences that say what was measured. */
  readonly about: string;
  readonly unit: string;
  readonly better: 'higher' | 'lower';
}

export interface Bar {
  readonly name: string;
  readonly value: number;
}

export interface Bars extends Titled {
  readonly bars: readonly Bar[];
}

export type Point = readonly [x: number, y: number];

export interface Series {
  readonly name: string;
  readonly points: readonly Point[];
}

export interface Lines extends Titled {
  readonly xLabel: string;
  /** Whether both axes have a logarithmic scale. */
  readonly isLog?: true;
  readonly series: readonly Series[];
  /** An event at one place of the x axis. */
  readonly mark?: { readonly x: number; readonly text: string };
}

export type Plot = Bars | Lines;

/**
 * Returns to which product a series belongs: dle, a peer or the limit. Each has the same colour in
 * all plots.
 */
export function ownerOf(name: string): 'dle' | 'peer' | 'limit' {
  if (/^(etcd|lmdb|classic-level|redis|Map|SQLite|@deno\/kv)\b/.test(name)) return 'peer';
  return /^(limit|pread|write,)/.test(name) ? 'limit' : 'dle';
}

/** Returns the groups of `items` with equal names, in the order of their first items. */
export function groupsOf<Item>(items: readonly Item[], nameOf: (item: Item) => string): Item[][] {
  const names = [...new Set(items.map(nameOf))];
  return names.map((name) => items.filter((item) => nameOf(item) === name));
}
