import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  chooseForReads,
  type FileStats,
  ScanCounter,
  sourcesOf,
} from '../../src/compaction/choose-inputs.js';

const MIB = 1024 * 1024;
const PLENTY = { maxKeptBytes: Number.MAX_SAFE_INTEGER, maxLogBytes: Infinity, pinnedBytes: 0 };

interface Looked extends FileStats {
  readonly looks: number;
}

const looksInto = ({ looks }: Looked): number => looks;

function looked(id: number, run: number, bytes: number, share: number, looks: number): Looked {
  const keep = Math.floor(bytes * share);
  const kind = run === 0 ? 'log' : 'sorted';
  return { id, kind, run, bytes, keep, keepAtMost: keep, isSpent: keep === 0, looks };
}

/** Log segments and some sorted runs, each with a number of reads. */
const store = fc
  .array(
    fc.record({
      isLog: fc.boolean(),
      mebibytes: fc.array(fc.integer({ min: 1, max: 64 }), { minLength: 1, maxLength: 4 }),
      share: fc.double({ min: 0.5, max: 1, noNaN: true }),
      looks: fc.integer({ min: 0, max: 20_000 }),
    }),
    { maxLength: 300, size: 'max' },
  )
  .map((sources) => {
    let id = 1;
    return sources.flatMap(({ isLog, mebibytes, share, looks }, at) =>
      mebibytes
        .slice(0, isLog ? 1 : 4)
        .map((size) => looked(id++, isLog ? 0 : at + 1, size * MIB, share, looks)),
    );
  });

const sizes = fc.integer({ min: 0, max: 4_000 }).map((mebibytes) => mebibytes * MIB);

const sum = (files: readonly FileStats[], of: (file: FileStats) => number): number =>
  files.reduce((total, file) => total + of(file), 0);

/** Each job replaces its sources by one run without reads. */
function atRest(files: readonly Looked[]): { readonly now: readonly Looked[]; written: number } {
  let now = files;
  let written = 0;
  for (let run = 1_000; ; run++) {
    const chosen = chooseForReads(now, looksInto, PLENTY);
    if (chosen.length === 0) return { now, written };
    const kept = sum(chosen, ({ keep }) => keep);
    written += kept;
    if (run > 1_000 + files.length) throw new Error('it does not come to rest');
    now = [...now.filter((file) => !chosen.includes(file)), looked(run, run, kept, 1, 0)];
  }
}

describe('the choice of files to merge for ordered reads', () => {
  it('is empty without ordered reads', () => {
    fc.assert(
      fc.property(store, (files) => {
        expect(chooseForReads(files, () => 0, PLENTY)).toEqual([]);
      }),
    );
  });

  it('contains at least two whole sources, and no more than the number of reads justifies', () => {
    fc.assert(
      fc.property(store, (files) => {
        const chosen = chooseForReads(files, looksInto, PLENTY);
        if (chosen.length === 0) return;
        const sources = sourcesOf(chosen);
        expect(sources.length).toBeGreaterThan(1);
        for (const { files: some } of sources) {
          const [{ kind, run }] = some as [Looked];
          const same = files.filter((file) => file.kind === kind && file.run === run);
          if (kind === 'sorted') expect(some).toHaveLength(same.length);
        }
        const looks = sources.reduce((all, source) => all + source.files[0]!.looks, 0);
        expect(sum(chosen, ({ bytes }) => bytes)).toBeLessThanOrEqual(looks * 16 * 1024);
      }),
    );
  });

  it('leaves free disk space, and keeps the files not much larger than their live data', () => {
    fc.assert(
      fc.property(store, sizes, sizes, (files, maxKeptBytes, pinnedBytes) => {
        const chosen = chooseForReads(files, looksInto, { ...PLENTY, maxKeptBytes, pinnedBytes });
        const kept = sum(chosen, ({ keep }) => keep);
        expect(kept).toBeLessThanOrEqual(maxKeptBytes);
        const keep = sum(files, (file) => file.keep);
        const bytes = sum(files, (file) => file.bytes) + pinnedBytes;
        if (kept > 0) expect(bytes + kept).toBeLessThan(keep * 1.61);
      }),
    );
  });

  it('writes each byte only a few times', () => {
    fc.assert(
      fc.property(store, (files) => {
        const { written } = atRest(files);
        expect(written).toBeLessThanOrEqual(4 * sum(files, ({ keep }) => keep));
      }),
    );
  });

  it('does not rewrite everything for every few new segments', () => {
    const segments = 300;
    let files: readonly Looked[] = [1, 2].map((run) => looked(run, run, 2_000 * MIB, 1, 0));
    let total = 0;
    for (let id = 3; id < 3 + segments; id++) {
      // Far more reads than necessary to pay for all merges.
      const more = files.map((file) => ({ ...file, looks: 1_000_000 }));
      const { now, written } = atRest([...more, looked(id, 0, 64 * MIB, 1, 1_000_000)]);
      files = now.map((file) => ({
        ...file,
        id: file.id * 1_000 + id,
        run: file.run && file.run * 1_000 + id,
      }));
      total += written;
    }
    expect(total).toBeLessThan(10 * segments * 64 * MIB);
  });

  it('merges similar sources at once, and not the same ones again and again', () => {
    // The segment sizes of a growing store.
    const sizes = Array.from({ length: 40 }, (_, at) => Math.min(64, 4 * 1.1 ** at) * MIB);
    let files: readonly Looked[] = sizes.map((size, at) => looked(at + 1, 0, size, 1, 0));
    const total = sum(files, ({ keep }) => keep);
    let written = 0;
    for (let run = 1; run <= 1_000; run++) {
      files = files.map((file) => ({ ...file, looks: file.looks + 50 }));
      const chosen = chooseForReads(files, looksInto, PLENTY);
      if (chosen.length === 0) continue;
      const kept = sum(chosen, ({ keep }) => keep);
      written += kept;
      files = [...files.filter((file) => !chosen.includes(file)), looked(1_000, run, kept, 1, 0)];
    }
    expect(sourcesOf(files).length).toBeLessThanOrEqual(4);
    expect(written).toBeLessThanOrEqual(total);
  });

  it('leaves few sources if the log is read repeatedly', () => {
    const log = Array.from({ length: 40 }, (_, at) => looked(at + 1, 0, 64 * MIB, 1, 50_000));
    expect(atRest(log).now.length).toBeLessThanOrEqual(4);
  });
});

describe('the number of scans', () => {
  it('is counted for each file from its first query on', () => {
    const looks = new ScanCounter();
    const [old, young] = [{}, {}];
    expect(looks.countOf(old)).toBe(0);
    expect([looks.count(), looks.count()]).toEqual([1, 2]);
    expect(looks.countOf(old)).toBe(2);
    expect(looks.countOf(young)).toBe(0);
    looks.count();
    expect([looks.countOf(old), looks.countOf(young)]).toEqual([3, 1]);
  });
});

it('a merge for reads takes only as many log segments as the page cache holds', () => {
  const files = Array.from({ length: 20 }, (_, at) => looked(at + 1, 0, 64 * MIB, 1, 1e6));
  const countWith = (maxLogBytes: number): number =>
    chooseForReads(files, looksInto, { ...PLENTY, maxLogBytes }).length;
  expect([0, 200 * MIB, 512 * MIB].map(countWith)).toEqual([2, 3, 8]);
});
