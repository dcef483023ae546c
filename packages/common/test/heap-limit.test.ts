import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { expect, it } from 'vitest';

const MODULE = new URL('../dist/heap-limit.js', import.meta.url);
const LIMIT_MIB = `import('${MODULE}').then((found) => found.heapLimitBytes(2 ** 32) / 2 ** 20)`;

function limitMib(NODE_OPTIONS: string, ...flags: string[]): number {
  const words = [...flags, '--eval', `${LIMIT_MIB}.then((mib) => console.log(String(mib)))`];
  return Number(execFileSync(process.execPath, words, { env: { NODE_OPTIONS } }));
}

it.each([
  ['--max-old-space-size=128', []],
  ['--max_old_space_size=128 --max-semi-space-size=128', []],
  ['--max-old-space-size=2000', ['--max-old-space-size=128']],
])('a large young generation does not raise the limit of the heap: %s %j', (options, flags) => {
  const mib = limitMib(options, ...flags);
  expect(mib).toBeGreaterThan(128);
  expect(mib).toBeLessThanOrEqual(176);
});

it('neither does it beside an old generation of the default size', () => {
  expect(limitMib('--max-semi-space-size=256')).toBe(limitMib('--max-semi-space-size=16'));
});

it('a worker thread has the limit of its own heap', async () => {
  const program = `${LIMIT_MIB}.then((mib) => require('worker_threads').parentPort.postMessage(mib))`;
  const resourceLimits = { maxOldGenerationSizeMb: 100, maxYoungGenerationSizeMb: 192 };
  const worker = new Worker(program, { eval: true, resourceLimits, execArgv: [], env: {} });
  expect(await once(worker, 'message')).toEqual([148]);
});

it('a percentage of the memory takes precedence over a size, as in Node', () => {
  const flag = '--max-old-space-size-percentage=5';
  expect(limitMib('--max-old-space-size=2000', flag)).toBeCloseTo(4096 * 0.05 + 48);
});
