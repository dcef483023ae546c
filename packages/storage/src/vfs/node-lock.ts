import * as fs from 'node:fs';
import { join } from 'node:path';
import { type DleError, isDleError } from '@dle/common';
import { realSleep } from '@dle/common/internal';
import { type DirectorySocket, isListening, listenIn } from './directory-socket.js';
import { isOfOneMachine } from './file-system.js';
import { guardDirectory, type KernelGuard, statOf, Taken } from './kernel-guard.js';
import { holderIn, type LockFile, removeLockFile, takeLockFile } from './lock-file.js';
import {
  type Holder,
  isRunning,
  isSameProcess,
  lockedBy,
  lockedByThisProcess,
  thisProcess,
} from './lock-holder.js';
import { fromSystemError } from './system-error.js';

export const LOCK_FILE = 'lock';

/** The initial pid namespace. Its number is the same on every Linux. */
const FIRST_PID_NAMESPACE = 'pid:[4026531836]';

/**
 * Attempts to read from the lock file which process holds the lock. That process writes the file
 * right after it has taken the kernel locks.
 */
const ATTEMPTS_TO_NAME = 10;
const RETRY_MS = 10;

export interface DirectoryLock {
  release(): Promise<void>;
}

/**
 * Locks `directory` for this process. The kernel locks are what counts, because the kernel releases
 * them in any case when the process ends. The `lock` file names the process and its kernel locks.
 * For containers that cannot see these locks, it says how to check whether the process is running.
 * `mode` is for new files.
 */
export async function lockDirectory(directory: string, mode: number): Promise<DirectoryLock> {
  const path = join(directory, LOCK_FILE);
  const guards = await guard(directory, path, false);
  let socket: DirectorySocket | undefined;
  const free = (): void => {
    socket?.close();
    for (const each of guards.toReversed()) each.free();
  };
  try {
    let self = selfIn(directory, guards);
    if (needsSocket(self)) {
      const number = Number.parseInt(self.id.slice(0, 12), 16);
      socket = await listenIn(directory, `${LOCK_FILE}.${number}.socket`, mode);
      self = { ...self, socket: socket?.name };
    }
    const text = `${JSON.stringify(self)}\n`;
    await write(directory, { path, text, mode }, self);
    return {
      release: async () => {
        try {
          removeLockFile(path, text);
        } catch (thrown) {
          throw fromSystemError(thrown, 'remove', path);
        } finally {
          free();
        }
      },
    };
  } catch (thrown) {
    free();
    throw fromSystemError(thrown, 'lock', directory);
  }
}

/** Takes a shared lock for reading: writers are excluded, other readers are not. Writes no file. */
export async function lockForReading(directory: string): Promise<DirectoryLock> {
  const path = join(directory, LOCK_FILE);
  const guards = await guard(directory, path, true);
  const free = (): void => {
    for (const each of guards) each.free();
  };
  try {
    const holder = holderIn(path);
    const self = selfIn(directory, guards);
    if (holder !== undefined && !(await isGone(directory, holder, self))) {
      throw refusal(directory, holder, self, path);
    }
    return { release: async () => free() };
  } catch (thrown) {
    free();
    throw fromSystemError(thrown, 'lock', directory);
  }
}

/**
 * Returns the process that has locked `directory`, if it is running. Its pid must be valid in this
 * namespace.
 */
export async function holderOf(directory: string): Promise<Holder | undefined> {
  const holder = holderIn(join(directory, LOCK_FILE));
  if (holder === undefined || !isRunning(holder)) return undefined;
  const { socket } = holder;
  return socket === undefined || (await isListening(directory, socket)) ? holder : undefined;
}

async function guard(directory: string, path: string, shared: boolean): Promise<KernelGuard[]> {
  try {
    return await guardDirectory(directory, shared);
  } catch (thrown) {
    if (!(thrown instanceof Taken)) throw thrown;
    if (thrown.isOwn) throw lockedByThisProcess(directory);
    let holder: Holder | undefined;
    for (let attempt = 0; holder === undefined && attempt < ATTEMPTS_TO_NAME; attempt++) {
      if (attempt > 0) await realSleep(RETRY_MS);
      holder = holderIn(path);
    }
    throw refusal(directory, holder, selfIn(directory, []));
  }
}

async function write(directory: string, file: LockFile, self: Required<Holder>): Promise<void> {
  const { path } = file;
  try {
    const stale = await takeLockFile(file, {
      isGone: (holder) => isGone(directory, holder, self),
      refuse: (holder) => refusal(directory, holder, self, path),
    });
    for (const { socket } of stale) {
      if (socket !== undefined) fs.rmSync(join(directory, socket), { force: true });
    }
  } catch (thrown) {
    // With a kernel lock, the lock file is only informative. A full disk must not prevent reading.
    if (self.guards.length === 0 || isDleError(thrown, 'DLE_LOCKED')) throw thrown;
  }
}

/**
 * Whether the process in a lock file has ended. `self` is this process, which holds the kernel
 * locks. Returns false if that cannot be determined.
 */
async function isGone(directory: string, holder: Holder, self: Required<Holder>): Promise<boolean> {
  const isOnThisHost = (holder.hostname ?? holder.host) === self.hostname;
  if (holder.bootId !== self.bootId) return isOnThisHost || isOfOneMachine(directory);
  // A lock file that names this process was left by a worker thread that was terminated.
  if (self.guards.length > 0 && isSameProcess(holder, self)) return true;
  const { guards = [], socket, pidNamespace } = holder;
  const isOfThis = holder.inode === self.inode;
  if (isOfThis && guards.some((each) => self.guards.includes(each))) return true;
  if (isOfThis && socket !== undefined) return !(await isListening(directory, socket));
  if (pidNamespace === self.pidNamespace) return !isRunning(holder);
  // A lock file without a pid namespace has only the host name to tell where its pid is valid.
  return pidNamespace === undefined && !(isOnThisHost && isRunning(holder));
}

function selfIn(directory: string, guards: readonly KernelGuard[]): Required<Holder> {
  const names = guards.map(({ name }) => name);
  return thisProcess(`${statOf(directory).ino}`, { guards: names, socket: undefined });
}

/**
 * Whether others could not see that this process has ended. That is so in a container without the
 * lock on the directory: pids and abstract sockets are not visible in other containers. On Windows,
 * the pid soon belongs to another process.
 */
function needsSocket({ guards, pidNamespace }: Required<Holder>): boolean {
  const isContained = pidNamespace !== '' && pidNamespace !== FIRST_PID_NAMESPACE;
  return process.platform === 'win32' || (isContained && !guards.includes('directory'));
}

/** `path` is the lock file if there is no other evidence that the directory is in use. */
function refusal(
  directory: string,
  holder: Holder | undefined,
  self: Holder,
  path?: string,
): DleError {
  const isSelf = holder !== undefined && isSameProcess(holder, self);
  if (isSelf) return lockedByThisProcess(directory);
  return lockedBy(directory, holder, holder?.socket === undefined ? path : undefined);
}
