import type { Clock, Random } from '@dle/common';
import { doubledDelay, offAbort, onAbort, sleep } from '@dle/common/internal';
import { systemCode } from '../shared/errors.js';
import { KeptSockets } from './kept-sockets.js';
import type { Link, SharedFolder } from './shared-folder.js';

/** The socket of the node. */
const NODE = 'node';
/** A command that holds the directory serves here those to whom it need not give way. */
const COMMAND = 'command';
/** A connection to this socket asks the holder to leave. It is closed when the holder has left. */
const LEAVE = 'leave';
/** A client listens on this socket while it lives. The number is in the ids of its sessions. */
const CLIENT = /^client-(\d+)$/;

/** The errors for a name on which nobody listens any more. The second is that of macOS. */
const REFUSED: ReadonlySet<string | undefined> = new Set(['ECONNREFUSED', 'ENOTSOCK']);

/** The time for the one that has asked the holder to leave, before the others compete with it. */
const HEAD_START_MS = 100;
/** The most connections that wait for a node. It needs its descriptors to start. Others try again. */
const MAX_WAITING = 64;
/** The backoff after a living client has closed the connection that watches it, in milliseconds. */
const WATCH_AGAIN_MS = [1, 1_000] as const;

/** Each gives the directory to those before it. */
export type Role = 'server' | 'application' | 'command';

/** The right to run the node of a shared directory. */
export interface Hold<Socket> {
  /** Resolves when a server has asked for the directory, or the lock has lost its folder. */
  readonly mustLeave: Promise<void>;
  /** Resolves when an application has come to a command. */
  readonly shouldGiveWay: Promise<void>;
  /** Passes on the connections, paused. Without `accept`, they wait, as they do at first. */
  acceptWith(accept: ((socket: Socket) => void) | undefined): void;
  /** Lets another process hold the directory, and closes the connections that wait. Idempotent. */
  release(): Promise<void>;
}

/** Shows the node that the clients of a thread live. */
export interface Presence {
  /** The number in the ids of their sessions. */
  readonly mark: number;
  /**
   * The `net.Server`, to give to another process that the sessions shall last for. Undefined where
   * the node cannot watch it.
   */
  readonly server: object | undefined;
  /** If sessions may remain, the name of the socket stays, and tells the node to end them. */
  close(sessionsMayRemain: boolean): Promise<void>;
}

export interface SharedDirectoryComponents<Socket extends Link> {
  readonly folder: SharedFolder<Socket>;
  readonly clock: Clock;
  readonly random: Random;
}

/**
 * How the processes that share the directory of a node meet. Its lock elects the **holder**, which
 * runs the node. The others connect to the holder's socket.
 */
export class SharedDirectory<Socket extends Link> {
  readonly folder: SharedFolder<Socket>;
  readonly #components: SharedDirectoryComponents<Socket>;
  readonly #role: Role;
  /** The socket on which the holder was last found. */
  #door = NODE;

  constructor(components: SharedDirectoryComponents<Socket>, role: Role) {
    this.folder = components.folder;
    this.#components = components;
    this.#role = role;
  }

  /**
   * Returns undefined if a holder accepts connections, and otherwise the code of the error. That
   * holder may be starting, stopping or stalled. `wouldHold`: whether a command should give way to
   * this thread.
   */
  async findHolder(wouldHold: boolean): Promise<string | undefined> {
    const isCommand = !wouldHold && (await this.#probe(COMMAND)) === undefined;
    this.#door = isCommand ? COMMAND : NODE;
    return isCommand ? undefined : this.#probe(NODE);
  }

  /** Starts to connect to the holder. */
  connect(): Socket {
    return this.folder.connect(this.#door);
  }

  /**
   * Takes the lock, and listens at once, so that the others wait for the node and not for the lock.
   *
   * @throws DleError `DLE_LOCKED`, `DLE_IO`
   */
  async hold(): Promise<Hold<Socket>> {
    const { folder, clock } = this.#components;
    const lock = await folder.lock();
    const waiting: Socket[] = [];
    const servers: Socket[] = [];
    const mustLeave = Promise.withResolvers<void>();
    const shouldGiveWay = Promise.withResolvers<void>();
    let accept: ((socket: Socket) => void) | undefined;
    const serve = (socket: Socket): void => {
      if (accept !== undefined) accept(socket);
      else if (waiting.length < MAX_WAITING) waiting.push(socket);
      else socket.destroy();
    };
    const accepts = new Map<string, (socket: Socket) => void>();
    if (this.#role === 'command') accepts.set(COMMAND, serve);
    accepts.set(NODE, (socket) => {
      if (this.#role === 'command') shouldGiveWay.resolve();
      serve(socket);
    });
    if (this.#role !== 'server') {
      accepts.set(LEAVE, (socket) => {
        servers.push(socket);
        mustLeave.resolve();
      });
    }
    const remove = (name: string): void => folder.remove(name);
    for (const name of [COMMAND, LEAVE]) if (!accepts.has(name)) remove(name);
    const mayListen = (): boolean => {
      try {
        lock.checkInPlace();
        return true;
      } catch {
        mustLeave.resolve();
        return false;
      }
    };
    const sockets = new KeptSockets(this.#components, { accepts, mayListen, atExit: remove });
    await sockets.ready;
    let releasing: Promise<void> | undefined;
    const release = async (): Promise<void> => {
      // The names are removed under the lock, because they belong to the next holder afterwards.
      await sockets.close(remove);
      // The kernel's locks are free even if the lock file could not be removed.
      await lock.release().catch(ignore);
      for (const socket of servers) socket.destroy();
      if (servers.length > 0) await sleep(clock, HEAD_START_MS);
      for (const socket of waiting) socket.destroy();
    };
    return {
      mustLeave: mustLeave.promise,
      shouldGiveWay: shouldGiveWay.promise,
      acceptWith: (next) => {
        accept = next;
        if (next !== undefined) for (const socket of waiting.splice(0)) next(socket);
      },
      release: () => (releasing ??= release()),
    };
  }

  /** Resolves when the holder has left, or with false if no holder would. */
  async askToLeave(timeoutMs: number): Promise<boolean> {
    const timeout = new AbortController();
    const cancel = this.#components.clock.setTimer(() => timeout.abort(), timeoutMs);
    const failure = await whenClosed(this.folder.connect(LEAVE), timeout.signal);
    cancel();
    return failure === undefined;
  }

  /** Shows that the clients of this thread live, until it ends or closes the result. */
  async announce(): Promise<Presence> {
    const { folder, random } = this.#components;
    const mark = random.nextUint32();
    const name = clientName(mark);
    const watchers = new Set<Socket>();
    const accept = (socket: Socket): void => {
      watchers.add(socket);
      socket.once('close', () => watchers.delete(socket));
      socket.resume();
    };
    // Once another process has the socket too, nothing else may take its name.
    let isHandedOut = false;
    const leaveName = (): void => {
      if (!isHandedOut) folder.replaceByFile(name);
    };
    const sockets = new KeptSockets(this.#components, {
      accepts: new Map([[name, accept]]),
      mayListen: () => !isHandedOut && folder.isInPlace(),
      atExit: leaveName,
    });
    await sockets.ready;
    return {
      mark,
      get server() {
        isHandedOut = true;
        return sockets.serverOf(name);
      },
      close: async (sessionsMayRemain) => {
        await sockets.close(sessionsMayRemain ? leaveName : () => folder.remove(name));
        for (const socket of watchers) socket.destroy();
      },
    };
  }

  /** Returns the numbers of the clients that have announced themselves. Some may be gone. */
  async clients(): Promise<number[]> {
    const names = await this.folder.names();
    return names.flatMap((name) => CLIENT.exec(name)?.[1] ?? []).map(Number);
  }

  /** Only a refusal shows that a client is gone. A missing name may have been removed. */
  async isGone(mark: number): Promise<boolean> {
    return REFUSED.has(await this.#probe(clientName(mark)));
  }

  /** Resolves with true when the client is gone, or with false if it has no name any more. */
  async untilGone(mark: number, signal: AbortSignal): Promise<boolean> {
    // A client without free descriptors closes each connection at once, and lives.
    for (let attempt = 0; !signal.aborted; attempt++) {
      const failure = await whenClosed(this.folder.connect(clientName(mark)), signal);
      if (REFUSED.has(failure) || failure === 'ENOENT') return REFUSED.has(failure);
      await sleep(this.#components.clock, doubledDelay(...WATCH_AGAIN_MS, attempt), signal);
    }
    return false;
  }

  markGone(mark: number): void {
    this.folder.replaceByFile(clientName(mark));
  }

  forgetClient(mark: number): void {
    this.folder.remove(clientName(mark));
  }

  /** Returns undefined if the socket accepts a connection, and otherwise the code of the error. */
  #probe(name: string): Promise<string | undefined> {
    const socket = this.folder.connect(name);
    const closed = whenClosed(socket, undefined);
    socket.once('connect', () => socket.destroy());
    return closed;
  }
}

function clientName(mark: number): string {
  return `client-${mark}`;
}

/**
 * Resolves when `socket` is closed, at the latest by `signal`: with undefined if it was connected,
 * and otherwise with the code of the error.
 */
function whenClosed(socket: Link, signal: AbortSignal | undefined): Promise<string | undefined> {
  return new Promise((resolve) => {
    let failure: string | undefined = 'ECANCELED';
    const abort = (): void => void socket.destroy();
    if (signal !== undefined) onAbort(signal, abort);
    socket.once('connect', () => (failure = undefined));
    socket.on('error', (error) => {
      if (failure !== undefined) failure = systemCode(error);
    });
    socket.once('close', () => {
      if (signal !== undefined) offAbort(signal, abort);
      resolve(failure);
    });
    socket.resume();
  });
}

function ignore(): void {}
