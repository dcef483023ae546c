import * as fs from 'node:fs';
import * as net from 'node:net';
import { systemRandom } from '@dle/common';
import { randomId } from '@dle/common/internal';
import { nativeBinding } from '../native/native.js';
import { systemCode } from '../shared/errors.js';
import { namespaceOf, readText } from './lock-holder.js';
import { attemptSync, errorOf, fromSystemError } from './system-error.js';

/**
 * Size of `sun_path` on Linux. Bun accepts one byte less. The kernel then sees another name, but
 * `socketsOf` ignores the padding, so Node and Bun still find each other.
 */
const SOCKET_NAME_BYTES = process.versions.bun === undefined ? 108 : 107;

/** A lock on a directory that the kernel releases when the process ends. */
export interface KernelGuard {
  /**
   * The kind of lock. If a lock file names a guard and another process holds that guard, the
   * process in the lock file has ended.
   */
  readonly name: string;
  free(): void;
}

/**
 * Thrown if the directory is already open. `isOwn` says whether this process has opened it, if that
 * is known.
 */
export class Taken extends Error {
  readonly isOwn: boolean;

  constructor(isOwn: boolean) {
    super('the directory is in use');
    this.isOwn = isOwn;
  }
}

/**
 * Takes all kernel locks that the system supports for `directory`; possibly none. With `shared`,
 * several readers can hold them together. Throws `Taken`.
 *
 * On Linux, one lock is an abstract socket whose name contains the identity of the directory. It
 * needs no addon. With the addon, there is also an `flock` on the directory. It works between
 * containers that share the directory but not the network, and on other systems.
 */
export async function guardDirectory(directory: string, shared: boolean): Promise<KernelGuard[]> {
  const socket = await takeSocket(directory, shared);
  try {
    const lock = takeLock(directory, shared);
    return [socket, lock].filter((guard) => guard !== undefined);
  } catch (thrown) {
    socket?.free();
    throw thrown;
  }
}

async function takeSocket(directory: string, shared: boolean): Promise<KernelGuard | undefined> {
  if (process.platform !== 'linux') return undefined;
  const { dev, ino } = statOf(directory);
  const writer = `dle-${dev}:${ino}`;
  const reader = `${writer}:read:`;
  const server = await listen(shared ? `${reader}${randomId(systemRandom)}` : writer);
  // Each process first takes its own name and then looks for others. So at least one of two
  // processes sees the other.
  const writers = socketsOf((name) => name === writer).length;
  const readers = shared ? 0 : socketsOf((name) => name.startsWith(reader)).length;
  if (server !== undefined && readers === 0 && writers <= (shared ? 0 : 1)) {
    return { name: namespaceOf('net'), free: () => server.close() };
  }
  server?.close();
  throw new Taken(socketsOf((name) => name.startsWith(writer)).some(isOwnSocket));
}

/** Listens on an abstract socket. Returns undefined if the name is taken. */
function listen(name: string): Promise<net.Server | undefined> {
  // The padding is a part of the name, which must be the same in all releases of dle.
  const path = `\0${name}`.padEnd(SOCKET_NAME_BYTES, '\0');
  return new Promise((resolve, reject) => {
    const server = net.createServer((socket) => socket.destroy());
    server.once('error', (error) => {
      if (systemCode(error) === 'EADDRINUSE') resolve(undefined);
      else reject(fromSystemError(error, 'lock', name));
    });
    server.listen({ path, exclusive: true }, () => resolve(server));
    server.unref();
  });
}

/** Returns the inodes of the matching abstract sockets in this network namespace. */
function socketsOf(isWanted: (name: string) => boolean): string[] {
  return readText('/proc/net/unix')
    .split('\n')
    .flatMap((line) => {
      const [, inode, name] = /(\d+) @(.*?)@*$/.exec(line) ?? [];
      return name !== undefined && isWanted(name) ? [inode!] : [];
    });
}

/** Whether any thread of this process has the socket open. */
function isOwnSocket(inode: string): boolean {
  const directory = '/proc/self/fd';
  return fs.readdirSync(directory).some((descriptor) => {
    try {
      return fs.readlinkSync(`${directory}/${descriptor}`) === `socket:[${inode}]`;
    } catch {
      // The descriptor was closed meanwhile.
      return false;
    }
  });
}

export function statOf(directory: string): fs.BigIntStats {
  return attemptSync('lock', directory, () => fs.statSync(directory, { bigint: true }));
}

function takeLock(directory: string, shared: boolean): KernelGuard | undefined {
  const native = nativeBinding();
  if (native === undefined) return undefined;
  const descriptor = attemptSync('lock', directory, () => fs.openSync(directory, 'r'));
  const outcome = shared ? native.shareFile(descriptor) : native.lockFile(descriptor);
  if (outcome === 0) return { name: 'directory', free: () => fs.closeSync(descriptor) };
  fs.closeSync(descriptor);
  if (systemCode(errorOf(outcome, 'flock')) === 'EAGAIN') throw new Taken(false);
  // A network file system may not support such locks, or only for files open for writing.
  return undefined;
}
