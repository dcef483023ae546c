import { describe, expect, it } from 'vitest';
import { fieldsOf, type Report, renderReport } from '../src/report.js';
import { type Row, rowTable } from '../src/rows.js';
import { Steps } from '../src/steps.js';
import { summarize } from '../src/summary.js';

const MACHINE = {
  cpus: 2,
  cpuModel: 'Abacus',
  node: '26.15.1',
  platform: 'linux x64',
  fdatasyncMedianMs: 0.1712,
  inMemory: false,
};

/** Operations of 0.1 ms, except for one. */
const MEASURED = summarize([
  { elapsedMs: 10, latenciesMs: new Float64Array(100).fill(0.1).fill(2, 98) },
  { elapsedMs: 20, latenciesMs: new Float64Array(100).fill(0.2) },
  { elapsedMs: 8, latenciesMs: new Float64Array(100).fill(0.1).fill(2, 98) },
]);
const LIMIT = summarize([{ elapsedMs: 5, latenciesMs: new Float64Array(100).fill(0.0012) }]);

const PUT: Row = {
  operation: 'put',
  inFlight: 1,
  durability: 'flushed to the device',
  measured: MEASURED,
  limit: LIMIT,
};
const READ: Row = {
  ...PUT,
  operation: 'sequential reads',
  durability: 'reads what is flushed',
};

function report(...rows: Row[]): Report {
  return {
    title: 'a title',
    machine: MACHINE,
    tables: [rowTable(rows)],
    plots: [],
    targets: [],
    notes: ['a note'],
  };
}

describe('a summary', () => {
  it('is the median of the rounds, with their spread', () => {
    expect(MEASURED.operations).toBe(300);
    expect(MEASURED.operationsPerSecond).toBeCloseTo(10_000);
    expect(MEASURED.medianMs).toBeCloseTo(0.1, 3);
    expect(MEASURED.p99Ms).toBeCloseTo(2, 2);
    expect(MEASURED.spread).toBeCloseTo(0.75);
  });
});

describe('a report', () => {
  it('states the durability in each line of its table', async () => {
    await expect(renderReport(report(READ, PUT))).toMatchFileSnapshot('testdata/report.txt');
  });

  it('has megabytes a second only for large values', () => {
    expect(renderReport(report(PUT))).not.toContain('MB/s');
    const large = renderReport(report({ ...PUT, valueBytes: 65_536 }));
    expect(large).toMatch(/MB\/s.*limit MB\/s.*10,000 +655 .*20,000 +1,311 /s);
  });

  it('warns of a data directory in memory', () => {
    const inMemory = { ...report(PUT), machine: { ...MACHINE, inMemory: true } };
    expect(renderReport(inMemory)).toContain('MEMORY');
  });

  it('contains all figures in its JSON form', () => {
    const { machine, rows } = JSON.parse(JSON.stringify(fieldsOf(report(READ, PUT))));
    expect(machine).toEqual(MACHINE);
    expect(rows).toMatchObject([
      { operation: 'sequential reads', limit: LIMIT },
      { operation: 'put', inFlight: 1, durability: 'flushed to the device' },
    ]);
    expect(rows[0].ratio).toBeCloseTo(0.5);
  });
});

describe('the steps of a benchmark', () => {
  const fail = () => Promise.reject(new Error('no disk'));

  it('go on after one has failed, and the report names it', async () => {
    const [rows, kept]: [Row[], Report[]] = [[], []];
    const { signal } = new AbortController();
    const components = { signal, progress: () => {}, keep: (one: Report) => kept.push(one) };
    const steps = new Steps(components, () => report(...rows));
    await steps.run('reads', fail);
    await steps.run('puts', async () => rows.push(PUT));
    expect(renderReport(kept.at(-1)!)).toMatch(/flushed to the device.*FAILED: reads: no disk/s);
  });

  it('end if the run is interrupted, and keep what the last one has measured', async () => {
    const [rows, kept]: [Row[], Report[]] = [[], []];
    const signal = AbortSignal.abort(new Error('interrupted'));
    const components = { signal, progress: () => {}, keep: (one: Report) => kept.push(one) };
    const steps = new Steps(components, () => report(...rows));
    const half = () => {
      rows.push(PUT);
      return fail();
    };
    await expect(steps.run('puts', half)).rejects.toThrow('interrupted');
    expect(kept).toMatchObject([{ tables: [{ rows: [PUT] }], failures: [] }]);
  });
});
