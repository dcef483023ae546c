import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { cgroupLimitBytes } from '../src/cgroup.js';
import { memoryBytes } from '../src/memory.js';
import { temporaryFolder } from '../src/test-support/index.js';

const NONE = Number.POSITIVE_INFINITY;
const UNLIMITED_IN_VERSION_1 = '9223372036854771712';

it.each<[string, string, Record<string, string>, number]>([
  ['a container of version 2', '0::/', { 'memory.max': '512', 'memory.high': 'max' }, 512],
  ['a group without a limit', '0::/a', { 'a/memory.max': 'max', 'a/memory.high': 'max' }, NONE],
  ['a group in a slice', '0::/a/b/c', { 'a/memory.max': '512', 'a/b/c/memory.max': 'max' }, 512],
  ['a lower limit above', '0::/a/b', { 'a/memory.max': '512', 'a/b/memory.max': '900' }, 512],
  ['a lower limit below', '0::/a/b', { 'a/memory.max': '900', 'a/b/memory.max': '512' }, 512],
  ['memory.high', '0::/a:b', { 'a:b/memory.max': '900', 'a:b/memory.high': '512' }, 512],
  ['the limit of a sibling', '0::/a/b', { 'a/c/memory.max': '512' }, NONE],
  [
    'version 1 beside version 2',
    '5:cpu:/x\n4:memory:/a/b\n0::/',
    {
      'memory/a/memory.limit_in_bytes': '512',
      'memory/a/b/memory.limit_in_bytes': UNLIMITED_IN_VERSION_1,
    },
    512,
  ],
  [
    'a container of version 1',
    '4:cpuset,memory:/docker/1f',
    { 'memory/memory.limit_in_bytes': '512' },
    512,
  ],
  [
    'a reservation of version 1',
    '4:memory:/',
    { 'memory/memory.limit_in_bytes': '900', 'memory/memory.soft_limit_in_bytes': '512' },
    900,
  ],
  ['a system without cgroups', '', {}, NONE],
])('reads the limit with %s', (_, own, files, limit) => {
  const root = temporaryFolder(onTestFinished);
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), `${text}\n`);
  };
  if (own !== '') write('proc/self/cgroup', own);
  for (const [name, text] of Object.entries(files)) write(`sys/fs/cgroup/${name}`, text);
  expect(cgroupLimitBytes(root)).toBe(limit);
});

it('does not take the reservation that Node reports for a limit', () => {
  const bytes = memoryBytes();
  const reported = vi.spyOn(process, 'constrainedMemory').mockReturnValue(512);
  onTestFinished(() => reported.mockRestore());
  expect(memoryBytes()).toBe(bytes);
});
