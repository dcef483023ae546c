import { DleError, toBytes } from '@dle/common';
import { doubledDelay, FaultLog, sleep, TaskQueue } from '@dle/common/internal';
import { lostDataStates } from '@dle/raft';
import type { Member } from '../../base/shared/member.js';
import type { Replica } from '../../state/replica/replica.js';
import { type DamageFoundBy, isDamage, type NodeDamage } from '../data/damage.js';
import { canBeRepaired } from '../data/identity.js';
import { CLUSTER_STATE } from '../data/open-replica.js';
import {
  deleteDamagedFiles,
  finishStoreReset,
  resumeStoreReset,
  type StoreResetComponents,
  scheduleStoreReset,
} from '../data/store-reset.js';
import type { IdentifyComponents } from '../peers/identify.js';
import { DamagedLeader } from '../raft/leadership-transfer.js';
import type { DiskShortage } from '../snapshots/snapshot-receiver.js';
import type { ReplacementComponents } from './install-snapshot.js';
import { PERMIT_RETRY_MS, type RepairPermit, requestRepairPermit } from './repair-permits.js';

/**
 * Shortest and longest time between two resets in one run of the node, in milliseconds. It doubles
 * each time, so a failing disk does not keep the other members busy.
 */
const RESET_BACKOFF_MS: readonly [number, number] = [60_000, 3_600_000];
/** How often a waiting node checks whether the repair is still needed, in milliseconds. */
const CHECK_MS = 30_000;

export interface RepairsComponents
  extends StoreResetComponents,
    IdentifyComponents,
    ReplacementComponents {
  /** Whether the disk has no space for a snapshot that this node needs to catch up. */
  readonly lacksSpace: () => boolean;
  /** Whether the first start of Raft still uses the replica, which must then stay open. */
  readonly isStarting: () => boolean;
}

export interface RepairsOptions {
  readonly directory: string;
  readonly self: Member;
  /** Further addresses of members, from the option `peers`. */
  readonly hints: readonly string[];
}

/**
 * The phase of a repair. A node that waits for a permit still votes and acknowledges entries,
 * because the majority may depend on its copy.
 */
type Phase =
  /** No damage is known. */
  | { readonly name: 'healthy' }
  /**
   * Data is damaged, or a snapshot needs its disk space. The node keeps using its data until the
   * leader permits a reset. `obstacle` says why that cannot start yet.
   */
  | {
      readonly name: 'waitingForPermit';
      readonly damage: NodeDamage | undefined;
      readonly obstacle?: string;
    }
  /** The store was reset, and the node receives the data from the other members. */
  | { readonly name: 'catchingUp'; readonly damage: NodeDamage };

/**
 * Repairs damage that is found while the node runs: replaces the data by an empty store, which then
 * catches up from the leader.
 *
 * The node fetches all data and not only the damaged part. The damaged part may contain entries
 * that the node has acknowledged, and one procedure for all damage is tested more than several.
 */
export class Repairs {
  readonly #components: RepairsComponents;
  readonly #options: RepairsOptions;
  readonly #closing = new AbortController();
  readonly #damagedLeader: DamagedLeader;
  #phase: Phase;
  readonly #obstacles: FaultLog;
  #isEnding = false;
  /** Number of resets in this run, and the time of the last one. */
  #resets = 0;
  #lastResetAt = Number.NEGATIVE_INFINITY;
  #done = 0;
  /** Start and end of repairs run one after the other. */
  readonly #queue = new TaskQueue();

  /** `damage` is what was found at startup, if the store was reset because of it. */
  constructor(
    components: RepairsComponents,
    options: RepairsOptions,
    damage: NodeDamage | undefined,
  ) {
    this.#components = components;
    this.#options = options;
    this.#obstacles = new FaultLog(components);
    this.#damagedLeader = new DamagedLeader(components.raftRunner);
    this.#phase = damage === undefined ? { name: 'healthy' } : { name: 'catchingUp', damage };
  }

  /** The damage that is not repaired yet. */
  get damage(): NodeDamage | undefined {
    return this.#phase.name === 'healthy' ? undefined : this.#phase.damage;
  }

  /** Whether this node cannot read data that the other members may need. */
  get isMissingData(): boolean {
    return this.damage !== undefined && this.damage.isHarmless !== true;
  }

  /** Why the repair cannot start yet. Undefined if it is running or nothing is damaged. */
  get obstacle(): string | undefined {
    return this.#phase.name === 'waitingForPermit' ? this.#phase.obstacle : undefined;
  }

  /** Whether the node waits until the leader permits a reset. */
  get isWaitingForPermit(): boolean {
    return this.#phase.name === 'waitingForPermit';
  }

  /** How much data this node could delete for a snapshot that replaces it, in bytes. */
  get deletableBytes(): number {
    const { raftRunner, identity } = this.#components;
    const isDeletable = canBeRepaired(identity.identity, this.#options.self.id);
    return this.#phase.name !== 'catchingUp' && isDeletable ? raftRunner.replica.figures.bytes : 0;
  }

  /** Number of completed repairs since the node started. */
  get done(): number {
    return this.#done;
  }

  /**
   * Reports an error of this node. Returns whether it is damage that will be repaired. Errors in
   * answers of other nodes must not be reported here.
   */
  report(error: DleError, foundBy: DamageFoundBy): boolean {
    const { logger, identity } = this.#components;
    if (!isDamage(error)) return false;
    if (!canBeRepaired(identity.identity, this.#options.self.id)) {
      logger.error({ code: error.code }, `this node's data is damaged: ${error.message}`);
      return false;
    }
    const isHarmless = error.details?.isHarmless === true;
    if (this.isWaitingForPermit && (isHarmless || this.isMissingData)) return true;
    logger.error({ code: error.code, foundBy }, `this node's data is damaged: ${error.message}`);
    const damage = { foundBy, message: error.message, ...(isHarmless && { isHarmless }) };
    if (this.#phase.name === 'waitingForPermit') this.#phase = { ...this.#phase, damage };
    else {
      this.#phase = { name: 'waitingForPermit', damage };
      this.#enqueue(() => this.#waitAndReset(error.message));
    }
    return true;
  }

  /** Called when the opened replica was reset and has to catch up. */
  setCatchingUp(damage: string): void {
    const known = this.damage ?? { foundBy: 'start', message: damage };
    this.#phase = { name: 'catchingUp', damage: known };
  }

  /** Called when a snapshot has replaced all data, and the damage with it. */
  snapshotInstalled(): void {
    if (this.isWaitingForPermit) this.#phase = { name: 'healthy' };
  }

  /** Ends the repair if the node has caught up. */
  checkProgress(): void {
    if (!this.#hasCaughtUp || this.#isEnding) return;
    this.#isEnding = true;
    this.#enqueue(() => this.#end());
  }

  /**
   * Frees disk space for a snapshot. Deletes the damaged files of an earlier reset first. A healthy
   * node deletes the data that the snapshot would replace, if that is enough. As with damage, the
   * leader must permit it.
   */
  freeSpace({ missingBytes }: Pick<DiskShortage, 'missingBytes'>): void {
    const { vfs, logger } = this.#components;
    if (this.#phase.name === 'catchingUp') {
      this.#enqueue(() => deleteDamagedFiles(vfs, this.#options.directory));
      return;
    }
    if (this.isWaitingForPermit || missingBytes > this.deletableBytes) return;
    const why = 'the disk has no space for both the data and the snapshot that replaces it';
    logger.warn({ missingBytes }, `${why}: the data will be deleted when the leader permits it`);
    this.#phase = { name: 'waitingForPermit', damage: undefined };
    this.#enqueue(() => this.#waitAndReset(why));
  }

  /** Waits for the current work and starts no new repair. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#queue.idle();
  }

  get #hasCaughtUp(): boolean {
    const raft = this.#components.raftRunner.consensus?.raft;
    return this.#phase.name === 'catchingUp' && raft?.core.lostData === false;
  }

  #enqueue(work: () => Promise<void>): void {
    this.#queue.run(work).catch((thrown: unknown) => {
      const { code, message } = DleError.from(thrown);
      // The node is stopping. Its next start finds the damage again, or continues the repair.
      if (code === 'DLE_ABORTED') return;
      this.#components.logger.error({ code }, `a repair has failed: ${message}`);
    });
  }

  async #waitAndReset(damage: string): Promise<void> {
    const { clock } = this.#components;
    const { signal } = this.#closing;
    const minBackoffMs =
      this.#resets === 0 ? 0 : doubledDelay(...RESET_BACKOFF_MS, this.#resets - 1);
    const earliest = this.#lastResetAt + minBackoffMs;
    for (let attempt = 0; this.isWaitingForPermit && !signal.aborted; attempt++) {
      const leftMs = Math.max(0, earliest - clock.now());
      const isEarly = leftMs > 0;
      const obstacle = isEarly
        ? 'the last repair was a short time ago'
        : await this.#tryReset(damage);
      if (obstacle === undefined) break;
      this.#obstacles.report(damage, `the repair has to wait: ${obstacle}`);
      if (this.#phase.name === 'waitingForPermit') this.#phase = { ...this.#phase, obstacle };
      const backoffMs = isEarly
        ? Math.min(leftMs, CHECK_MS)
        : doubledDelay(...PERMIT_RETRY_MS, attempt);
      await sleep(clock, backoffMs, signal);
    }
    if (!signal.aborted) this.#obstacles.end(damage);
    this.#obstacles.clear();
  }

  /**
   * Tries to reset the store. Returns why that is not possible yet, or undefined if it is done or
   * no longer needed.
   */
  async #tryReset(damage: string): Promise<string | undefined> {
    if (this.#isNoLongerNeeded()) return undefined;
    if (this.#components.isStarting()) return 'the node is starting';
    if (!(await this.#damagedLeader.stepDown())) {
      return 'this node is the leader, and no other member can take over yet';
    }
    const permit = await this.#requestPermit();
    if (typeof permit === 'string') return permit;
    if (this.#closing.signal.aborted) return 'the node is stopping';
    if (!this.isWaitingForPermit || this.#isNoLongerNeeded()) return undefined;
    const obstacle = await this.#replace(damage, permit);
    if (obstacle !== undefined) {
      // The replica that was opened again may have reported an earlier repair.
      this.#phase = { name: 'waitingForPermit', damage: this.damage };
      return obstacle;
    }
    this.#resets++;
    this.#lastResetAt = this.#components.clock.now();
    this.checkProgress();
    return undefined;
  }

  /**
   * Whether the reset is no longer needed: nothing is damaged, and the node has enough disk space
   * or has caught up without a snapshot.
   */
  #isNoLongerNeeded(): boolean {
    if (this.damage !== undefined || this.#components.lacksSpace()) return false;
    this.#phase = { name: 'healthy' };
    return true;
  }

  #requestPermit(): Promise<RepairPermit | string> {
    const { self, hints } = this.#options;
    const { cluster, addresses } = this.#components.identity.identity;
    const places = { cluster, addresses: [...new Set([...addresses, ...hints])] };
    return requestRepairPermit(this.#components, self, places);
  }

  /** Returns why the reset was not possible, or undefined if it is done. */
  async #replace(damage: string, permit: RepairPermit): Promise<string | undefined> {
    const { raftRunner, identity, logger, open } = this.#components;
    const outcome: { obstacle?: string | undefined } = {};
    try {
      await raftRunner.replace('repairing', async (old) => {
        outcome.obstacle = await this.#recordReset(old, damage, permit);
        if (outcome.obstacle !== undefined) {
          if (old.isClosed) return open();
          // Keeps the open replica. Opening it again could fail because of the damage.
          await old.store.log.whenFlushed(old.store.log.accepted);
          return old;
        }
        await old.abandon(logger);
        await identity.forgetSegments();
        await resumeStoreReset(this.#components, this.#options.directory);
        return open();
      });
    } catch (thrown) {
      const { code, message } = DleError.from(thrown);
      if (code === 'DLE_ABORTED') throw thrown;
      // A reset that has started is completed when the replica is opened again.
      if (this.isWaitingForPermit) outcome.obstacle = `the data could not be replaced: ${message}`;
    }
    return outcome.obstacle;
  }

  /**
   * Records the reset. At this point Raft has stopped, so the node acknowledges nothing more.
   * Closing the store can take longer than the permit is valid, so the reset is recorded before
   * that. Returns why it is not possible, or undefined if it is recorded.
   */
  async #recordReset(
    old: Replica,
    damage: string,
    { until }: RepairPermit,
  ): Promise<string | undefined> {
    const { instance, cluster } = this.#components.identity.identity;
    const known = old.store.log.localStates();
    const states = lostDataStates(new Map([...known, [CLUSTER_STATE, toBytes(cluster)]]));
    const { directory } = this.#options;
    const store = { storeId: instance, states };
    const isRecorded = await scheduleStoreReset(this.#components, directory, store, damage, until);
    return isRecorded ? undefined : 'the permit of the leader has expired';
  }

  async #end(): Promise<void> {
    const { vfs, identity, logger } = this.#components;
    try {
      if (!this.#hasCaughtUp) return;
      await identity.settled;
      await finishStoreReset(vfs, this.#options.directory);
      // New damage may have been found meanwhile.
      if (!this.#hasCaughtUp) return;
      this.#phase = { name: 'healthy' };
      this.#done++;
      logger.info({}, 'the data has been repaired');
    } finally {
      this.#isEnding = false;
    }
  }
}
