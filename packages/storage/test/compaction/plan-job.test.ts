import { expect, it } from 'vitest';
import {
  type PlannedFile,
  planJob,
  type Reason,
  type Situation,
} from '../../src/compaction/plan-job.js';

const MIB = 1024 * 1024;
const FULL: Reason = { is: 'fullDisk', refusesDeletes: false };
const NO_DEBT = { is: 'close', sealedSegments: 0, garbageBytes: 0, paidBytes: 0 } as const;

/** Ten files of a run, of which this part is live. */
function situationOf(live: number, more: Partial<Situation> = {}): Situation {
  const keep = live * MIB;
  const sizes = { bytes: MIB, keep, keepAtMost: keep, work: keep, isSpent: false };
  const files = Array.from({ length: 10 }, (_, id): PlannedFile => {
    return { id, kind: 'sorted', run: 1, isCompressed: true, hasDictionary: true, ...sizes };
  });
  const limits = { freeBytes: 100 * MIB, maxMergedBytes: Number.POSITIVE_INFINITY };
  return {
    files,
    segmentBytes: MIB,
    compresses: true,
    bytesPerSecond: undefined,
    ...limits,
    ...more,
  };
}

const filesFor = (reason: Reason, situation: Situation): number =>
  planJob(reason, situation).inputs.length;

it.each<Reason>([{ is: 'timer' }, { is: 'writes' }, { is: 'request' }, FULL, NO_DEBT])(
  'leaves a tidy store alone: $is',
  (reason) => expect(filesFor(reason, situationOf(1))).toBe(0),
);

it('hurries only for space or for close, and obeys the limit of the user', () => {
  const speed = (reason: Reason, situation: Situation) => planJob(reason, situation).bytesPerSecond;
  expect(speed({ is: 'timer' }, situationOf(0.9))).toBe(32 * MIB);
  expect(speed({ is: 'request' }, situationOf(0.9))).toBe(128 * MIB);
  expect(speed({ is: 'timer' }, situationOf(0.5))).toBe(0);
  expect(speed(FULL, situationOf(0.5, { bytesPerSecond: 7 }))).toBe(7);
  expect(speed(NO_DEBT, situationOf(0.9, { bytesPerSecond: 7 }))).toBe(0);
});

it('close pays for garbage, only in overdue files, and only until it has paid', () => {
  const debt = { ...NO_DEBT, garbageBytes: 5 * MIB };
  expect(filesFor(NO_DEBT, situationOf(0.5))).toBe(0);
  expect(filesFor(debt, situationOf(0.5))).toBe(10);
  expect(filesFor(debt, situationOf(0.8))).toBe(0);
  expect(filesFor({ ...debt, paidBytes: 20 * MIB }, situationOf(0.5))).toBe(0);
});

it('on a full disk, copies a single file as it is once a merge has not fit', () => {
  expect(planJob(FULL, situationOf(0.5))).toMatchObject({ keepsEncoding: false, mustShrink: true });
  const plan = planJob(FULL, situationOf(0.5, { maxMergedBytes: MIB / 2, compresses: false }));
  expect(plan).toMatchObject({ inputs: [{ id: 0 }], keepsEncoding: true, compresses: true });
});

it('takes even a little garbage when deletes are refused', () => {
  expect(filesFor(FULL, situationOf(0.995))).toBe(0);
  expect(filesFor({ ...FULL, refusesDeletes: true }, situationOf(0.995))).toBeGreaterThan(0);
});
