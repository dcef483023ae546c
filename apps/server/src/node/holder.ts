import { basename, dirname } from 'node:path';
import { refuseCluster } from '@dle/client/internal';
import { type Logger, silentLogger, systemClock } from '@dle/common';
import { KeepAlive, sleep } from '@dle/common/internal';
import type { Socket } from '@dle/net';
import { DIRECTORY_ADDRESS } from '@dle/net/internal';
import { HOLDER_MARK } from '@dle/protocol/internal';
import { NodeVfs } from '@dle/storage/internal';
import type { Hold, SharedDirectory } from '@dle/storage/internal/sharing';
import { readIdentity } from '../cluster/data/identity.js';
import { DirectoryPort } from './directory-port.js';
import { createNode, type DleNode } from './node.js';

/** How long a holder that leaves lets others finish their ranges, in milliseconds. */
const FINISH_RANGES_MS = 5_000;
const POLL_MS = 5;
/** The others are let in after this time even if the node does not lead, to learn why. */
const LEAD_MS = 2_000;
/** How often a holder that serves others checks whether its own program has ended. */
const REST_EVERY_MS = 1_000;
const REST_MS = 1;
/** What keeps a process running, and is never the node's, in `process.getActiveResourcesInfo`. */
const OWN_WORK = /^(Timeout|TCP|Process)/;

/** The holders of this thread. They share a listener, because Node warns of more than ten. */
const holders = new Set<Holder>();

function leaveAll(): void {
  for (const holder of holders) void holder.leave();
}

interface HolderOptions {
  readonly nodeFolder: string;
  readonly shared: SharedDirectory;
  /** The holder releases it when it leaves. */
  readonly hold: Hold;
  readonly logger: Logger | undefined;
  /** Whether this client has held the directory before, and may retry writes from then. */
  readonly hasHeld: boolean;
  /** Whether the holder leaves as soon as another process opens the directory. */
  readonly givesWay?: boolean;
}

/**
 * Starts the node of a directory in this thread.
 *
 * @throws DleError as `createNode`; `DLE_INVALID_ARGUMENT` if the node has other members
 */
export async function startHolder(options: HolderOptions): Promise<Holder> {
  const { nodeFolder, shared, hold, logger = silentLogger } = options;
  const port = new DirectoryPort(shared, hold);
  const identity = await readIdentity({ vfs: new NodeVfs(), logger }, nodeFolder);
  refuseCluster(dirname(nodeFolder), identity?.addresses ?? []);
  const id = Number(basename(nodeFolder).slice('node-'.length));
  const node = await createNode(
    { id, dataDir: dirname(nodeFolder), advertise: DIRECTORY_ADDRESS },
    { logger, sockets: port, directoryPort: port },
  );
  await untilLeading(node, dirname(nodeFolder));
  if (!options.hasHeld) node.internals.consensus?.coordinator.endSessionsOf(HOLDER_MARK);
  const holder = new Holder(node, port, hold);
  if (options.givesWay) port.onOther = () => void holder.leave();
  port.open(node.internals);
  return holder;
}

async function untilLeading(node: DleNode, directory: string): Promise<void> {
  const { internals } = node;
  try {
    const endsAt = systemClock.now() + LEAD_MS;
    while (internals.consensus?.coordinator.isLeading !== true && systemClock.now() < endsAt) {
      await Promise.race([node.closed, sleep(systemClock, 1)]);
    }
    // The identity file knows only the members whose addition was committed.
    const addresses = node.status().members.map(({ address }) => address);
    refuseCluster(directory, addresses);
  } catch (thrown) {
    await node.close();
    throw thrown;
  }
}

/** The node of a directory, in an application. It leaves when the application ends. */
export class Holder {
  /** Resolves when the node has stopped, and another process can hold the directory. */
  readonly left: Promise<void>;
  readonly #node: DleNode;
  readonly #port: DirectoryPort;
  readonly #leaving = new AbortController();
  #closing: Promise<void> | undefined;

  constructor(node: DleNode, port: DirectoryPort, hold: Hold) {
    this.#node = node;
    this.#port = port;
    this.left = node.closed.then(
      () => this.leave(),
      () => this.leave(),
    );
    if (holders.add(this).size === 1) process.on('beforeExit', leaveAll);
    void hold.wanted.then(() => this.leave());
    void this.#restRegularly();
  }

  get isLeaving(): boolean {
    return this.#leaving.signal.aborted;
  }

  /** Connects a client in this thread. Returns undefined if the node is closing. */
  connect(): Socket | undefined {
    return this.#port.connectHere();
  }

  /** Answers the requests in progress, and stops the node. Idempotent, and never rejects. */
  leave(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    const { internals } = this.#node;
    holders.delete(this);
    if (holders.size === 0) process.off('beforeExit', leaveAll);
    this.#leaving.abort();
    internals.turns.setPaused(false);
    const keepAlive = new KeepAlive();
    keepAlive.begin();
    // The next node could not continue a range or a backup, because all pages show one moment.
    const { ranges, backups } = internals.consensus?.replica ?? {};
    ranges?.refuseNew();
    backups?.refuseNew();
    const hasReaders = () => this.#port.hasOthers && (ranges?.isInUse || backups?.isInUse);
    const endsAt = systemClock.now() + FINISH_RANGES_MS;
    while (hasReaders() && systemClock.now() < endsAt) {
      await sleep(systemClock, POLL_MS);
    }
    await this.#node.close();
    await this.#port.release();
    keepAlive.close();
  }

  /**
   * The flushes for busy clients would keep this process running after its own work has ended. So
   * the node rests for a moment, in which the event loop of such a process is empty.
   */
  async #restRegularly(): Promise<void> {
    const { internals } = this.#node;
    const { signal } = this.#leaving;
    for (let handled = internals.handled; !signal.aborted; handled = internals.handled) {
      await sleep(systemClock, REST_EVERY_MS, signal);
      const log = internals.consensus?.replica.store.log;
      if (signal.aborted || !log || !this.#port.hasOthers || internals.handled === handled)
        continue;
      if (process.getActiveResourcesInfo().some((name) => OWN_WORK.test(name))) continue;
      internals.turns.setPaused(true);
      await sleep(systemClock, REST_MS, signal);
      await log.whenFlushed(log.accepted).catch(() => {});
      await sleep(systemClock, REST_MS, signal);
      internals.turns.setPaused(false);
    }
  }
}
