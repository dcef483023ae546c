import * as fs from 'node:fs';
import { hostname, uptime } from 'node:os';
import { crc32, DleError, systemRandom, toBytes } from '@dle/common';
import { randomId, timeOfDay } from '@dle/common/internal';
import { systemCode } from '../shared/errors.js';

/** The process that has locked a directory, as written in its `lock` file. */
export interface Holder {
  readonly pid: number;
  /** Changes with each boot of the machine. Empty if the system does not provide it. */
  readonly bootId: string;
  /** Start time of the process in kernel units. It distinguishes processes with the same pid. */
  readonly startTime: string;
  /** Host name with the pid namespace. A lock file without `hostname` has the plain name here. */
  readonly host: string;
  /** A lock file may lack this field and all below. */
  readonly hostname?: string;
  /** The namespace in which `pid` is valid. */
  readonly pidNamespace?: string;
  /** Inode of the directory. In a copy of the directory, `guards` and `socket` mean nothing. */
  readonly inode?: string;
  /** Whether the process has the directory on a local file system, and not on a shared one. */
  readonly isLocal?: boolean;
  /** Checksum of the id of the installed system. It tells machines of the same name apart. */
  readonly machine?: number;
  /** When the lock was taken, in milliseconds since 1970. */
  readonly since?: number;
  /** Names of the kernel locks that the process holds. Only one process can hold each of them. */
  readonly guards?: readonly string[];
  /** Name of the socket in the directory, or on Windows of the pipe, on which the process listens. */
  readonly socket?: string | undefined;
  /** Random id of this lock. */
  readonly id?: string;
}

/** Describes this process as the holder of a directory. */
export function thisProcess(
  held: Required<Pick<Holder, 'inode' | 'isLocal' | 'guards'>>,
): Required<Holder> {
  const { pid } = process;
  const pidNamespace = namespaceOf('pid');
  return {
    pid,
    bootId: bootId(),
    startTime: startTime(pid),
    host: pidNamespace === '' ? hostname() : `${hostname()} (${pidNamespace})`,
    hostname: hostname(),
    pidNamespace,
    machine: crc32(toBytes(readText('/etc/machine-id'))),
    since: timeOfDay(),
    ...held,
    socket: undefined,
    id: randomId(systemRandom),
  };
}

/** Returns a namespace such as `pid:[4026531836]`. Empty if the system has none. */
export function namespaceOf(kind: 'pid' | 'net'): string {
  try {
    return fs.readlinkSync(`/proc/self/ns/${kind}`);
  } catch {
    return '';
  }
}

/** Returns undefined if the text is not a valid lock file. */
export function parseHolder(text: string): Holder | undefined {
  try {
    const holder = JSON.parse(text) as Partial<Holder> | null;
    if (holder === null || !Number.isSafeInteger(holder.pid)) return undefined;
    return typeof holder.host === 'string' ? (holder as Holder) : undefined;
  } catch {
    return undefined;
  }
}

export function isSameProcess(one: Holder, other: Holder): boolean {
  const areNeighbours = one.pidNamespace === undefined || one.pidNamespace === other.pidNamespace;
  return (
    areNeighbours &&
    one.pid === other.pid &&
    one.startTime === other.startTime &&
    one.bootId === other.bootId
  );
}

/**
 * For a holder with this host name and another boot id: whether it was on this machine. A lock that
 * was taken while this kernel was running is that of another machine.
 */
export function isFromEarlierBoot(holder: Holder, self: Required<Holder>): boolean {
  const { machine = self.machine, since = 0 } = holder;
  return machine === self.machine && since < self.since - uptime() * 1_000;
}

export function bootId(): string {
  return readText('/proc/sys/kernel/random/boot_id').trim();
}

/** Whether the holder is running. Its pid must be valid in this namespace. */
export function isRunning({ pid, startTime: since }: Pick<Holder, 'pid' | 'startTime'>): boolean {
  try {
    process.kill(pid, 0);
  } catch (thrown) {
    if (systemCode(thrown) !== 'EPERM') return false;
  }
  return startTime(pid) === since;
}

/**
 * Returns field 22 of /proc/<pid>/stat. Field 2, the name, is in parentheses and may contain
 * spaces. A process that has ended stays there as a zombie until its parent notices.
 */
export function startTime(pid: number): string {
  const stat = readText(`/proc/${pid}/stat`);
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return fields[0] === 'Z' ? 'ended' : (fields[19] ?? '');
}

export function readText(path: string): string {
  try {
    return fs.readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}

/**
 * The error for a directory that another process has locked. `path` is the lock file if there is no
 * other evidence. In that case the process may have ended.
 */
export function lockedBy(
  directory: string,
  holder: Holder | undefined,
  path: string | undefined,
): DleError {
  const advice =
    path === undefined
      ? "one process at a time can open it, unless all use open() of the package 'dle': stop " +
        'that one, or choose another directory'
      : `stop that process; if it is certainly gone, or this is a copy of its directory, remove ${path}`;
  return locked(`${directory} is in use by ${nameOf(holder)}; ${advice}`);
}

export function nameOf(holder: Holder | undefined): string {
  if (holder === undefined) return 'another process';
  return `process ${holder.pid} on ${holder.hostname ?? holder.host}`;
}

export function lockedByThisProcess(directory: string): DleError {
  const self = `process ${process.pid} on ${hostname()}`;
  return locked(
    `${directory} is open already in this process (${self}): use the store that is open, or close ` +
      'it first; if a framework loads your module twice, open the store with { shared: true }; ' +
      'another worker thread may also have it. For a database that several threads share, use ' +
      "open() of the package 'dle'",
  );
}

function locked(message: string): DleError {
  return new DleError('DLE_LOCKED', message, { retryable: true });
}
