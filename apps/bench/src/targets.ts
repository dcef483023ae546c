import { amount, type Column, count, type Table, tableOf } from './table.js';

/**
 * The value that a target must reach. The unit `×` is for a ratio to another subject of the run.
 */
export interface Bound {
  readonly relation: '≥' | '>' | '≤' | '<';
  readonly value: number;
  readonly unit:
    | '×'
    | 'ops/s'
    | 'µs'
    | 'ms'
    | 's'
    | 'MB'
    | 'bytes'
    | '%'
    | 'bytes per key'
    | 'files'
    | 'writes'
    | 'elections';
}

export function atLeast(value: number, unit: Bound['unit']): Bound {
  return { relation: '≥', value, unit };
}

export function atMost(value: number, unit: Bound['unit']): Bound {
  return { relation: '≤', value, unit };
}

export function below(value: number, unit: Bound['unit']): Bound {
  return { relation: '<', value, unit };
}

export interface Target {
  /** Description of the comparison. */
  readonly what: string;
  /** Number of records, if the target depends on it. */
  readonly keys: number | undefined;
  readonly bound: Bound;
  /** Undefined if it could not be measured. */
  readonly measured: number | undefined;
  readonly reached: boolean;
}

export function target(
  what: string,
  keys: number | undefined,
  bound: Bound,
  measured?: number,
): Target {
  return { what, keys, bound, measured, reached: measured !== undefined && holds(measured, bound) };
}

function holds(measured: number, { relation, value }: Bound): boolean {
  switch (relation) {
    case '≥':
      return measured >= value;
    case '>':
      return measured > value;
    case '≤':
      return measured <= value;
    case '<':
      return measured < value;
  }
}

const KEYS: Column<Target> = { heading: 'keys', cell: ({ keys }) => count(keys) };

const COLUMNS: readonly Column<Target>[] = [
  { heading: 'is', cell: ({ measured, bound }) => amount(measured, bound.unit) },
  { heading: 'must be', cell: ({ bound }) => boundInWords(bound), isText: true },
  { heading: '', cell: ({ reached }) => (reached ? 'reached' : 'NOT REACHED'), isText: true },
];

export function targetTable(targets: readonly Target[]): Table {
  const what: Column<Target> = { heading: 'target', cell: (one) => one.what, isText: true };
  const keys = targets.some((one) => one.keys !== undefined) ? [KEYS] : [];
  return tableOf('targets', [what, ...keys, ...COLUMNS], targets);
}

function boundInWords({ relation, value, unit }: Bound): string {
  return `${relation} ${value.toLocaleString('en-US')} ${unit}`;
}

export function reachedInWords(targets: readonly Target[]): string {
  const reached = targets.filter((one) => one.reached).length;
  return `${reached} of ${targets.length} targets reached`;
}
