import type { DleError } from '@dle/common';
import type { VfsLock } from '../vfs/vfs.js';

/** What the election needs of a socket. */
export interface Link {
  destroy(): unknown;
  resume(): unknown;
  on(name: 'error', listener: (error: Error) => void): unknown;
  once(name: 'connect' | 'close', listener: () => void): unknown;
}

/** A socket on which this thread listens. */
export interface FolderListener {
  /** The `net.Server`, if it can be given to another process. */
  readonly server?: object | undefined;
  /** Whether its name still leads to it. */
  isInPlace(): boolean;
  /** Whether its name leads to any socket. */
  isTaken(): boolean;
  /** Refuses further connections. The name stays. */
  close(): void;
}

/**
 * All that the operating system does for a thread that shares the folder of a node: one lock, named
 * sockets, and the end of the thread. `SystemFolder` is the real one, and the simulator has
 * another. No socket keeps the process running.
 */
export interface SharedFolder<Socket extends Link> {
  /** Whether the path of the folder leads to the folder that this thread has opened. */
  isInPlace(): boolean;
  /**
   * Takes the lock, which the system releases when the thread ends.
   *
   * @throws DleError `DLE_LOCKED`, `DLE_IO`
   */
  lock(): Promise<VfsLock>;
  /** Names the process that has the lock, for messages. Undefined if none is known. */
  holder(): string | undefined;
  /** The error for a directory whose holder cannot be reached, or may be gone. */
  locked(why: string, cause: unknown): DleError;

  /**
   * Listens, and replaces what has the name. `accept` gets each connection, paused. Returns
   * undefined if the system cannot do that at the moment.
   */
  listen(name: string, accept: (socket: Socket) => void): Promise<FolderListener | undefined>;
  /** Starts to connect. A name without a listener gives `ECONNREFUSED`, and no name `ENOENT`. */
  connect(name: string): Socket;
  names(): Promise<string[]>;
  remove(name: string): void;
  /** Puts an empty file in the place of a socket. It refuses connections, and can be copied. */
  replaceByFile(name: string): void;

  /** Whether the program has work that keeps it running, apart from that of its node. */
  hasOwnWork(): boolean;
  /** Calls `listener` when the thread has run out of work. Returns a function that removes it. */
  onIdle(listener: () => void): () => void;
  /** Does the same for the last moment of the thread. One that is killed has no such moment. */
  onExit(listener: () => void): () => void;
  close(): void;
}
