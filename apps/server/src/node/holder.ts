import { basename, dirname } from 'node:path';
import { refuseCluster } from '@dle/client/internal';
import { type Clock, type Logger, type Random, silentLogger } from '@dle/common';
import { KeepAlive, sleep } from '@dle/common/internal';
import type { Socket } from '@dle/net';
import { DIRECTORY_ADDRESS } from '@dle/net/internal';
import { HOLDER_MARK } from '@dle/protocol/internal';
import { NodeVfs, type Vfs } from '@dle/storage/internal';
import type { Won } from '@dle/storage/internal/sharing';
import { readIdentity } from '../cluster/data/identity.js';
import { DirectoryPort } from './directory-port.js';
import { createNode, type DleNode } from './node.js';
import type { NodeOptions } from './options.js';

/** How long a holder that leaves lets others finish their ranges, in milliseconds. */
const FINISH_RANGES_MS = 5_000;
const POLL_MS = 5;
/** How often a command that should give way looks whether its ranges have ended. */
const GIVE_WAY_POLL_MS = 50;
/** The others are let in after this time even if the node does not lead, to learn why. */
const LEAD_MS = 2_000;
/** How often a holder that serves others checks whether its own program has ended. */
const REST_EVERY_MS = 1_000;
const REST_MS = 1;

interface HolderComponents extends Won<Socket> {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger?: Logger | undefined;
  /** Default: the file system of this machine. */
  readonly vfs?: Vfs | undefined;
}

interface HolderOptions {
  /** The path that the user has given, for messages. */
  readonly directory: string;
  readonly nodeFolder: string;
  /** Small sizes let a simulation reach compaction. */
  readonly sizes?: Pick<NodeOptions, 'segmentSize' | 'logRetentionBytes'>;
}

/**
 * Starts the node of a directory in this thread.
 *
 * @throws DleError as `createNode`; `DLE_INVALID_ARGUMENT` if the node has other members
 */
export async function startHolder(
  components: HolderComponents,
  { directory, nodeFolder, sizes }: HolderOptions,
): Promise<Holder> {
  const { clock, random, logger = silentLogger, vfs } = components;
  const port = new DirectoryPort(components);
  const identity = await readIdentity({ vfs: vfs ?? new NodeVfs(), logger }, nodeFolder);
  refuseCluster(directory, identity?.addresses ?? []);
  const id = Number(basename(nodeFolder).slice('node-'.length));
  const node = await createNode(
    { id, dataDir: dirname(nodeFolder), advertise: DIRECTORY_ADDRESS, ...sizes },
    { clock, random, logger, vfs, sockets: port, directoryPort: port },
  );
  await untilLeading(clock, node, directory);
  if (!components.hasHeld) node.internals.consensus?.coordinator.endSessionsOf(HOLDER_MARK);
  const holder = new Holder(components, node, port);
  port.open(node.internals);
  return holder;
}

async function untilLeading(clock: Clock, node: DleNode, directory: string): Promise<void> {
  const { internals } = node;
  try {
    const endsAt = clock.now() + LEAD_MS;
    while (internals.consensus?.coordinator.isLeading !== true && clock.now() < endsAt) {
      await Promise.race([node.closed, sleep(clock, 1)]);
    }
    // The identity file knows only the members whose addition was committed.
    const addresses = node.status().members.map(({ address }) => address);
    refuseCluster(directory, addresses);
  } catch (thrown) {
    await node.close();
    throw thrown;
  }
}

/** The node of a directory, in an application. It leaves when it fails, or the application ends. */
export class Holder {
  /** Resolves when another process can hold the directory, with whether the node has failed. */
  readonly left: Promise<boolean>;
  readonly #components: HolderComponents;
  readonly #node: DleNode;
  readonly #port: DirectoryPort;
  readonly #leaving = new AbortController();
  readonly #offIdle: () => void;
  #closing: Promise<void> | undefined;

  constructor(components: HolderComponents, node: DleNode, port: DirectoryPort) {
    const { shared, hold } = components;
    this.#components = components;
    this.#node = node;
    this.#port = port;
    this.left = node.closed.then(
      () => this.leave().then(() => false),
      () => this.leave().then(() => true),
    );
    this.#offIdle = shared.folder.onIdle(() => void this.leave());
    void hold.mustLeave.then(() => this.leave());
    void hold.shouldGiveWay.then(() => this.#giveWay());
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

  /** The next node could not continue a range or a backup, because all pages show one moment. */
  get #hasReaders(): boolean {
    const { ranges, backups } = this.#node.internals.consensus?.replica ?? {};
    return ranges?.isInUse === true || backups?.isInUse === true;
  }

  /** The application is served meanwhile, so the backup or dump of a command may take its time. */
  async #giveWay(): Promise<void> {
    while (this.#hasReaders && !this.isLeaving) {
      await sleep(this.#components.clock, GIVE_WAY_POLL_MS);
    }
    await this.leave();
  }

  async #close(): Promise<void> {
    const { clock } = this.#components;
    const { internals } = this.#node;
    this.#offIdle();
    this.#leaving.abort();
    internals.turns.setPaused(false);
    const keepAlive = new KeepAlive();
    keepAlive.begin();
    const { ranges, backups } = internals.consensus?.replica ?? {};
    ranges?.refuseNew();
    backups?.refuseNew();
    const endsAt = clock.now() + FINISH_RANGES_MS;
    while (this.#port.hasOthers && this.#hasReaders && clock.now() < endsAt) {
      await sleep(clock, POLL_MS);
    }
    await this.#node.close();
    keepAlive.close();
  }

  /**
   * The flushes for busy clients would keep this process running after its own work has ended. So
   * the node rests for a moment, in which the event loop of such a process is empty.
   */
  async #restRegularly(): Promise<void> {
    const { clock, shared } = this.#components;
    const { internals } = this.#node;
    const { signal } = this.#leaving;
    for (let handled = internals.handled; !signal.aborted; handled = internals.handled) {
      await sleep(clock, REST_EVERY_MS, signal);
      const log = internals.consensus?.replica.store.log;
      if (signal.aborted || !log || !this.#port.hasOthers || internals.handled === handled)
        continue;
      if (shared.folder.hasOwnWork()) continue;
      internals.turns.setPaused(true);
      await sleep(clock, REST_MS, signal);
      await log.whenFlushed(log.accepted).catch(() => {});
      await sleep(clock, REST_MS, signal);
      internals.turns.setPaused(false);
    }
  }
}
