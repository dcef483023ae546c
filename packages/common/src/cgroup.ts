import { readFileSync } from 'node:fs';

/**
 * Returns the lowest memory limit of the cgroup of this process and of those above it, in bytes, or
 * infinity. Node looks only at the first, but a systemd slice or a pod sets its limit further up.
 * `root` is for tests.
 */
export function cgroupLimitBytes(root: string = ''): number {
  const own = read(`${root}/proc/self/cgroup`);
  // A system with both versions has the memory controller in version 1.
  const first = /^\d+:(?:[^:\n]*,)?memory(?:,[^:\n]*)?:(.*)$/m.exec(own)?.[1];
  const path = first ?? /^0::(.*)$/m.exec(own)?.[1];
  if (path === undefined) return Number.POSITIVE_INFINITY;
  const mount = `${root}/sys/fs/cgroup${first === undefined ? '' : '/memory'}`;
  // Above `memory.high`, the kernel all but stops a process.
  const files = first === undefined ? ['memory.max', 'memory.high'] : ['memory.limit_in_bytes'];
  // Check each level of the path. In a container, its own cgroup may be at the top of the mount,
  // and the folders below may not exist.
  const names = path.split('/').filter(Boolean);
  let lowest = Number.POSITIVE_INFINITY;
  for (let depth = 0; depth <= names.length; depth++) {
    for (const file of files) {
      const bytes = Number(read([mount, ...names.slice(0, depth), file].join('/')));
      // A missing file gives 0, and "max" gives NaN.
      if (bytes > 0) lowest = Math.min(lowest, bytes);
    }
  }
  return lowest;
}

function read(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
