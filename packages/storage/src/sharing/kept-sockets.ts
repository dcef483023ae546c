import type { Clock } from '@dle/common';
import { sleep } from '@dle/common/internal';
import type { FolderListener, Link, SharedFolder } from './shared-folder.js';

/** How often a thread looks whether its sockets are still there, in milliseconds. */
const CHECK_MS = 500;

export interface KeptSocketsOptions<Socket> {
  /** The names, each with the receiver of its connections. They appear in this order. */
  readonly accepts: ReadonlyMap<string, (socket: Socket) => void>;
  /** Whether the names are still this thread's to take. It is asked at each check. */
  readonly mayListen: () => boolean;
  /** Takes a name from its socket at the exit of the thread. */
  readonly atExit: (name: string) => void;
}

/**
 * The sockets of a thread. It listens again on a name that is missing: a cleaner of old files may
 * have removed it, or the disk had no space for it. It leaves a name to another socket, which may
 * be that of another kernel.
 */
export class KeptSockets<Socket extends Link> {
  /** Resolves after the first attempt to listen. */
  readonly ready: Promise<void>;
  readonly #folder: SharedFolder<Socket>;
  readonly #options: KeptSocketsOptions<Socket>;
  readonly #listeners = new Map<string, FolderListener>();
  readonly #closing = new AbortController();
  readonly #keeping: Promise<void>;
  readonly #offExit: () => void;

  constructor(
    { folder, clock }: { readonly folder: SharedFolder<Socket>; readonly clock: Clock },
    options: KeptSocketsOptions<Socket>,
  ) {
    this.#folder = folder;
    this.#options = options;
    this.#offExit = folder.onExit(() => this.#giveUpNames(options.atExit));
    this.ready = this.#listen();
    this.#keeping = this.ready.then(() => this.#keep(clock));
  }

  serverOf(name: string): object | undefined {
    return this.#listeners.get(name)?.server;
  }

  /** `giveUp` takes a name from its socket. */
  async close(giveUp: (name: string) => void): Promise<void> {
    this.#closing.abort();
    await this.#keeping;
    this.#offExit();
    this.#giveUpNames(giveUp);
    for (const listener of this.#listeners.values()) listener.close();
  }

  /** If the directory was deleted or moved, another database may have the names by now. */
  #giveUpNames(giveUp: (name: string) => void): void {
    for (const [name, listener] of this.#listeners) if (listener.isInPlace()) giveUp(name);
  }

  async #keep(clock: Clock): Promise<void> {
    const { signal } = this.#closing;
    while (!signal.aborted) {
      await sleep(clock, CHECK_MS, signal);
      if (!signal.aborted) await this.#listen();
    }
  }

  async #listen(): Promise<void> {
    if (!this.#options.mayListen()) return;
    for (const [name, accept] of this.#options.accepts) {
      const before = this.#listeners.get(name);
      if (before?.isTaken() === true) continue;
      const listener = await this.#folder.listen(name, accept);
      if (listener === undefined) continue;
      this.#listeners.set(name, listener);
      before?.close();
    }
  }
}
