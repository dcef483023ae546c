// @module-tag long

import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { rounds, temporaryFolder } from '@dle/common/test-support';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { LogStore, nativeStatus } from '../../src/index.js';
import { Child } from '../support/child.js';

const WORKER = new URL('../support/store-worker.mjs', import.meta.url);

/** Each round opens the stores of the previous round again. */
const ROUNDS = 1 + rounds(1);

let directory: string;

beforeEach(() => {
  directory = temporaryFolder(onTestFinished);
});

/**
 * Starts a worker thread that writes to the store in `place`. Returns its first message as well.
 */
async function startWorker(place: string): Promise<{ worker: Worker; said: object }> {
  const worker = new Worker(WORKER, { workerData: place });
  const [said] = await once(worker, 'message');
  return { worker, said };
}

async function expectIntact(place: string): Promise<void> {
  const store = await LogStore.open(place, { segmentSize: 65_536 });
  expect(Buffer.from(store.getSync('key 0')!).toString()).toMatch(/^value \d+ \.+$/);
  await store.close();
}

it.runIf(process.platform === 'linux')(
  'ends its idle background thread, and starts it again',
  () => {
    const program = join(import.meta.dirname, '../support/idle-thread.mjs');
    const options = { encoding: 'utf8', timeout: 120_000 } as const;
    expect(execFileSync(process.execPath, [program, directory], options)).toBe('1,1 third\n');
  },
);

it.runIf(process.platform === 'linux').each([
  [6_000, 0],
  [1, 1],
])('with %i ms or more for a small segment, compaction starts %i threads', (segmentMs, threads) => {
  const program = join(import.meta.dirname, '../support/slow-store.mjs');
  const options = { encoding: 'utf8', timeout: 20_000 } as const;
  const said = execFileSync(process.execPath, [program, directory, `${segmentMs}`], options);
  expect(said).toBe(`${threads} third\n`);
});

it('the background thread collects its buffers if the program exposes the collector', () => {
  const program = join(import.meta.dirname, '../support/old-buffers.mjs');
  const options = { encoding: 'utf8', timeout: 60_000 } as const;
  const mostMib = Number(execFileSync(process.execPath, ['--expose-gc', program], options));
  expect(mostMib).toBeGreaterThan(2);
  expect(mostMib).toBeLessThan(24);
});

describe('stores in worker threads', () => {
  it('can be opened again after their thread was terminated', async () => {
    const places = [1, 2].map((n) => join(directory, `${n}`));
    for (let round = 0; round < ROUNDS; round++) {
      const started = await Promise.all(places.map(startWorker));
      for (const { said } of started) expect(said).toEqual({ native: nativeStatus().loaded });
      await Promise.all(started.map(({ worker }) => worker.terminate()));
    }
    for (const place of places) await expectIntact(place);
  });

  it('are locked against other threads', async () => {
    const { worker } = await startWorker(directory);
    const refused = { code: 'DLE_LOCKED', message: expect.stringContaining(`${process.pid} on`) };
    await expect(LogStore.open(directory)).rejects.toMatchObject(refused);
    expect((await startWorker(directory)).said).toEqual(refused);
    await worker.terminate();

    const store = await LogStore.open(directory);
    expect((await startWorker(directory)).said).toEqual(refused);
    await store.close();
  });

  it('end when the process exits', async () => {
    const child = await Child.start('exiting.mjs', directory);
    expect(await child.ends()).toBe(7);
    for (const name of ['1', '2']) await expectIntact(join(directory, name));
    const store = await LogStore.open(join(directory, 'main'));
    expect(store.getSync('key')).toBeDefined();
    await store.close();
  });

  it('do not keep a program running that leaves its store open', async () => {
    const child = await Child.start('unclosed.mjs', join(directory, 'unclosed'));
    expect(await child.ends()).toBe(0);
  });
});
