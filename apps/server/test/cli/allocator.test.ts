import { execFileSync } from 'node:child_process';
import { nativeBinding } from '@dle/storage/internal';
import { describe, expect, it } from 'vitest';

const MODULE = new URL('../../dist/cli/allocator.js', import.meta.url);

/**
 * Frees nine of ten buffers of `bytes` each, 60 MB in all. Returns how many MB the process has
 * returned at once, and after its timers have run.
 */
function returnedMb(bytes: number, env: Record<string, string> = {}): [number, number] {
  const program = `
    import { tuneAllocator } from '${MODULE}';
    const timers = [];
    globalThis.setInterval = (callback) => ({ unref: () => timers.push(callback) });
    tuneAllocator();
    const allocate = (bytes) => Buffer.allocUnsafeSlow(bytes).fill(1);
    const free = ({ buffer }) => buffer.transfer(0);
    // By default, this raises the thresholds of glibc.
    free(allocate(30e6));
    const buffers = Array.from({ length: 60e6 / ${bytes} }, () => allocate(${bytes}));
    const full = process.memoryUsage.rss();
    const returned = () => (full - process.memoryUsage.rss()) / 1e6;
    buffers.filter((_, at) => at % 10 !== 9).forEach(free);
    const atOnce = returned();
    for (const callback of timers) callback();
    console.log(JSON.stringify([atOnce, returned(), buffers.length]));`;
  const words = ['--input-type=module', '--eval', program];
  const options = { env, encoding: 'utf8' } as const;
  return JSON.parse(execFileSync(process.execPath, words, options));
}

const hasGlibc = nativeBinding()?.allocatedBytes() !== undefined;

describe.runIf(hasGlibc && 'transfer' in ArrayBuffer.prototype)('malloc', () => {
  it('returns large buffers at once', () => {
    expect(returnedMb(3e6)[0]).toBeGreaterThan(40);
  });

  it('returns the free memory between small buffers regularly', () => {
    expect(returnedMb(60_000)[1]).toBeGreaterThan(40);
  });

  it("keeps the user's own options", () => {
    const env = {
      MALLOC_MMAP_THRESHOLD_: '8000000',
      GLIBC_TUNABLES: 'glibc.malloc.trim_threshold=900000000',
    };
    expect(returnedMb(3e6, env)[1]).toBeLessThan(20);
  });
});
