import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const ROOT = '/sys/fs/cgroup';

/** What the process in a cgroup may use. */
export interface Limits {
  /** A folder on the disk. */
  readonly directory: string;
  readonly readsPerSecond: number;
  readonly bytesPerSecond: number;
  readonly memoryBytes: number | undefined;
}

/** Limits the disk and the memory of one process, with cgroups of version 1 or 2. Needs root. */
export class Cgroups {
  readonly #folders: string[] = [];

  /** Returns undefined if this process cannot set such limits. */
  static create(name: string, limits: Limits): Cgroups | undefined {
    const groups = new Cgroups();
    try {
      groups.#limit(name, limits);
      return groups;
    } catch {
      groups.remove();
      return undefined;
    }
  }

  /** Enters the cgroups first, so that Node starts as it does in a container. */
  get launcher(): string[] {
    const enter = 'echo $$ > "$0/cgroup.procs" && exec "$@"';
    return this.#folders.flatMap((folder) => ['sh', '-c', enter, folder]);
  }

  /** The process must have ended. */
  remove(): void {
    for (const folder of this.#folders.splice(0)) rmdirSync(folder);
  }

  #limit(name: string, { directory, readsPerSecond, bytesPerSecond, memoryBytes }: Limits): void {
    const options = { encoding: 'utf8' } as const;
    const disk = execFileSync('findmnt', ['-n', '-o', 'MAJ:MIN', '-T', directory], options).trim();
    const set = (folder: string, file: string, value: string): void =>
      writeFileSync(join(folder, file), value, { flag: 'r+' });
    if (!existsSync(join(ROOT, 'blkio'))) {
      const folder = this.#make(join(ROOT, name));
      set(folder, 'io.max', `${disk} riops=${readsPerSecond} rbps=${bytesPerSecond}`);
      if (memoryBytes !== undefined) set(folder, 'memory.max', `${memoryBytes}`);
      return;
    }
    const io = this.#make(join(ROOT, 'blkio', name));
    set(io, 'blkio.throttle.read_iops_device', `${disk} ${readsPerSecond}`);
    set(io, 'blkio.throttle.read_bps_device', `${disk} ${bytesPerSecond}`);
    if (memoryBytes === undefined) return;
    const own = /:memory:(.*)/.exec(readFileSync('/proc/self/cgroup', 'utf8'))![1]!;
    set(this.#make(join(ROOT, 'memory', own, name)), 'memory.limit_in_bytes', `${memoryBytes}`);
  }

  #make(folder: string): string {
    mkdirSync(folder);
    this.#folders.push(folder);
    return folder;
  }
}

/** Takes the files below `directory` out of the page cache, unless a process has them mapped. */
export function dropCaches(directory: string): void {
  const drop = ['dd', 'if={}', 'iflag=nocache', 'count=0', 'status=none', ';'];
  // Compaction may delete a file meanwhile.
  const files = [directory, '-ignore_readdir_race', '-type', 'f', '-size', '+1M'];
  execFileSync('find', [...files, '-exec', ...drop], { stdio: 'ignore' });
}
