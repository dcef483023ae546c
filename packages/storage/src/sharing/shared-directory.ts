import * as fs from 'node:fs';
import type { Server, Socket } from 'node:net';
import { join } from 'node:path';
import { systemRandom } from '@dle/common';
import { offAbort, onAbort, randomId, realSleep } from '@dle/common/internal';
import {
  connectIn,
  type DirectorySocket,
  isListening,
  listenIn,
  PIPES,
} from '../vfs/directory-socket.js';
import { statOf } from '../vfs/kernel-guard.js';
import { holderIn } from '../vfs/lock-file.js';
import { nameOf } from '../vfs/lock-holder.js';
import { LOCK_FILE } from '../vfs/node-lock.js';
import { NodeVfs } from '../vfs/node-vfs.js';

const FOLDER = 'open';
/** The socket of the node. */
const NODE = 'node';
/** A connection to this socket asks the holder to leave. It is closed when the holder has left. */
const LEAVE = 'leave';
/** A client listens on this socket while it lives. The number is in the ids of its sessions. */
const CLIENT = /^client-(\d+)$/;

/** The time for the one that has asked the holder to leave, before the others compete with it. */
const HEAD_START_MS = 100;

/** The right to run the node of a shared directory. */
export interface Hold {
  /** Resolves when a server has asked for the directory. */
  readonly wanted: Promise<void>;
  /** Passes on the connections, paused. Without `accept`, they wait, as they do at first. */
  acceptWith(accept: ((socket: Socket) => void) | undefined): void;
  /** Lets another process hold the directory, and closes the connections that wait. Idempotent. */
  release(): Promise<void>;
}

/** Shows the node that a client lives. */
export interface Presence {
  /** The number of the client. */
  readonly mark: number;
  /** Undefined where the node cannot watch it. */
  readonly server: Server | undefined;
  /** If sessions may remain, the name of the socket stays, and tells the node to end them. */
  close(sessionsMayRemain: boolean): void;
}

/**
 * The folder of a node in which the processes that share its directory meet. Its lock elects the
 * **holder**, which runs the node. The others connect to the holder's socket.
 */
export class SharedDirectory {
  readonly #folder: string;
  /** Windows has all pipes in one place, so their names say which folder they belong to. */
  readonly #prefix: string = '';

  /** Creates the folder in the folder of a node, if it is missing. */
  static async create(nodeFolder: string): Promise<SharedDirectory> {
    await new NodeVfs().makeDirectory(join(nodeFolder, FOLDER));
    return new SharedDirectory(nodeFolder);
  }

  /** Returns undefined if no process has ever shared the directory. */
  static find(nodeFolder: string): SharedDirectory | undefined {
    return fs.existsSync(join(nodeFolder, FOLDER)) ? new SharedDirectory(nodeFolder) : undefined;
  }

  private constructor(nodeFolder: string) {
    this.#folder = join(nodeFolder, FOLDER);
    if (PIPES === undefined) return;
    const { dev, ino } = statOf(this.#folder);
    this.#prefix = `dle-${dev}-${ino}-`;
  }

  /** The process that has the lock, for messages. */
  get holder(): string {
    return nameOf(holderIn(join(this.#folder, LOCK_FILE)));
  }

  /** Whether a holder accepts connections. It may be starting, stopping or stalled. */
  isHeld(): Promise<boolean> {
    return isListening(this.#folder, this.#prefix + NODE);
  }

  /** Starts to connect to the holder. The socket does not keep the process running. */
  connect(): Socket {
    return connectIn(this.#folder, this.#prefix + NODE).unref();
  }

  /**
   * Takes the lock, and listens at once, so that the others wait for the node and not for the lock.
   * `leaves`: whether this process gives way to a server.
   *
   * @throws DleError `DLE_LOCKED`, `DLE_IO`
   */
  async hold({ leaves }: { readonly leaves: boolean }): Promise<Hold> {
    const lock = await new NodeVfs().lock(this.#folder);
    const waiting: Socket[] = [];
    const servers: Socket[] = [];
    const wanted = Promise.withResolvers<void>();
    let accept: ((socket: Socket) => void) | undefined;
    const sockets = [
      await this.#listen(NODE, (socket) => (accept ? accept(socket) : waiting.push(socket))),
      leaves &&
        (await this.#listen(LEAVE, (socket) => {
          servers.push(socket);
          wanted.resolve();
        })),
    ];
    let releasing: Promise<void> | undefined;
    const release = async (): Promise<void> => {
      // The names are removed under the lock, because they belong to the next holder afterwards.
      for (const socket of sockets) if (socket) socket.close();
      // The kernel's locks are free even if the lock file could not be removed.
      await lock.release().catch(ignore);
      for (const socket of servers) socket.destroy();
      if (servers.length > 0) await realSleep(HEAD_START_MS);
      for (const socket of waiting) socket.destroy();
    };
    return {
      wanted: wanted.promise,
      acceptWith: (next) => {
        accept = next;
        if (next !== undefined) for (const socket of waiting.splice(0)) next(socket);
      },
      release: () => (releasing ??= release()),
    };
  }

  /** Resolves when the holder has left, or with false if no holder would. */
  askToLeave(timeoutMs: number): Promise<boolean> {
    return whenClosed(
      connectIn(this.#folder, this.#prefix + LEAVE),
      AbortSignal.timeout(Math.ceil(timeoutMs)),
    );
  }

  /** Shows that a client lives, until its thread ends or it closes the result. */
  async announce(): Promise<Presence> {
    const mark = systemRandom.nextUint32();
    // The node could not list the pipes of its clients.
    if (PIPES !== undefined) return { mark, server: undefined, close: ignore };
    const watchers = new Set<Socket>();
    const listening = await this.#listen(`client-${mark}`, (socket) => {
      watchers.add(socket.resume().once('close', () => watchers.delete(socket)));
    });
    const close = (sessionsMayRemain: boolean): void => {
      listening?.close(sessionsMayRemain);
      for (const socket of watchers) socket.destroy();
    };
    return { mark, server: listening?.server, close };
  }

  /** Returns the numbers of the clients that have announced themselves. Some may be gone. */
  async clients(): Promise<number[]> {
    const names = await fs.promises.readdir(this.#folder).catch(() => []);
    return names.flatMap((name) => CLIENT.exec(name)?.[1] ?? []).map(Number);
  }

  /** Resolves with true when the client is gone, or with false if that cannot be told. */
  async untilGone(mark: number, signal: AbortSignal): Promise<boolean> {
    const name = `client-${mark}`;
    // The system closes the sockets of a process in any order, so only a refusal counts.
    for (let wasThere = true; wasThere && !signal.aborted;) {
      wasThere = await whenClosed(connectIn(this.#folder, name).unref(), signal);
    }
    return !signal.aborted && !(await isListening(this.#folder, name));
  }

  forgetClient(mark: number): void {
    this.#remove(`client-${mark}`);
  }

  /**
   * A socket gets its name when it listens and has its permissions. That replaces the socket of a
   * process that has crashed, and Node does not remove the name when its process exits.
   */
  async #listen(
    name: string,
    accept: (socket: Socket) => void,
  ): Promise<(DirectorySocket & { close(keepsName: boolean): void }) | undefined> {
    const idle = (socket: Socket): void => accept(socket.unref().on('error', ignore));
    if (PIPES !== undefined) return listenIn(this.#folder, this.#prefix + name, 0, idle);
    const draft = `${randomId(systemRandom)}.new`;
    let socket: DirectorySocket | undefined;
    let file: string | undefined;
    try {
      socket = await listenIn(this.#folder, draft, OWNER, idle);
      if (socket === undefined) return undefined;
      admitWriters(this.#folder, join(this.#folder, draft));
      file = this.#fileAt(draft);
      fs.renameSync(join(this.#folder, draft), join(this.#folder, name));
    } catch {
      // The file system has no sockets, or no space. One process can use the directory without.
      socket?.close();
      return undefined;
    }
    const close = (keepsName = false): void => {
      // If the directory was deleted or moved, another database may have its path by now.
      if (!keepsName && this.#fileAt(name) === file) this.#remove(name);
      socket.close();
    };
    return { name, server: socket.server, close };
  }

  /** Identifies the file that has this name. */
  #fileAt(name: string): string | undefined {
    try {
      const { dev, ino } = fs.lstatSync(join(this.#folder, name), { bigint: true });
      return `${dev}:${ino}`;
    } catch {
      return undefined;
    }
  }

  #remove(name: string): void {
    try {
      fs.unlinkSync(join(this.#folder, name));
    } catch {
      // A socket without a listener does no harm.
    }
  }
}

/** Resolves when `socket` is closed, at the latest by `signal`, with whether it was connected. */
function whenClosed(socket: Socket, signal: AbortSignal): Promise<boolean> {
  return new Promise((resolve) => {
    let wasConnected = false;
    const abort = (): void => void socket.destroy();
    onAbort(signal, abort);
    socket.once('connect', () => (wasConnected = true));
    socket.on('error', ignore).once('close', () => {
      offAbort(signal, abort);
      resolve(wasConnected);
    });
    socket.resume();
  });
}

const OWNER = 0o600;

/** Gives a socket the owner and group of `folder`, and opens it to those who may write there. */
function admitWriters(folder: string, socket: string): void {
  const { uid, gid, mode } = fs.statSync(folder);
  try {
    fs.lchownSync(socket, process.getuid?.() === 0 ? uid : -1, gid);
  } catch {
    // This user is not in that group, so the socket stays with its owner.
    return;
  }
  const writers = mode & 0o022;
  if (writers !== 0) fs.chmodSync(socket, OWNER | writers | (writers << 1));
}

function ignore(): void {}
