import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  type ChoiceLimits,
  chooseInputs,
  FEW_RUNS,
  type FileStats,
  sourcesOf,
} from '../../src/compaction/choose-inputs.js';

const SEGMENT = 4_096;
const SPACE_RATIO = 1.4;
const LIMITS: ChoiceLimits = {
  segmentBytes: SEGMENT,
  maxKeptBytes: Number.MAX_SAFE_INTEGER,
  maxKeptOfOne: Number.MAX_SAFE_INTEGER,
  maxLogBytes: Number.MAX_SAFE_INTEGER,
  isUrgent: false,
};

const shareKept = fc.oneof(
  fc.constant(0),
  fc.constant(1),
  fc.double({ min: 0, max: 1, noNaN: true }),
);

/** The live share of each log segment and of each sorted table. */
const store = fc
  .record({
    log: fc.array(shareKept, { maxLength: 80 }),
    runs: fc.array(fc.array(shareKept, { minLength: 1, maxLength: 6 }), { maxLength: 24 }),
  })
  .map(({ log, runs }) => {
    let id = 1;
    return [log, ...runs].flatMap((shares, run) =>
      shares.map((share) => weighed(id++, run, SEGMENT, share)),
    );
  });

function weighed(id: number, run: number, bytes: number, share: number): FileStats {
  const kind = run === 0 ? 'log' : 'sorted';
  const keep = Math.floor(bytes * share);
  // Some deletes may no longer be necessary.
  const keepAtMost = Math.min(bytes, keep + (id % 3) * (bytes / 16));
  return { id, kind, run, bytes, keep, keepAtMost, work: keep, isSpent: keepAtMost === 0 };
}

/** Expects no log segment, and few runs unless each is over twice as large as the one before. */
function expectFewSources(files: readonly FileStats[]): void {
  expect(files.filter(({ kind }) => kind === 'log')).toEqual([]);
  const runs = Array.from(sourcesOf(files).values(), sum).sort((a, b) => a - b);
  if (runs.length <= FEW_RUNS) return;
  for (let at = 1; at < runs.length; at++) expect(runs[at]).toBeGreaterThan(2 * runs[at - 1]!);
}

/** Returns the files after a job: the kept records of `chosen` form one more run. */
function afterJob(files: readonly FileStats[], chosen: readonly FileStats[]): FileStats[] {
  const gone = new Set(chosen);
  const rest = files.filter((file) => !gone.has(file));
  const run = 1 + files.reduce((highest, file) => Math.max(highest, file.run), 0);
  let id = 1 + files.reduce((highest, file) => Math.max(highest, file.id), 0);
  let left = sum(chosen);
  for (; left > 0; left -= SEGMENT) rest.push(weighed(id++, run, Math.min(left, SEGMENT), 1));
  return rest;
}

/** Runs jobs until there is nothing left to do. */
function atRest(files: readonly FileStats[], limits: Partial<ChoiceLimits> = {}) {
  let now = files;
  let written = 0;
  let jobs = 0;
  for (; ; jobs++) {
    const chosen = chooseInputs(now, { ...LIMITS, ...limits });
    if (chosen.length === 0) return { now, written, jobs };
    if (jobs > 5_000) throw new Error('it does not come to rest');
    written += sum(chosen);
    now = afterJob(now, chosen);
  }
}

function sum(files: readonly FileStats[]): number {
  return files.reduce((total, { keep }) => total + keep, 0);
}

const share = ({ keep, bytes }: FileStats): number => keep / bytes;

describe('the choice of files to compact', () => {
  it('always includes files without live data', async () => {
    await fc.assert(
      fc.property(store, (files) => {
        const chosen = chooseInputs(files, LIMITS);
        for (const file of files) if (file.keep === 0) expect(chosen).toContain(file);
      }),
    );
  });

  it('depends only on the statistics, and includes each file once', async () => {
    await fc.assert(
      fc.property(store, (files) => {
        const before = structuredClone(files);
        const chosen = chooseInputs(files, LIMITS);
        expect(files).toEqual(before);
        expect(new Set(chosen).size).toBe(chosen.length);
        expect(chooseInputs(before, LIMITS)).toEqual(chosen);
      }),
    );
  });

  it('rewrites few runs only for their garbage, the file with the lowest live share first', async () => {
    const few = store.map((files) => files.filter(({ run }) => run > 0 && run < FEW_RUNS));
    await fc.assert(
      fc.property(few, (files) => {
        const chosen = chooseInputs(files, LIMITS);
        if (chosen.length === 0) return;
        expect(Math.min(...chosen.map(share))).toBe(Math.min(...files.map(share)));
        for (const run of sourcesOf(chosen).values()) {
          expect(sum(run)).toBeLessThanOrEqual(0.85 * run.length * SEGMENT);
        }
      }),
    );
  });

  it('takes all log segments in one job', async () => {
    await fc.assert(
      fc.property(store, (files) => {
        const after = afterJob(files, chooseInputs(files, LIMITS));
        expect(after.filter(({ kind }) => kind === 'log')).toEqual([]);
      }),
    );
  });

  it('ends without writing much', async () => {
    await fc.assert(
      fc.property(store, fc.boolean(), (files, isUrgent) => {
        const { now, jobs, written } = atRest(files, { isUrgent });
        expect(jobs).toBeLessThan(60);
        if (!isUrgent) expectFewSources(now);
        expect(sum(now)).toBe(sum(files));
        expect(written).toBeLessThanOrEqual(4 * sum(files));
        const bytes = now.reduce((total, file) => total + file.bytes, 0);
        const isTight = bytes <= sum(now) * SPACE_RATIO || bytes - sum(now) < SEGMENT / 2;
        // Unless nothing is worth a rewrite, because each file is almost full of live data.
        if (!isTight) for (const file of now) expect(share(file)).toBeGreaterThan(0.85);
      }),
    );
  });

  /** More files than one job can take. */
  const large = fc
    .record({
      log: fc.nat(2_000),
      runs: fc.array(fc.nat({ max: 300 }), { maxLength: 80 }),
      shares: fc.array(shareKept, { minLength: 1, maxLength: 5 }),
    })
    .map(({ log, runs, shares }) => {
      let id = 0;
      return [log, ...runs].flatMap((count, run) =>
        Array.from({ length: count }, () =>
          weighed(++id, run, SEGMENT, shares[id % shares.length]!),
        ),
      );
    });

  it('comes to an end in large stores, too', async () => {
    await fc.assert(
      fc.property(large, (files) => {
        const { now, jobs } = atRest(files);
        expect(jobs).toBeLessThan(30 + files.length / 8);
        expectFewSources(now);
        expect(sum(now)).toBe(sum(files));
      }),
      { numRuns: 30 },
    );
  });

  it.each([
    ['17 runs of many full files', 0, 17, 100, 1],
    ['16 runs, and segments of the log that are full', 49, 16, 300, 4],
    ['20,000 full segments of the log', 20_000, 0, 0, 3],
  ])('rewrites %s few times', (_, log, runs, filesOfRun, times) => {
    let id = 0;
    const files = Array.from({ length: log }, () => weighed(++id, 0, SEGMENT, 1));
    for (let run = 1; run <= runs; run++) {
      for (let file = 0; file < filesOfRun; file++) files.push(weighed(++id, run, SEGMENT, 1));
    }
    expect(atRest(files).written).toBeLessThanOrEqual(times * sum(files));
  });

  it('rewrites data that is never overwritten only a few times', () => {
    let now: readonly FileStats[] = [];
    let written = 0;
    for (let segment = 0; segment < 3_000; segment++) {
      const id = 1 + now.reduce((highest, file) => Math.max(highest, file.id), 0);
      const rest = atRest([...now, weighed(id, 0, SEGMENT, 1)]);
      written += rest.written;
      now = rest.now;
    }
    // A store of n segments writes each byte about log3(n) times.
    expect(written).toBeLessThan((Math.log(3_000) / Math.log(3) + 1) * sum(now));
  });

  it('includes whole runs, except to free space', async () => {
    await fc.assert(
      fc.property(large, (files) => {
        const chosen = new Set(chooseInputs(files, LIMITS));
        const cut = files.filter((file) => !chosen.has(file) && file.kind === 'sorted');
        const partly = new Set(cut.map(({ run }) => run));
        for (const file of chosen) {
          if (partly.has(file.run)) expect(share(file)).toBeLessThanOrEqual(0.85);
        }
      }),
      { numRuns: 50 },
    );
  });

  it('writes no more than fits on the disk, and still ends', async () => {
    const atMost = (files: readonly FileStats[]): number =>
      files.reduce((total, { keepAtMost }) => total + keepAtMost, 0);
    await fc.assert(
      fc.property(store, fc.nat(20 * SEGMENT), fc.boolean(), (files, room, isUrgent) => {
        const limits = { maxKeptBytes: room, maxKeptOfOne: room, isUrgent };
        expect(atMost(chooseInputs(files, { ...LIMITS, ...limits }))).toBeLessThanOrEqual(room);
        const { now } = atRest(files, limits);
        if (!isUrgent) return;
        for (const file of now) {
          if (file.keepAtMost <= room) expect(file.bytes - file.keep).toBeLessThan(1_024);
        }
      }),
    );
  });
});

describe('on a full disk without dead records', () => {
  const limits = { ...LIMITS, isUrgent: true };
  const log = weighed(3, 0, SEGMENT, 1);
  const sorted = weighed(6, 1, SEGMENT, 1);

  it('many small runs are merged', () => {
    const runs = Array.from({ length: 20 }, (_, n) => weighed(10 + n, 1 + n, 100, 1));
    expect(chooseInputs(runs, limits)).toEqual(runs);
  });

  it('the log is compressed, unless the data is known not to shrink', () => {
    expect(chooseInputs([log], limits)).toEqual([log]);
    expect(chooseInputs([log, { ...sorted, work: 2 * SEGMENT }], limits)).toEqual([log]);
    expect(chooseInputs([log, sorted], limits)).toEqual([]);
  });
});

it.each([0, 2, 5])('jobs with page cache for %i log segments reach all limits', (cached) => {
  const limits = { ...LIMITS, maxLogBytes: cached * SEGMENT };
  const segmentsOf = (files: FileStats[]): number =>
    files.filter(({ kind, keep }) => kind === 'log' && keep > 0).length;
  let files = Array.from({ length: 200 }, (_, at) => weighed(at + 1, 0, SEGMENT, 1));
  for (let job = 0; job < 200; job++) {
    const chosen = chooseInputs(files, limits);
    expect(segmentsOf(chosen)).toBeLessThanOrEqual(Math.max(2, cached));
    files = afterJob(files, chosen);
  }
  expect(chooseInputs(files, limits)).toEqual([]);
  expectFewSources(files);
});
