import * as fs from 'node:fs';
import type { Socket as NodeSocket } from 'node:net';
import { join } from 'node:path';
import { DleError, systemRandom } from '@dle/common';
import { randomId } from '@dle/common/internal';
import { connectIn, type DirectorySocket, listenIn, PIPES } from '../vfs/directory-socket.js';
import {
  type HeldDirectory,
  holdDirectory,
  isInPlace,
  releaseDirectory,
} from '../vfs/held-directory.js';
import { statOf } from '../vfs/kernel-guard.js';
import { holderIn } from '../vfs/lock-file.js';
import { nameOf } from '../vfs/lock-holder.js';
import { LOCK_FILE } from '../vfs/node-lock.js';
import { NodeVfs } from '../vfs/node-vfs.js';
import type { VfsLock } from '../vfs/vfs.js';
import type { FolderListener, Link, SharedFolder } from './shared-folder.js';

const FOLDER = 'open';
const OWNER = 0o600;
/** What keeps a process running, and is never the node's, in `process.getActiveResourcesInfo`. */
const OWN_WORK = /^(Timeout|TCP|Process)/;

/** Turns a socket of Node into one of the caller. */
type Adopt<Socket> = (socket: NodeSocket) => Socket;

/** The folder `open` in the folder of a node, on this machine. */
export class SystemFolder<Socket extends Link> implements SharedFolder<Socket> {
  readonly onIdle: (listener: () => void) => () => void = onIdle;
  readonly onExit: (listener: () => void) => () => void = onExit;
  readonly #nodeFolder: HeldDirectory;
  readonly #path: string;
  readonly #adopt: Adopt<Socket>;
  /** Windows has all pipes in one place, so their names say which folder they belong to. */
  readonly #prefix: string = '';
  #isClosed = false;

  /** Creates the folder if it is missing. */
  static async make(nodeFolder: string): Promise<void> {
    await new NodeVfs().makeDirectory(join(nodeFolder, FOLDER));
  }

  /** Whether any process has ever shared the directory. */
  static exists(nodeFolder: string): boolean {
    return fs.existsSync(join(nodeFolder, FOLDER));
  }

  /** @throws DleError `DLE_IO` */
  constructor(nodeFolder: string, adopt: Adopt<Socket>) {
    this.#path = join(nodeFolder, FOLDER);
    this.#adopt = adopt;
    if (PIPES !== undefined) {
      const { dev, ino } = statOf(this.#path);
      this.#prefix = `dle-${dev}-${ino}-`;
    }
    this.#nodeFolder = holdDirectory(nodeFolder);
  }

  isInPlace(): boolean {
    return isInPlace(this.#nodeFolder);
  }

  async lock(): Promise<VfsLock> {
    // A cleaner may have removed the folder, which holds no data.
    await SystemFolder.make(this.#nodeFolder.path);
    return new NodeVfs().lock(this.#path);
  }

  holder(): string | undefined {
    const [holder] = this.#lockFiles.flatMap((path) => holderIn(path) ?? []);
    if (holder === undefined) return undefined;
    return `${nameOf(holder)}${holder.pid === process.ppid ? ', the parent of this process' : ''}`;
  }

  locked(why: string, cause: unknown): DleError {
    const files = this.#lockFiles.filter((path) => fs.existsSync(path));
    const ifGone =
      files.length > 0 ? `; if it is certainly gone, remove ${files.join(' and ')}` : '';
    const message = `${why}: stop that process${ifGone}`;
    return new DleError('DLE_LOCKED', message, { cause, retryable: true });
  }

  /**
   * A socket gets its name when it listens and has its permissions. That replaces the socket of a
   * process that has crashed, and Node does not remove the name when it closes the socket.
   */
  async listen(
    name: string,
    accept: (socket: Socket) => void,
  ): Promise<FolderListener | undefined> {
    const idle = (socket: NodeSocket): void =>
      accept(this.#adopt(socket.unref().on('error', ignore)));
    if (PIPES !== undefined) {
      const pipe = await listenIn(this.#path, this.#prefix + name, 0, idle);
      return pipe && { isInPlace: () => true, isTaken: () => true, close: pipe.close };
    }
    const draft = draftName();
    let socket: DirectorySocket | undefined;
    try {
      socket = await listenIn(this.#path, draft, OWNER, idle);
      if (socket === undefined) return undefined;
      const file = this.#fileAt(draft);
      this.#publish(draft, name);
      const { server, close } = socket;
      const isTaken = () => this.#isSocket(name);
      return { server, close, isTaken, isInPlace: () => this.#fileAt(name) === file };
    } catch {
      // The file system has no sockets, or no space. One process can use the directory without.
      socket?.close();
      return undefined;
    }
  }

  #isSocket(name: string): boolean {
    try {
      return fs.lstatSync(join(this.#path, name)).isSocket();
    } catch {
      return false;
    }
  }

  connect(name: string): Socket {
    return this.#adopt(connectIn(this.#path, this.#prefix + name).unref());
  }

  /** Pipes cannot be listed. */
  async names(): Promise<string[]> {
    return this.isInPlace() ? fs.promises.readdir(this.#path).catch(() => []) : [];
  }

  remove(name: string): void {
    try {
      fs.unlinkSync(join(this.#path, name));
    } catch {
      // A socket without a listener does no harm.
    }
  }

  replaceByFile(name: string): void {
    if (PIPES !== undefined) return;
    const draft = draftName();
    try {
      fs.closeSync(fs.openSync(join(this.#path, draft), 'wx', OWNER));
      this.#publish(draft, name);
    } catch {
      // The socket stays, and says the same.
      this.remove(draft);
    }
  }

  hasOwnWork(): boolean {
    return process.getActiveResourcesInfo().some((name) => OWN_WORK.test(name));
  }

  close(): void {
    if (!this.#isClosed) releaseDirectory(this.#nodeFolder);
    this.#isClosed = true;
  }

  /** That of the election, and that of the data. */
  get #lockFiles(): string[] {
    return [join(this.#path, LOCK_FILE), join(this.#nodeFolder.path, LOCK_FILE)];
  }

  #publish(draft: string, name: string): void {
    admitWriters(this.#path, join(this.#path, draft));
    fs.renameSync(join(this.#path, draft), join(this.#path, name));
  }

  /** Identifies the file that has this name. */
  #fileAt(name: string): string | undefined {
    try {
      const { dev, ino } = fs.lstatSync(join(this.#path, name), { bigint: true });
      return `${dev}:${ino}`;
    } catch {
      return undefined;
    }
  }
}

function draftName(): string {
  return `${randomId(systemRandom)}.new`;
}

/** Gives a socket the owner and group of `folder`, and opens it to those who may write there. */
function admitWriters(folder: string, socket: string): void {
  const { uid, gid, mode } = fs.statSync(folder);
  let writers = mode & 0o022;
  try {
    fs.lchownSync(socket, process.getuid?.() === 0 ? uid : -1, gid);
  } catch {
    // The socket keeps the group of this user. For the folder, its members are others.
    writers = (mode & 0o002) === 0 ? 0 : 0o022;
  }
  if (writers !== 0) fs.chmodSync(socket, OWNER | writers | (writers << 1));
}

/** All listeners share one of the process, because Node warns of more than ten. */
function listenersOf(event: 'beforeExit' | 'exit'): (listener: () => void) => () => void {
  const listeners = new Set<() => void>();
  const notify = (): void => {
    for (const listener of listeners) listener();
  };
  return (listener) => {
    if (listeners.add(listener).size === 1) process.on(event, notify);
    return () => {
      if (listeners.delete(listener) && listeners.size === 0) process.off(event, notify);
    };
  };
}

const onIdle = listenersOf('beforeExit');
const onExit = listenersOf('exit');

function ignore(): void {}
