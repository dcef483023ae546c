import { type Clock, DleError, isDleError, type Random } from '@dle/common';
import { KeepAlive, sleep } from '@dle/common/internal';
import type { Address, Arrivals, Listening, Socket, Sockets } from '@dle/net';
import { memorySockets, withDirectIo } from '@dle/net/internal';
import { type Hold, SharedDirectory, SystemFolder } from '@dle/storage/internal/sharing';
import { ClientWatch } from './client-watch.js';
import type { ServedNode } from './options.js';

/** How long a server waits until a holder has finished its work and left, in milliseconds. */
const LEAVE_MS = 20_000;
/** How long it waits for a process that has the lock and cannot be asked, in milliseconds. */
const LOCKED_MS = 1_000;
const RETRY_MS = 10;

interface DirectoryPortComponents {
  readonly clock: Clock;
  readonly shared: SharedDirectory<Socket>;
  readonly hold: Hold<Socket>;
}

/** The way into a node for the clients that `open` its directory. */
export class DirectoryPort implements Sockets {
  readonly isLocal = true;
  readonly here: Sockets = {
    isLocal: true,
    connect: () => this.connectHere() ?? this.connect(),
    listen: (address, arrivals) => this.listen(address, arrivals),
  };
  readonly #components: DirectoryPortComponents;
  /** The connections of other threads and processes. */
  readonly #others = new Set<Socket>();
  #arrivals: Arrivals | undefined;
  #onLastClosed: (() => void) | undefined;
  readonly #closing = new AbortController();
  /** Set if the folder was opened for this port alone. */
  #closeFolder: (() => void) | undefined;

  /**
   * Takes the directory of a node from the application that holds it, whose clients then connect to
   * this node. Returns undefined if `open` has never used the directory.
   *
   * @throws DleError `DLE_LOCKED`
   */
  static async takeOver(
    { clock, random }: { readonly clock: Clock; readonly random: Random },
    nodeFolder: string,
  ): Promise<DirectoryPort | undefined> {
    if (!SystemFolder.exists(nodeFolder)) return undefined;
    const folder = new SystemFolder<Socket>(nodeFolder, withDirectIo);
    const shared = new SharedDirectory({ folder, clock, random }, 'server');
    const keepAlive = new KeepAlive();
    try {
      const hold = await keepAlive.hold(holdAsServer(clock, shared));
      const port = new DirectoryPort({ clock, shared, hold });
      port.#closeFolder = () => folder.close();
      return port;
    } catch (thrown) {
      folder.close();
      throw thrown;
    } finally {
      keepAlive.close();
    }
  }

  constructor(components: DirectoryPortComponents) {
    this.#components = components;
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
  open(node: ServedNode): void {
    const arrivals = this.#arrivals;
    if (arrivals === undefined) return;
    const clients = new ClientWatch({ ...this.#components, node, signal: this.#closing.signal });
    this.#components.hold.acceptWith((socket) => {
      this.#others.add(socket);
      socket.once('close', () => {
        this.#others.delete(socket);
        if (!this.hasOthers) this.#onLastClosed?.();
        clients.review();
      });
      arrivals.arrived(socket);
      socket.resume();
    });
    clients.review();
  }

  /** Connects a client in this thread. Returns undefined if the node is closing. */
  connectHere(): Socket | undefined {
    if (this.#arrivals === undefined) return undefined;
    const [opening, accepted] = memorySockets();
    this.#arrivals.arrived(accepted);
    return opening;
  }

  /** Gives up the directory. The node must have closed its files. Idempotent. */
  async release(): Promise<void> {
    await this.#components.hold.release();
    this.#closeFolder?.();
  }

  async #close(): Promise<void> {
    this.#arrivals = undefined;
    this.#closing.abort();
    // New connections wait, so that their clients elect a holder only when the lock is free.
    this.#components.hold.acceptWith(undefined);
    if (!this.hasOthers) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#onLastClosed = resolve;
    await promise;
  }
}

async function holdAsServer(clock: Clock, shared: SharedDirectory<Socket>): Promise<Hold<Socket>> {
  const endsAt = clock.now() + LEAVE_MS;
  for (let askedAt = clock.now(); ;) {
    try {
      return await shared.hold();
    } catch (thrown) {
      const now = clock.now();
      const isOver = now >= Math.min(endsAt, askedAt + LOCKED_MS);
      if (isOver || !isDleError(thrown, 'DLE_LOCKED')) throw thrown;
      if (await shared.askToLeave(endsAt - now)) askedAt = clock.now();
      else await sleep(clock, RETRY_MS);
    }
  }
}
