import assert from 'node:assert/strict';
import { isDleError, type Random, SeededRandom } from '@dle/common';
import { randomBelow } from '@dle/common/internal';
import type { TestFunction } from '@dle/storage/testing';
import type { Proposal } from '../driver/ports.js';
import { type KnownEntry, type LogUnderTest, OpenedLog } from './opened-log.js';

/** A log on a disk that can be made to fail. */
export interface FaultyLogUnderTest<P extends Proposal> extends LogUnderTest<P> {
  /**
   * Simulates a power failure, in place of `close`: any unflushed data may be lost, and no
   * operation of the process continues.
   */
  crash(): Promise<void>;
  /** Makes the disk full. Only space that the log has already allocated remains. */
  fill(): void;
  /** Ends the effect of `fill`. */
  free(): void;
  /** Makes the next flush fail. */
  failFlush(): void;
}

/** More than a log allocates in advance. */
const HUGE_BYTES = 512 * 1024 * 1024;
const RESTARTS = 30;

/** Tests a log on a disk that fails. `create` is called once per test. */
export function logFaultsComplianceSuite<P extends Proposal>(
  test: TestFunction,
  create: () => Promise<FaultyLogUnderTest<P>>,
): void {
  const check: Check<P> = (name, body) => {
    test(name, async () => {
      const subject = await create();
      try {
        await body(subject);
      } finally {
        await subject.dispose();
      }
    });
  };
  crashes(check);
  fullDisk(check);
  failure(check);
}

type Check<P extends Proposal> = (
  name: string,
  body: (subject: FaultyLogUnderTest<P>) => Promise<void>,
) => void;

function crashes<P extends Proposal>(check: Check<P>): void {
  check('keeps flushed writes after crashes', async (subject) => {
    const random = new SeededRandom(1);
    let least: Written = { term: 0, vote: 0, entries: [] };
    for (let start = 1; start <= RESTARTS; start++) {
      const log = await OpenedLog.open(subject);
      assertHolds(log, least);
      const begun = written(log);
      const writes = await writeSome(log, start, random);
      const flushed = log.tickets.at(-1) ?? -1;
      least = writes.findLast(({ ticket }) => ticket <= flushed) ?? begun;
      await subject.crash();
    }
    assertHolds(await OpenedLog.open(subject), least);
  });

  check('never loses a write in a crash and keeps a later one', async (subject) => {
    const random = new SeededRandom(2);
    for (let start = 1; start <= RESTARTS; start++) {
      const before = await OpenedLog.open(subject);
      const writes = [written(before), ...(await writeSome(before, start, random))];
      await subject.crash();
      const after = await OpenedLog.open(subject);
      assert.ok(
        writes.some((prefix) => isSame(prefix, after)),
        `term ${after.recovered.term}, vote ${after.recovered.vote}, ${after.lastIndex} entries`,
      );
      await subject.crash();
    }
  });
}

/** The content of a log after one of its writes. */
interface Written {
  readonly term: number;
  readonly vote: number;
  readonly entries: readonly KnownEntry[];
}

function written<P extends Proposal>({ recovered, known }: OpenedLog<P>): Written {
  return { term: recovered.term, vote: recovered.vote, entries: [...known] };
}

/** Makes some writes and waits for a few of them. Returns the content of the log after each. */
async function writeSome<P extends Proposal>(
  log: OpenedLog<P>,
  start: number,
  random: Random,
): Promise<(Written & { readonly ticket: number })[]> {
  const writes: (Written & { readonly ticket: number })[] = [];
  let { term, vote } = log.recovered;
  const count = 1 + randomBelow(random, 6);
  for (let write = 0; write < count; write++) {
    const kind = write === 0 ? 0 : randomBelow(random, 4);
    if (kind === 0) {
      term++;
      vote = randomBelow(random, 4);
      log.vote(term, vote);
    } else if (kind === 1) log.noop(term);
    else log.propose(term, `start ${start}`, 'x'.repeat(randomBelow(random, 3_000)));
    writes.push({ term, vote, entries: [...log.known], ticket: log.ticket });
    if (randomBelow(random, 4) === 0) await log.flushed();
  }
  return writes;
}

/** Checks that the log has all flushed writes. It may also have later ones. */
function assertHolds<P extends Proposal>(
  log: OpenedLog<P>,
  { term, vote, entries }: Written,
): void {
  const { recovered, known } = log;
  assert.ok(recovered.term >= term, `term ${recovered.term} after ${term}`);
  if (recovered.term === term) assert.equal(recovered.vote, vote);
  assert.ok(known.length >= entries.length, `${known.length} of ${entries.length} entries`);
  assert.deepEqual(termsOf(known.slice(0, entries.length)), termsOf(entries));
}

function isSame<P extends Proposal>({ term, vote, entries }: Written, log: OpenedLog<P>): boolean {
  const { recovered, known } = log;
  return (
    recovered.term === term &&
    recovered.vote === vote &&
    String(termsOf(known)) === String(termsOf(entries))
  );
}

function termsOf(entries: readonly KnownEntry[]): number[] {
  return entries.map(({ term }) => term);
}

function fullDisk<P extends Proposal>(check: Check<P>): void {
  check('reports a full disk before the write', async (subject) => {
    const log = await OpenedLog.open(subject);
    log.vote(1, 1);
    log.propose(1, 'before');
    await log.flushed();
    subject.fill();
    assert.throws(
      () => log.log.reserve(HUGE_BYTES),
      (thrown) =>
        isDleError(thrown, 'DLE_DISK_FULL') && thrown.effect === 'none' && thrown.retryable,
    );
    assert.equal((await log.entries(1, 1)).length, 1);
    assert.equal(log.failures.length, 0);
    subject.free();
    log.log.reserve(10_000);
    log.propose(1, 'x'.repeat(9_000));
    await log.flushed();
    await subject.close();
    assert.equal((await OpenedLog.open(subject)).lastIndex, 2);
  });

  check(
    'can write what was reserved, a vote and an empty entry on a full disk',
    async (subject) => {
      const log = await OpenedLog.open(subject);
      log.vote(1, 1);
      await log.flushed();
      const payload = 'x'.repeat(300_000);
      log.log.reserve(subject.propose(new Uint8Array(300_000)).bytes);
      subject.fill();
      log.vote(2, 1);
      log.noop(2);
      log.propose(2, payload);
      await log.flushed();
      assert.equal(log.failures.length, 0);
      subject.free();
      await subject.close();
      assert.equal((await OpenedLog.open(subject)).lastIndex, 2);
    },
  );
}

function failure<P extends Proposal>(check: Check<P>): void {
  const failed = async (subject: FaultyLogUnderTest<P>): Promise<OpenedLog<P>> => {
    const log = await OpenedLog.open(subject);
    log.vote(1, 1);
    log.propose(1, 'flushed');
    await log.flushed();
    subject.failFlush();
    log.propose(1, 'not flushed');
    await log.failed();
    return log;
  };
  const isPoisoned = (thrown: unknown): boolean => isDleError(thrown, 'DLE_STORAGE_POISONED');

  check('reports a failed flush once, and accepts no more writes', async (subject) => {
    const log = await failed(subject);
    assert.throws(() => log.log.reserve(1), isPoisoned);
    assert.throws(() => log.vote(2, 2), isPoisoned);
    assert.throws(() => log.noop(1), isPoisoned);
    assert.throws(() => log.propose(1, 'after'), isPoisoned);
    assert.equal(log.failures.length, 1);
    assert.equal(log.failures[0]!.code, 'DLE_STORAGE_POISONED');
  });

  check('never reports the writes of a failed flush as flushed', async (subject) => {
    const log = await failed(subject);
    // The disk works again, but the failed writes may be lost, so no later flush may report them.
    await log.read(1, 1);
    await subject.close();
    const reported = log.tickets.at(-1) ?? -1;
    assert.ok(reported < log.ticket, `ticket ${reported}, but ${log.ticket} has failed`);
  });

  check('can be read after a failure', async (subject) => {
    const log = await failed(subject);
    assert.equal((await log.entries(1, 2)).length, 2);
  });
}
