import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';

const MODULE = new URL('../../dist/cli/engine.js', import.meta.url);

/** Returns whether `tuneEngine` changes V8's flags, and the type of `gc` afterwards. */
function tune(env: Record<string, string>, version: string = process.versions.node) {
  // The tag is a hash of the version and the flags.
  const program = `
    import { cachedDataVersionTag } from 'node:v8';
    Object.defineProperty(process.versions, 'node', { value: '${version}' });
    const { tuneEngine } = await import('${MODULE}');
    const before = cachedDataVersionTag();
    tuneEngine();
    const { garbageCollector } = await import('@dle/common/internal');
    const gc = garbageCollector();
    gc?.();
    console.log(String(cachedDataVersionTag() !== before), typeof gc);`;
  const words = ['--input-type=module', '--eval', program];
  return spawnSync(process.execPath, words, { encoding: 'utf8', env, cwd: import.meta.dirname });
}

it('sets only V8 flags that this version of Node knows', () => {
  expect(tune({})).toMatchObject({ status: 0, stdout: 'true function\n', stderr: '' });
});

it('sets no flag with DLE_V8_FLAGS=0, or on a Node that is newer than those tested', () => {
  expect(tune({ DLE_V8_FLAGS: '0' }).stdout).toBe('false undefined\n');
  expect(tune({}, '99.0.0').stdout).toBe('false undefined\n');
});

it('does not override the flags of the user', () => {
  const program = `
    import v8 from 'node:v8';
    v8.setFlagsFromString = console.log;
    (await import('${MODULE}')).tuneEngine();
    (await import('@dle/common/internal')).garbageCollector();`;
  const own = ['--heap_growing_percent=50', '--allocation-site-pretenuring', '--no-expose-gc'];
  const words = [...own, '--input-type=module', '--eval', program];
  const options = { encoding: 'utf8', env: {}, cwd: import.meta.dirname } as const;
  const { stdout } = spawnSync(process.execPath, words, options);
  expect(stdout).toContain('--max-semi-space-size=0');
  expect(stdout).not.toMatch(/growing|pretenuring|expose/);
});

it('keeps the young generation of a thread small, although the flag for the process is larger', () => {
  const program = `
    import { once } from 'node:events';
    import { Worker } from 'node:worker_threads';
    import { tuneEngine } from '${MODULE}';
    tuneEngine();
    const resourceLimits = { maxYoungGenerationSizeMb: 3, maxOldGenerationSizeMb: 100 };
    const report = 'worker_threads.parentPort.postMessage(v8.getHeapStatistics().heap_size_limit)';
    const code = "const worker_threads = require('worker_threads'), v8 = require('v8');" + report;
    const worker = new Worker(code, { eval: true, execArgv: [], resourceLimits });
    console.log((await once(worker, 'message'))[0] / 2 ** 20);`;
  const words = ['--max-semi-space-size=8', '--input-type=module', '--eval', program];
  const { stdout } = spawnSync(process.execPath, words, { encoding: 'utf8', env: {} });
  expect(Number.parseFloat(stdout)).toBeLessThan(110);
});
