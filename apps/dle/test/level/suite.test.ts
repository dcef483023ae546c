// @module-tag long

import { type EventEmitter, once } from 'node:events';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { temporaryFolder } from '@dle/common/test-support';
import { ProcessCluster } from '@dle/server/testing';
import { expect, it, onTestFinished } from 'vitest';
import { DleLevel } from '../../dist/level.js';

/** A row of the results that tape reports. */
interface TapeRow {
  readonly type: 'test' | 'assert' | 'end';
  readonly id?: number;
  readonly name?: string;
  readonly test?: number;
  readonly ok?: boolean;
  readonly skip?: unknown;
  readonly todo?: unknown;
  readonly error?: unknown;
  readonly expected?: unknown;
  readonly actual?: unknown;
}

interface Harness {
  (name: string, run: (t: unknown) => void): void;
  createStream(options: { objectMode: true }): EventEmitter;
}

const require = createRequire(import.meta.url);
const tape: { createHarness(): Harness } = require('tape');
const suite: (options: object) => void = require('abstract-level/test');

it('a store passes the test suite of abstract-level', { tags: 'release' }, async () => {
  const directory = temporaryFolder(onTestFinished);
  let count = 0;
  await passSuite((options) => new DleLevel(join(directory, `${++count}`), options), 5_000);
});

it('a cluster passes the test suite of abstract-level', async () => {
  const cluster = await ProcessCluster.create();
  onTestFinished(() => cluster.destroy());
  cluster.startAll();
  await cluster.leader();
  await using client = cluster.client();
  let count = 0;
  await passSuite((options) => new DleLevel(client, { ...options, prefix: `${++count}/` }), 4_000);
});

async function passSuite(factory: (options?: object) => object, assertions: number): Promise<void> {
  const harness = tape.createHarness();
  // The stream reports all tests that are defined after this line.
  const rows = harness.createStream({ objectMode: true });
  suite({ test: harness, factory });
  const tests = new Map<number, string>();
  const failures: string[] = [];
  let passed = 0;
  rows.on('data', (row: TapeRow) => {
    const isLeftOut = Boolean(row.skip) || Boolean(row.todo);
    if (row.type === 'test') tests.set(row.id!, row.name!);
    if (row.type === 'assert' && row.ok === true && !isLeftOut) passed++;
    else if (row.type === 'assert' || isLeftOut) failures.push(describe(tests.get(row.test!), row));
  });
  await once(rows, 'end');
  expect(failures).toEqual([]);
  expect(passed).toBeGreaterThan(assertions);
}

function describe(test: string | undefined, row: TapeRow): string {
  const { name, error, expected, actual } = row;
  return `${test}: ${name}: ${JSON.stringify({ expected, actual, error: String(error) })}`;
}
