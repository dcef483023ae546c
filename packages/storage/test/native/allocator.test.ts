import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { nativeStatus } from '../../src/index.js';

const MODULE = new URL('../../dist/internal.js', import.meta.url);
const { header } = process.report.getReport() as { header: { glibcVersionRuntime?: string } };

it.runIf(nativeStatus().loaded && header.glibcVersionRuntime !== undefined)(
  'returnFreeMemory returns the free memory between buffers that are in use',
  () => {
    const program = `
      import { setTimeout } from 'node:timers/promises';
      import { nativeBinding } from '${MODULE}';
      let buffers = Array.from({ length: 1_000 }, () => Buffer.allocUnsafeSlow(64_000).fill(1));
      buffers = buffers.filter((_, at) => at % 10 === 9);
      while (process.memoryUsage().arrayBuffers > 10e6) await setTimeout(10, gc());
      const before = process.memoryUsage.rss();
      nativeBinding().returnFreeMemory();
      console.log(before - process.memoryUsage.rss(), buffers.every((one) => !one.includes(0)));`;
    const flags = ['--expose-gc', '--input-type=module', '--eval', program];
    const [freed, isIntact] = execFileSync(process.execPath, flags).toString().trim().split(' ');
    expect(Number(freed)).toBeGreaterThan(40e6);
    expect(isIntact).toBe('true');
  },
);
