import { DleError } from '@dle/common';
import type { Socket } from '@dle/net';
import type { VfsLock } from '@dle/storage/internal';
import type { FolderListener, SharedFolder } from '@dle/storage/internal/sharing';
import { addressOf, type VirtualProcess, type VirtualSocket } from '@dle/virtual';

/** All processes run on this host. */
export const HOST = 1;
/** No process listens here. */
const NO_PORT = 1;

/** A name in the folder. Without an owner, it is a plain file. */
interface Entry {
  readonly port: number;
  readonly owner?: VirtualFolder;
}

/** What the kernel knows of the folder in which processes meet. A socket is a port of the host. */
export class VirtualDirectory {
  readonly entries: Map<string, Entry> = new Map();
  lockOwner: VirtualFolder | undefined;
  /** Called when a process has got the lock. */
  onLocked: (folder: VirtualFolder) => void = () => {};
  /** The number of attempts to connect so far. */
  connects = 0;
  lastPort: number = NO_PORT;
}

/** The folder as one process sees it. */
export class VirtualFolder implements SharedFolder<Socket> {
  readonly name: string;
  /** Without free descriptors, libuv closes each connection as soon as it has accepted it. */
  lacksDescriptors = false;
  isWorking = true;
  readonly #directory: VirtualDirectory;
  readonly #process: VirtualProcess;
  readonly #onIdle = new Set<() => void>();
  readonly #onExit = new Set<() => void>();

  constructor(directory: VirtualDirectory, process: VirtualProcess, name: string) {
    this.#directory = directory;
    this.#process = process;
    this.name = name;
  }

  /** The names of the sockets of this process. */
  get sockets(): string[] {
    return [...this.#directory.entries].flatMap(([name, { owner }]) =>
      owner === this ? name : [],
    );
  }

  /** The program has run out of work. */
  idle(): void {
    this.isWorking = false;
    for (const listener of this.#onIdle) listener();
  }

  /** The last moment of a process that is not killed. */
  exit(): void {
    for (const listener of this.#onExit) listener();
  }

  /** The process has ended. */
  unlock(): void {
    if (this.#directory.lockOwner === this) this.#directory.lockOwner = undefined;
  }

  isInPlace(): boolean {
    return true;
  }

  async lock(): Promise<VfsLock> {
    await this.#wait();
    if (this.#directory.lockOwner !== undefined) throw this.locked('the folder is in use');
    this.#directory.lockOwner = this;
    this.#directory.onLocked(this);
    const release = async (): Promise<void> => {
      await this.#wait();
      this.unlock();
      await this.#wait();
    };
    return { checkInPlace: () => {}, release };
  }

  holder(): string | undefined {
    return this.#directory.lockOwner?.name;
  }

  locked(why: string): DleError {
    return new DleError('DLE_LOCKED', why, { retryable: true });
  }

  async listen(name: string, accept: (socket: Socket) => void): Promise<FolderListener> {
    const { entries } = this.#directory;
    const entry = { port: ++this.#directory.lastPort, owner: this };
    let isClosed = false;
    const arrived = (socket: Socket): void => {
      socket.on('error', () => {});
      socket.pause();
      if (isClosed || this.lacksDescriptors) socket.destroy();
      else accept(socket);
    };
    const address = { host: addressOf(HOST), port: entry.port };
    const { sockets } = this.#process.components;
    const listening = await sockets.listen(address, { arrived, failed: () => {} });
    await this.#wait();
    entries.set(name, entry);
    const close = (): void => {
      isClosed = true;
      void listening.close();
    };
    return {
      isInPlace: () => entries.get(name) === entry,
      isTaken: () => entries.has(name),
      close,
    };
  }

  connect(name: string): Socket {
    this.#directory.connects++;
    const entry = this.#directory.entries.get(name);
    const address = { host: addressOf(HOST), port: entry?.port ?? NO_PORT };
    const socket = this.#process.components.sockets.connect(address);
    if (entry === undefined) (socket as VirtualSocket).break('ENOENT');
    return socket;
  }

  async names(): Promise<string[]> {
    const names = [...this.#directory.entries.keys()];
    await this.#wait();
    return names;
  }

  remove(name: string): void {
    this.#directory.entries.delete(name);
  }

  replaceByFile(name: string): void {
    this.#directory.entries.set(name, { port: NO_PORT });
  }

  hasOwnWork(): boolean {
    return this.isWorking;
  }

  onIdle(listener: () => void): () => void {
    this.#onIdle.add(listener);
    return () => this.#onIdle.delete(listener);
  }

  onExit(listener: () => void): () => void {
    this.#onExit.add(listener);
    return () => this.#onExit.delete(listener);
  }

  close(): void {}

  /** Other processes act between two system calls, and this one may be stopped or killed. */
  #wait(): Promise<void> {
    const { clock, random } = this.#process.components;
    return new Promise((resolve) => clock.setTimer(resolve, 1 + (random.nextUint32() % 4)));
  }
}
