import { readFileSync } from 'node:fs';

/** Times in /proc are in hundredths of a second. */
const MS_PER_TICK = 10;

export interface Usage {
  /** Resident memory, with the pages of mapped files. */
  readonly bytes: number;
  /** Resident memory without them. */
  readonly ownBytes: number;
  readonly writtenBytes: number;
  readonly cpuMs: number;
}

/** Returns the memory and the processor time of a process. Undefined on systems without /proc. */
export function usageOf(pid: number | undefined): Usage | undefined {
  try {
    const status = readFileSync(`/proc/${pid}/status`, 'utf8');
    const kilobytes = Number(/^VmRSS:\s+(\d+) kB/m.exec(status)?.[1]);
    // The fields follow the name of the program, which may contain spaces.
    const times = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]!.split(' ');
    const io = readFileSync(`/proc/${pid}/io`, 'utf8');
    return {
      ownBytes: Number(/^RssAnon:\s+(\d+) kB/m.exec(status)?.[1]) * 1024,
      writtenBytes: Number(/^write_bytes: (\d+)/m.exec(io)?.[1]),
      bytes: kilobytes * 1024,
      cpuMs: (Number(times[11]) + Number(times[12])) * MS_PER_TICK,
    };
  } catch {
    return undefined;
  }
}
