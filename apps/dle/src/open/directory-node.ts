import { join } from 'node:path';
import type { LocalNode } from '@dle/client/internal';
import { DleError, isDleError, type Logger, systemClock } from '@dle/common';
import { doubledDelay, sleep } from '@dle/common/internal';
import type { Address, Listening, Socket, Sockets } from '@dle/net';
import { withDirectIo } from '@dle/net/internal';
import type { Holder } from '@dle/server/internal';
import { NodeVfs, refuseOtherDatabase } from '@dle/storage/internal';
import { type Presence, SharedDirectory } from '@dle/storage/internal/sharing';
import { withServer } from '../with-server.js';

/** A holder that has left lets the others go first, and its own process end. In milliseconds. */
const STAND_BACK_MS = 100;
/** The backoff after the node has failed to start, in milliseconds. */
const BACKOFF_MS = [20, 2_000] as const;

/** A holder that was killed may have the lock of the data a moment longer than its own. */
export const LOCK_MS = 200;

export function isNodeFolder(name: string): boolean {
  return /^node-\d+$/.test(name);
}

/**
 * The node of a directory, as one client sees it. Each attempt to connect is an election: if no
 * process holds the directory, this one starts the node.
 */
export class DirectoryNode implements Sockets, LocalNode {
  readonly isLocal = true;
  /** Set by a process that only looks at the directory, so that an application can hold it. */
  givesWay = false;
  readonly #directory: string;
  readonly #nodeFolder: string;
  readonly #shared: SharedDirectory;
  readonly #logger: Logger | undefined;
  #holder: Holder | undefined;
  #election: Promise<void> | undefined;
  /** Until it resolves, this process does not take the lock. */
  #standingBack: Promise<void> | undefined;
  #failures = 0;
  #hasHeld = false;
  #presence: Promise<Presence> | undefined;
  #isClosed = false;

  /** @throws DleError `DLE_INVALID_ARGUMENT`, `DLE_IO` */
  static async in(directory: string, logger: Logger | undefined): Promise<DirectoryNode> {
    await refuseOtherDatabase(directory, 'node');
    const names = await new NodeVfs().list(directory).catch(() => []);
    const [name = 'node-1', other] = names.filter(isNodeFolder);
    if (other !== undefined) {
      const message =
        `${directory} has the data of several nodes: start them, and open the cluster, such as ` +
        "'dle://127.0.0.1:9001,127.0.0.1:9002,127.0.0.1:9003'";
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    const nodeFolder = join(directory, name);
    return new DirectoryNode(
      directory,
      nodeFolder,
      await SharedDirectory.create(nodeFolder),
      logger,
    );
  }

  private constructor(
    directory: string,
    nodeFolder: string,
    shared: SharedDirectory,
    logger: Logger | undefined,
  ) {
    this.#directory = directory;
    this.#nodeFolder = nodeFolder;
    this.#shared = shared;
    this.#logger = logger;
  }

  get isHere(): boolean {
    return this.#holder?.isLeaving === false;
  }

  describe(): string {
    return `${this.#shared.holder}, which holds ${this.#directory}`;
  }

  /**
   * Resolves when a process holds the directory, or has its lock and is about to.
   *
   * @throws DleError with the reason why this process could not start the node
   */
  elect(): Promise<void> {
    this.#election ??= this.#elect().finally(() => {
      this.#election = undefined;
    });
    return this.#election;
  }

  async addressesOf(host: string): Promise<readonly string[]> {
    await this.elect();
    return [host];
  }

  connect(_: Address): Socket {
    return this.#holder?.connect() ?? withDirectIo(this.#shared.connect());
  }

  listen(): Promise<Listening> {
    throw new DleError('DLE_INTERNAL', 'a client does not listen');
  }

  presence(): Promise<Presence> {
    this.#presence ??= this.#shared.announce();
    return this.#presence;
  }

  async close(sessionsMayRemain: boolean): Promise<void> {
    this.#isClosed = true;
    await this.#election?.catch(() => {});
    await this.#holder?.leave();
    (await this.#presence)?.close(sessionsMayRemain);
  }

  async #elect(): Promise<void> {
    if (this.isHere) return;
    await this.#holder?.left;
    await this.#standingBack;
    if (this.#isClosed || (await this.#shared.isHeld())) return;
    const hold = await this.#shared.hold({ leaves: true }).catch((thrown: unknown) => {
      if (!isDleError(thrown, 'DLE_LOCKED')) throw thrown;
    });
    if (hold === undefined) return;
    const options = { nodeFolder: this.#nodeFolder, shared: this.#shared, logger: this.#logger };
    try {
      this.#serve(
        await withServer((server) =>
          server.startHolder({ ...options, hold, hasHeld: this.#hasHeld, givesWay: this.givesWay }),
        ),
      );
    } catch (thrown) {
      this.#standingBack = sleep(systemClock, doubledDelay(...BACKOFF_MS, this.#failures++));
      await hold.release();
      throw thrown;
    }
  }

  #serve(holder: Holder): void {
    this.#holder = holder;
    this.#hasHeld = true;
    this.#failures = 0;
    void holder.left.then(() => {
      this.#holder = undefined;
      this.#standingBack = sleep(systemClock, STAND_BACK_MS);
    });
  }
}
