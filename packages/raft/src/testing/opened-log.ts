import assert from 'node:assert/strict';
import { type DleError, toBytes } from '@dle/common';
import type { Configuration, EntryBatch, NodeId, RecoveredState } from '../core/types.js';
import type { LogPort, Proposal } from '../driver/ports.js';
import { withTimeout } from './with-timeout.js';

/** A log to test, and ways to restart it. */
export interface LogUnderTest<P extends Proposal> {
  /** Opens the log. It is empty the first time. */
  open(): Promise<LogPort<P>>;
  /** Closes the log. Unflushed writes may be lost. */
  close(): Promise<void>;
  /** Returns a proposal with an entry that contains `payload`. */
  propose(payload: Uint8Array): P;
  /** Called after the test. The log may be open. */
  dispose(): Promise<void>;
  /** How long to wait for a flush, in milliseconds. Default 10,000. */
  readonly timeoutMs?: number;
}

/** An expected entry. `bytes` is unknown for entries that the log itself encodes. */
export interface KnownEntry {
  readonly term: number;
  readonly bytes?: number;
  readonly configuration?: Configuration;
}

/** An open log with everything that it has reported, and a model of its expected content. */
export class OpenedLog<P extends Proposal> {
  readonly log: LogPort<P>;
  readonly recovered: RecoveredState;
  /** The arguments of all calls of `flushed`. */
  readonly tickets: number[] = [];
  readonly failures: DleError[] = [];
  /** The ticket of the last write, or -1. */
  ticket = -1;
  /** Whether a flush was reported from within a write. */
  wasCalledBack = false;
  /** The expected entries from index 1 on. The terms of purged entries are unknown. */
  readonly known: KnownEntry[];
  readonly #test: LogUnderTest<P>;
  #isInside = false;
  #report: () => void = () => {};

  private constructor(test: LogUnderTest<P>, log: LogPort<P>, recovered: RecoveredState) {
    this.#test = test;
    this.log = log;
    this.recovered = recovered;
    const { index, term } = recovered.base;
    const before = Array.from({ length: index }, () => ({ term }));
    this.known = [...before, ...entriesIn(recovered.batches, index + 1)];
    log.listen(
      (ticket) => {
        this.tickets.push(ticket);
        if (this.#isInside) this.wasCalledBack = true;
        this.#report();
      },
      (error) => {
        this.failures.push(error);
        this.#report();
      },
    );
  }

  static async open<P extends Proposal>(test: LogUnderTest<P>): Promise<OpenedLog<P>> {
    const log = await test.open();
    return new OpenedLog(test, log, await log.recover());
  }

  get lastIndex(): number {
    return this.known.length;
  }

  vote(term: number, vote: NodeId): number {
    return this.write(() => this.log.saveVote(term, vote, false));
  }

  /** Appends an entry for each payload. */
  propose(term: number, ...payloads: string[]): number {
    const proposals = payloads.map((payload) => this.#test.propose(toBytes(payload)));
    const firstIndex = this.lastIndex + 1;
    const ticket = this.write(() => this.log.appendProposed(proposals, firstIndex, term));
    for (const { bytes } of proposals) this.known.push({ term, bytes });
    return ticket;
  }

  noop(term: number): number {
    const ticket = this.write(() => this.log.appendNoop(this.lastIndex + 1, term));
    this.known.push({ term });
    return ticket;
  }

  configure(term: number, configuration: Configuration): number {
    const index = this.lastIndex + 1;
    const ticket = this.write(() => this.log.appendConfiguration(configuration, index, term));
    this.known.push({ term, configuration });
    return ticket;
  }

  receive(bytes: Uint8Array, fromIndex: number, replaces: boolean): number {
    const batch = this.log.decode(bytes);
    const ticket = this.write(() => this.log.appendReceived(batch, fromIndex, replaces));
    this.known.length = fromIndex - 1;
    this.known.push(...entriesIn([batch]).slice(fromIndex - batch.firstIndex));
    return ticket;
  }

  write(call: () => number): number {
    this.#isInside = true;
    try {
      this.ticket = call();
    } finally {
      this.#isInside = false;
    }
    return this.ticket;
  }

  /** Resolves when `ticket` is flushed, by default the last one. */
  async flushed(ticket: number = this.ticket): Promise<void> {
    await this.#reported(
      () => (this.tickets.at(-1) ?? -1) >= ticket,
      `a flush of ticket ${ticket}`,
    );
  }

  /** Resolves when the log has reported its failure. */
  async failed(): Promise<void> {
    await this.#reported(() => this.failures.length > 0, 'the report of a failed log');
  }

  /** Returns a copy of the bytes of these entries. */
  async read(fromIndex: number, toIndex: number): Promise<Uint8Array> {
    return (await this.log.read(fromIndex, toIndex)).slice();
  }

  /** Reads and decodes entries. */
  async entries(fromIndex: number, toIndex: number): Promise<KnownEntry[]> {
    return entriesIn([this.log.decode(await this.read(fromIndex, toIndex))], fromIndex);
  }

  async #reported(isThere: () => boolean, what: string): Promise<void> {
    if (isThere()) return;
    const reported = new Promise<void>((resolve) => {
      this.#report = () => {
        if (isThere()) resolve();
      };
    });
    await withTimeout(reported, what, this.#test.timeoutMs);
  }
}

/** Returns the entries of all batches. They must be consecutive from `firstIndex` on. */
function entriesIn(batches: Iterable<EntryBatch>, firstIndex?: number): KnownEntry[] {
  const entries: KnownEntry[] = [];
  let next = firstIndex;
  for (const batch of batches) {
    if (batch.firstIndex !== (next ?? batch.firstIndex) || batch.count < 1) {
      throw new Error(`${batch.count} entries from ${batch.firstIndex} on, not from ${next}`);
    }
    next = batch.firstIndex + batch.count;
    const configurations = new Map(
      batch.configurations.map(({ index, configuration }) => [index, configuration]),
    );
    for (let index = batch.firstIndex; index < next; index++) {
      const configuration = configurations.get(index);
      const [term, bytes] = [batch.termAt(index), batch.bytesAt(index)];
      entries.push(configuration === undefined ? { term, bytes } : { term, bytes, configuration });
    }
  }
  return entries;
}

/** Compares the terms, configurations and known sizes of entries. */
export function assertEntries(
  actual: readonly KnownEntry[],
  expected: readonly KnownEntry[],
): void {
  const terms = (entries: readonly KnownEntry[]): number[] => entries.map(({ term }) => term);
  assert.deepEqual(terms(actual), terms(expected));
  for (const [at, { bytes, configuration }] of expected.entries()) {
    if (bytes !== undefined) assert.equal(actual[at]!.bytes, bytes, `bytes of entry ${at}`);
    assert.deepEqual(actual[at]!.configuration, configuration);
  }
}
