import type { Configuration, EntryBatch, IndexedConfiguration, NodeId } from '../core/types.js';

/**
 * A log entry with its content. Each entry is created once, by a leader, so entries can be compared
 * by identity.
 */
export interface TestEntry {
  readonly index: number;
  readonly term: number;
  /**
   * The term of the previous entry in the log of the leader that created this entry. Logs that
   * share an entry must share all earlier ones.
   */
  readonly previousTerm: number;
  readonly bytes: number;
  readonly value: string;
  readonly configuration?: Configuration;
  /** Whether more entries of its atomic group follow. */
  readonly isContinued?: boolean;
}

/** Returns the first entry of a cluster, which contains its configuration. */
export function firstEntry(voters: readonly NodeId[]): TestEntry {
  return { index: 1, term: 1, previousTerm: 0, bytes: 100, value: '', configuration: { voters } };
}

const NONE: readonly IndexedConfiguration[] = [];

/** Consecutive entries in the form that the core needs. */
export class TestBatch implements EntryBatch {
  readonly entries: readonly TestEntry[];
  readonly firstIndex: number;
  readonly count: number;
  readonly configurations: readonly IndexedConfiguration[];
  readonly continued: readonly number[];

  /** @param entries at least one, with consecutive indexes. */
  constructor(entries: readonly TestEntry[]) {
    this.entries = entries;
    this.firstIndex = entries[0]!.index;
    this.count = entries.length;
    this.configurations = configurationsOf(entries);
    this.continued = entries.filter(({ isContinued }) => isContinued).map(({ index }) => index);
  }

  termAt(index: number): number {
    return this.entries[index - this.firstIndex]!.term;
  }

  bytesAt(index: number): number {
    return this.entries[index - this.firstIndex]!.bytes;
  }
}

function configurationsOf(entries: readonly TestEntry[]): readonly IndexedConfiguration[] {
  let found: IndexedConfiguration[] | undefined;
  for (const { index, configuration } of entries) {
    if (configuration === undefined) continue;
    found ??= [];
    found.push({ index, configuration });
  }
  return found ?? NONE;
}
