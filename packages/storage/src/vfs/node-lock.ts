import * as fs from 'node:fs';
import { basename, join } from 'node:path';
import { type DleError, isDleError } from '@dle/common';
import { realSleep } from '@dle/common/internal';
import { type DirectorySocket, isListening, listenIn } from './directory-socket.js';
import { isOfOneMachine, writersOf } from './file-system.js';
import { guardDirectory, type KernelGuard, statOf, Taken } from './kernel-guard.js';
import { holderIn, type LockFile, removeLockFile, takeLockFile } from './lock-file.js';
import {
  type Holder,
  isFromEarlierBoot,
  isRunning,
  isSameProcess,
  lockedBy,
  lockedByThisProcess,
  thisProcess,
} from './lock-holder.js';
import { fromSystemError } from './system-error.js';

export const LOCK_FILE = 'lock';

/** The folder in which the processes that share the directory of a node meet. */
const SHARING_FOLDER = 'open';

/** The socket of a holder that could not write its lock file. */
const UNRECORDED_SOCKET = /^lock\.\d+\.unrecorded$/;

/** The initial pid namespace. Its number is the same on every Linux. */
const FIRST_PID_NAMESPACE = 'pid:[4026531836]';

/**
 * Attempts to read from the lock file which process holds the lock. That process writes the file
 * right after it has taken the kernel locks.
 */
const ATTEMPTS_TO_NAME = 10;
const RETRY_MS = 10;

/** What this thread does at its exit. The locks share a listener: Node warns of more than ten. */
const atExit = new Set<() => void>();

function removeAll(): void {
  for (const remove of atExit) remove();
}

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
  const sockets: DirectorySocket[] = [];
  const closeSockets = (): void => {
    for (const socket of sockets.splice(0)) socket.close();
  };
  const free = (): void => {
    closeSockets();
    for (const each of guards.toReversed()) each.free();
  };
  try {
    let self = selfIn(directory, guards);
    // Whoever may write the directory may take it over, and has to see who holds it.
    const writers = writersOf(directory);
    const listen = async (suffix: string): Promise<string | undefined> => {
      const name = `${LOCK_FILE}.${Number.parseInt(self.id.slice(0, 12), 16)}.${suffix}`;
      const socket = await listenIn(directory, name, mode | writers | (writers << 1));
      if (socket !== undefined) sockets.push(socket);
      return socket?.name;
    };
    if (needsSocket(directory, self)) self = { ...self, socket: await listen('socket') };
    const text = `${JSON.stringify(self)}\n`;
    const isRecorded = await write(directory, { path, text, mode: mode | (writers << 1) }, self);
    const own = isRecorded ? undefined : await listen('unrecorded');
    // Each process first shows itself and then looks for others, so one of two sees the other.
    try {
      if (!isRecorded) await refuseRunning(directory, self);
      await refuseUnrecorded(directory, own);
    } catch (thrown) {
      if (isRecorded) removeLockFile(path, text);
      throw thrown;
    }
    const remove = (): void => {
      try {
        removeLockFile(path, text);
      } catch {
        // The next process finds a stale lock file, as after a crash.
      }
      closeSockets();
    };
    if (atExit.add(remove).size === 1) process.on('exit', removeAll);
    return {
      release: async () => {
        if (atExit.delete(remove) && atExit.size === 0) process.off('exit', removeAll);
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
    await refuseRunning(directory, selfIn(directory, guards));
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

/** Returns false if the lock file cannot be written. Throws `DLE_LOCKED`. */
async function write(directory: string, file: LockFile, self: Required<Holder>): Promise<boolean> {
  try {
    const stale = await takeLockFile(file, {
      isGone: async (holder) => (await fateOf(directory, holder, self)) === 'gone',
      refuse: (holder) => refusalByFile(directory, holder, self),
    });
    for (const { socket } of stale) if (socket !== undefined) removeSocket(directory, socket);
    return true;
  } catch (thrown) {
    // A full disk must not prevent reads and deletes, so the kernel's locks have to do.
    if (self.guards.length === 0 || isDleError(thrown, 'DLE_LOCKED')) throw thrown;
    return false;
  }
}

/** Throws `DLE_LOCKED` unless the process in the lock file has certainly ended. */
async function refuseRunning(directory: string, self: Required<Holder>): Promise<void> {
  const holder = holderIn(join(directory, LOCK_FILE));
  if (holder === undefined || (await fateOf(directory, holder, self)) === 'gone') return;
  throw await refusalByFile(directory, holder, self);
}

/**
 * Throws `DLE_LOCKED` if another process holds the directory without a lock file. Its socket takes
 * no space on the disk. The sockets of such processes that have ended are removed.
 */
async function refuseUnrecorded(directory: string, own: string | undefined): Promise<void> {
  for (const name of fs.readdirSync(directory)) {
    if (name === own || !UNRECORDED_SOCKET.test(name)) continue;
    if (await isListening(directory, name)) throw lockedBy(directory, undefined, undefined);
    removeSocket(directory, name);
    removeSocket(directory, name.replace('unrecorded', 'socket'));
  }
}

function removeSocket(directory: string, name: string): void {
  try {
    fs.unlinkSync(join(directory, name));
  } catch {
    // A socket without a listener does no harm.
  }
}

/**
 * Whether the process in a lock file has ended. `self` is this process, which holds the kernel
 * locks.
 */
async function fateOf(
  directory: string,
  holder: Holder,
  self: Required<Holder>,
): Promise<'gone' | 'running' | 'unknown'> {
  const { guards = [], socket, pidNamespace, isLocal = self.isLocal } = holder;
  const isOnThisHost = (holder.hostname ?? holder.host) === self.hostname;
  // A local file system can be exported to other kernels. Those see another type of file system.
  const areLocal = isLocal && self.isLocal;
  const seesTheSame = isLocal === self.isLocal;
  if (holder.bootId === '' || self.bootId === '') {
    // Without a boot id, only the file system or the name shows that this is the same machine.
    const sharesLock = process.platform === 'darwin' && guards.length > 0 && self.guards.length > 0;
    if (!areLocal && !isOnThisHost && !sharesLock) return 'unknown';
  } else if (holder.bootId !== self.bootId) {
    if (areLocal) return 'gone';
    const isRebooted = seesTheSame && isOnThisHost && isFromEarlierBoot(holder, self);
    return isRebooted ? 'gone' : 'unknown';
  }
  // A lock file that names this process was left by a worker thread that was terminated.
  if (self.guards.length > 0 && isSameProcess(holder, self)) return 'gone';
  const isOfThis = holder.inode === self.inode;
  // The file was copied from another directory, and says nothing about this one.
  if (areLocal && !isOfThis && holder.inode !== undefined) return 'gone';
  // The locks and sockets of the kernel do not reach through another file system.
  const sharesInode = isOfThis && seesTheSame;
  if (sharesInode && guards.some((each) => self.guards.includes(each))) return 'gone';
  // A cleaner of old files may have removed the socket. A lock file without `isLocal` stays when an
  // exit removes the socket, and a pipe of Windows ends with its process.
  const mayBeMissing = holder.isLocal === undefined || process.platform === 'win32';
  if (sharesInode && socket && (mayBeMissing || fs.existsSync(join(directory, socket)))) {
    return (await isListening(directory, socket)) ? 'running' : 'gone';
  }
  if (pidNamespace === self.pidNamespace) return isRunning(holder) ? 'unknown' : 'gone';
  // A lock file without a pid namespace has only the host name to tell where its pid is valid.
  return pidNamespace === undefined && !(isOnThisHost && isRunning(holder)) ? 'gone' : 'unknown';
}

function selfIn(directory: string, guards: readonly KernelGuard[]): Required<Holder> {
  return thisProcess({
    inode: `${statOf(directory).ino}`,
    isLocal: isOfOneMachine(directory),
    guards: guards.map(({ name }) => name),
  });
}

/**
 * Whether others may need a socket to see that this process has ended. Pids and abstract sockets
 * are not visible in other containers, and a process without the addon cannot test the lock on the
 * directory. On Windows, the pid soon belongs to another process. A store outside of containers
 * does without, because some programs that copy a directory fail at a socket.
 */
function needsSocket(directory: string, { pidNamespace }: Required<Holder>): boolean {
  if (process.platform === 'win32') return true;
  if (pidNamespace !== FIRST_PID_NAMESPACE) return pidNamespace !== '';
  return basename(directory) === SHARING_FOLDER || fs.existsSync(join(directory, SHARING_FOLDER));
}

/** Names the lock file if there is no other evidence that the directory is in use. */
async function refusalByFile(
  directory: string,
  holder: Holder,
  self: Required<Holder>,
): Promise<DleError> {
  const isCertain = (await fateOf(directory, holder, self)) !== 'unknown';
  return refusal(directory, holder, self, isCertain ? undefined : join(directory, LOCK_FILE));
}

function refusal(
  directory: string,
  holder: Holder | undefined,
  self: Holder,
  path?: string,
): DleError {
  const isSelf = holder !== undefined && isSameProcess(holder, self);
  return isSelf ? lockedByThisProcess(directory) : lockedBy(directory, holder, path);
}
