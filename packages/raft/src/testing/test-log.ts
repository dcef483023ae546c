import { assert } from '@dle/common/internal';
import { DATA_LOSS_TERM_GAP } from '../core/core-state.js';
import type { NodeId, RecoveredState } from '../core/types.js';
import { TestBatch, type TestEntry } from './test-entry.js';

type DiskWrite = {
  readonly write: number;
  /** The commit index at the time of the write. Recovery returns the last one. */
  readonly commit: number;
} & (
  | { readonly term: number; readonly vote: NodeId; readonly lostData: boolean }
  | { readonly fromIndex: number; readonly entries: readonly TestEntry[] }
);

/** The content of a node's disk. */
export interface DurableState {
  readonly term: number;
  readonly vote: NodeId;
  readonly lostData: boolean;
  readonly commit: number;
  /** The entries up to this index are purged. The core recovers only later ones. */
  readonly baseIndex: number;
  /** All entries, including purged ones. */
  readonly entries: readonly TestEntry[];
}

/**
 * The log of a node on a simulated disk. Writes are ordered, and are durable only after a flush.
 */
export class TestLog {
  #entries: TestEntry[];
  #durable: { -readonly [Key in Exclude<keyof DurableState, 'entries'>]: DurableState[Key] } & {
    entries: TestEntry[];
  };
  #unflushed: DiskWrite[] = [];

  constructor({ term, vote, entries }: Pick<DurableState, 'term' | 'vote' | 'entries'>) {
    this.#entries = [...entries];
    const fresh = { lostData: false, commit: 0, baseIndex: 0 };
    this.#durable = { ...fresh, term, vote, entries: [...entries] };
  }

  /**
   * All entries, flushed or not. `entries[0]` has the index 1. Purged entries stay here for
   * snapshots and checks.
   */
  get entries(): readonly TestEntry[] {
    return this.#entries;
  }

  get durable(): DurableState {
    return this.#durable;
  }

  /** Number of unflushed writes. */
  get unflushed(): number {
    return this.#unflushed.length;
  }

  get lastWrite(): number {
    return this.#unflushed.at(-1)?.write ?? 0;
  }

  saveVote(
    write: number,
    commit: number,
    { term, vote, lostData }: Pick<DurableState, 'term' | 'vote' | 'lostData'>,
  ): void {
    this.#unflushed.push({ write, commit, term, vote, lostData });
  }

  writeEntries(write: number, commit: number, entries: readonly TestEntry[]): void {
    const fromIndex = entries[0]!.index;
    replace(this.#entries, fromIndex, entries);
    this.#unflushed.push({ write, commit, fromIndex, entries });
  }

  /** Flushes all writes up to `write`. */
  flush(write: number): void {
    let count = 0;
    while (count < this.#unflushed.length && this.#unflushed[count]!.write <= write) count++;
    for (const done of this.#unflushed.splice(0, count)) this.#persist(done);
  }

  /** Loses all unflushed writes except the first `keep`. */
  crash(keep: number): void {
    for (const survivor of this.#unflushed.slice(0, keep)) this.#persist(survivor);
    this.#unflushed = [];
    this.#entries = [...this.#durable.entries];
  }

  /** Purges the entries up to `index`, which are durable. */
  purge(index: number): void {
    assert(index <= this.#durable.entries.length, 'what is purged is durable');
    this.#durable.baseIndex = index;
    this.#durable.commit = Math.max(this.#durable.commit, index);
  }

  /** Replaces the whole log with a snapshot that contains `entries`. */
  install(entries: readonly TestEntry[]): void {
    this.flush(this.lastWrite);
    this.#durable.entries = [...entries];
    this.#durable.commit = this.#durable.baseIndex = entries.length;
    this.#entries = [...entries];
    const { term } = entries.at(-1)!;
    if (term <= this.#durable.term) return;
    this.#durable.term = term;
    this.#durable.vote = 0;
  }

  /** Replaces a damaged disk. Only term and vote are saved. */
  wipe(): void {
    this.#unflushed = [];
    this.#entries = [];
    const term = this.#durable.term + DATA_LOSS_TERM_GAP;
    this.#durable = { term, vote: 0, lostData: true, commit: 0, baseIndex: 0, entries: [] };
  }

  /** Loses flushed entries from `index` on without an error. */
  loseEntries(index: number): void {
    this.#durable.entries.length = index - 1;
    this.#durable.commit = Math.min(this.#durable.commit, index - 1);
    this.#entries = [...this.#durable.entries];
  }

  recover(): Omit<RecoveredState, 'restarted'> {
    const { term, vote, lostData, commit, baseIndex, entries } = this.#durable;
    const rest = entries.slice(baseIndex);
    const batches = rest.length === 0 ? [] : [new TestBatch(rest)];
    const before = entries.slice(0, baseIndex);
    const last = before.findLast((entry) => entry.configuration !== undefined);
    const configuration = last && { index: last.index, configuration: last.configuration! };
    const base = { index: baseIndex, term: before.at(-1)?.term ?? 0, configuration };
    return { term, vote, lostData, commit, base, batches };
  }

  /** Returns the entries from `firstIndex` to `lastIndex`, or undefined if `lastIndex` is lower. */
  read(firstIndex: number, lastIndex: number): TestBatch | undefined {
    if (lastIndex < firstIndex) return undefined;
    assert(firstIndex > this.#durable.baseIndex, `entry ${firstIndex} is purged`);
    return new TestBatch(this.#entries.slice(firstIndex - 1, lastIndex));
  }

  #persist(done: DiskWrite): void {
    this.#durable.commit = Math.max(done.commit, this.#durable.baseIndex);
    if ('entries' in done) {
      replace(this.#durable.entries, done.fromIndex, done.entries);
    } else {
      this.#durable.term = done.term;
      this.#durable.vote = done.vote;
      this.#durable.lostData = done.lostData;
    }
  }
}

function replace(log: TestEntry[], fromIndex: number, entries: readonly TestEntry[]): void {
  log.length = fromIndex - 1;
  for (const entry of entries) log.push(entry);
}
