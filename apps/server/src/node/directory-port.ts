import type { Socket as NodeSocket } from 'node:net';
import { DleError, isDleError, systemClock } from '@dle/common';
import { realSleep, sleep } from '@dle/common/internal';
import type { Address, Arrivals, Listening, Socket, Sockets } from '@dle/net';
import { memorySockets, withDirectIo } from '@dle/net/internal';
import { type Hold, SharedDirectory } from '@dle/storage/internal/sharing';
import type { Consensus } from '../cluster/raft/raft-runner.js';

/** How long a server waits until a holder has finished its work and left, in milliseconds. */
const LEAVE_MS = 20_000;
/** How long it waits for a process that has the lock and cannot be asked, in milliseconds. */
const LOCKED_MS = 1_000;
const RETRY_MS = 10;
/** While the sessions of a client that is gone are ending, they are checked at this interval. */
const RECHECK_MS = 500;

interface Served {
  readonly consensus: Consensus | undefined;
}

/** The way into a node for the clients that `open` its directory. */
export class DirectoryPort implements Sockets {
  readonly isLocal = true;
  readonly here: Sockets = {
    isLocal: true,
    connect: () => this.connectHere() ?? this.connect(),
    listen: (address, arrivals) => this.listen(address, arrivals),
  };
  /** If this is set, it is called in place of serving another thread or process. */
  onOther: (() => void) | undefined;
  readonly #shared: SharedDirectory;
  readonly #hold: Hold;
  /** The connections of other threads and processes. */
  readonly #others = new Set<NodeSocket>();
  #arrivals: Arrivals | undefined;
  #node: Served | undefined;
  #onLastClosed: (() => void) | undefined;
  readonly #watched = new Set<number>();
  readonly #closing = new AbortController();

  /**
   * Takes the directory of a node from the application that holds it, whose clients then connect to
   * this node. Returns undefined if `open` has never used the directory.
   *
   * @throws DleError `DLE_LOCKED`
   */
  static async takeOver(nodeFolder: string): Promise<DirectoryPort | undefined> {
    const shared = SharedDirectory.find(nodeFolder);
    if (shared === undefined) return undefined;
    const endsAt = systemClock.now() + LEAVE_MS;
    for (let askedAt = systemClock.now(); ;) {
      try {
        return new DirectoryPort(shared, await shared.hold({ leaves: false }));
      } catch (thrown) {
        const now = systemClock.now();
        const isOver = now >= Math.min(endsAt, askedAt + LOCKED_MS);
        if (isOver || !isDleError(thrown, 'DLE_LOCKED')) throw thrown;
        if (await shared.askToLeave(endsAt - now)) askedAt = systemClock.now();
        else await realSleep(RETRY_MS);
      }
    }
  }

  constructor(shared: SharedDirectory, hold: Hold) {
    this.#shared = shared;
    this.#hold = hold;
  }

  /** Whether another thread or process is connected. */
  get hasOthers(): boolean {
    return this.#others.size > 0;
  }

  connect(): Socket {
    throw new DleError('DLE_UNAVAILABLE', 'a directory has no port: start dle-server on it first');
  }

  async listen({ port }: Address, arrivals: Arrivals): Promise<Listening> {
    this.#arrivals = arrivals;
    return { port, close: () => this.#close() };
  }

  /** Lets in the connections that have waited, and all further ones. */
  open(node: Served): void {
    const arrivals = this.#arrivals;
    if (arrivals === undefined) return;
    this.#node = node;
    this.#hold.acceptWith((socket) => {
      if (this.onOther !== undefined) {
        socket.destroy();
        this.onOther();
        return;
      }
      this.#others.add(socket);
      socket.once('close', () => this.#closed(socket));
      arrivals.arrived(withDirectIo(socket));
      socket.resume();
    });
    void this.#watchClients();
  }

  /** Connects a client in this thread. Returns undefined if the node is closing. */
  connectHere(): Socket | undefined {
    if (this.#arrivals === undefined) return undefined;
    const [opening, accepted] = memorySockets();
    this.#arrivals.arrived(accepted);
    return opening;
  }

  /** Gives up the directory. The node must have closed its files. Idempotent. */
  release(): Promise<void> {
    return this.#hold.release();
  }

  async #close(): Promise<void> {
    this.#arrivals = undefined;
    this.#closing.abort();
    // New connections wait, so that their clients elect a holder only when the lock is free.
    this.#hold.acceptWith(undefined);
    if (!this.hasOthers) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#onLastClosed = resolve;
    await promise;
  }

  #closed(socket: NodeSocket): void {
    this.#others.delete(socket);
    if (!this.hasOthers) this.#onLastClosed?.();
    void this.#watchClients();
  }

  /** To be called whenever a client may be without a connection. */
  async #watchClients(): Promise<void> {
    for (const mark of await this.#shared.clients()) {
      if (this.#watched.has(mark)) continue;
      this.#watched.add(mark);
      void this.#endSessionsWhenGone(mark).then(() => this.#watched.delete(mark));
    }
  }

  /** Lets the locks of a client pass on as soon as its process has ended. */
  async #endSessionsWhenGone(mark: number): Promise<void> {
    const { signal } = this.#closing;
    if (!(await this.#shared.untilGone(mark, signal))) return;
    while (!signal.aborted && this.#node?.consensus?.coordinator.endSessionsOf(mark) !== true) {
      await sleep(systemClock, RECHECK_MS, signal);
    }
    if (!signal.aborted) this.#shared.forgetClient(mark);
  }
}
