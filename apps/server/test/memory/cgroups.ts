import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export const NO_CGROUP = 'needs the right to create a memory cgroup';

let created = 0;

/** Creates a cgroup with a limit below that of this process. Undefined without the right to. */
export function createCgroup(mib: number): string | undefined {
  let folder: string | undefined;
  try {
    const own = readFileSync('/proc/self/cgroup', 'utf8');
    const first = /:memory:(.*)/.exec(own)?.[1];
    const parent = first === undefined ? /^0::(.*)/m.exec(own)![1] : `/memory${first}`;
    folder = `/sys/fs/cgroup${parent}/dle-test-${process.pid}-${++created}`;
    mkdirSync(folder);
    const file = first === undefined ? 'memory.max' : 'memory.limit_in_bytes';
    writeFileSync(join(folder, file), `${mib * 1024 * 1024}`, { flag: 'r+' });
    return folder;
  } catch {
    if (folder !== undefined && existsSync(folder)) rmdirSync(folder);
    return undefined;
  }
}

/** Returns a launcher that enters a cgroup first, so that Node starts as it does in a container. */
export function entering(cgroup: string): string[] {
  return ['sh', '-c', 'echo $$ > "$0/cgroup.procs" && exec "$@"', cgroup];
}

/** Returns the resident memory of a process, without mapped files. */
export function memoryMb(pid: number): number {
  return Number(/RssAnon:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))![1]) / 1024;
}
