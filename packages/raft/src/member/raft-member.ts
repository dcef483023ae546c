import { DleError, type Logger, silentLogger, systemClock, systemRandom } from '@dle/common';
import { EMPTY_BYTES, FaultLog, sleep, untilAborted } from '@dle/common/internal';
import { type Contact, type Control, MemberTransport } from '@dle/net';
import {
  absolutePath,
  backlogOf,
  NodeVfs,
  refuseOtherDatabase,
  type VfsFile,
} from '@dle/storage/internal';
import { parseMessage } from '../core/message-validation.js';
import { outcomeUnknown } from '../driver/errors.js';
import type { RaftConfig } from '../driver/raft-config.js';
import { RaftNode } from '../driver/raft-node.js';
import { commandProposal } from '../log/commands.js';
import type { LogProposal } from '../log/log-proposal.js';
import { RaftLog } from '../log/raft-log.js';
import { type Cluster, findCluster, type Introduction } from './formation.js';
import { MemberData } from './member-data.js';
import { MemberMachine } from './member-machine.js';
import { type MemberInfo, Membership } from './membership.js';
import {
  checkAddress,
  configOf,
  type RaftMemberOptions,
  type Runtime,
  type SurvivorInfo,
  stderrLogger,
} from './options.js';
import { Proposals, type Route, TAG_BYTES } from './proposals.js';
import { inspectMember, recoverMember } from './recovery.js';
import { Reports } from './reports.js';
import type { Snapshot } from './snapshot-file.js';
import { Snapshots } from './snapshots.js';

/** How often a member retries calls and looks for due work, in milliseconds. */
const REVIEW_MS = 50;
/** How often a closing member looks whether its commands have their results, in milliseconds. */
const CLOSING_MS = 2;
/** A member warns if it has found no cluster after this many milliseconds. */
const FORMING_MS = 3_000;
/** A member with an outdated configuration hears from a leader within so many election timeouts. */
const LOST_QUORUM_TIMEOUTS = 5;
const IF_LOST = 'If a majority is lost for good, use RaftMember.recover';

/** What one member knows at the moment. */
export interface MemberStatus {
  /** The address of the leader. Undefined if this member knows none. */
  readonly leader: string | undefined;
  /** Empty while the member looks for its cluster or installs a snapshot, and after it has stopped. */
  readonly members: readonly MemberInfo[];
  /**
   * How many more voters may fail or lose their disks while the cluster keeps working. It is 0
   * unless a leader confirms it.
   */
  readonly spareVoters: number;
  /** The index of the last log entry in the state. */
  readonly appliedIndex: number;
  /** The index of the last log entry in the saved snapshot, or 0. */
  readonly snapshotIndex: number;
}

interface Running {
  readonly raft: RaftNode<LogProposal>;
  readonly membership: Membership;
  readonly reports: Reports;
}

/** As `RaftMember.start`, on the clock, disk and network of a simulation. */
export let startMember: <Result>(
  runtime: Runtime,
  options: RaftMemberOptions<Result>,
) => Promise<RaftMember<Result>>;

/**
 * A complete member of a cluster that replicates your state machine. It stores the log and the
 * snapshots, connects to the other members, and takes calls whether it leads or not.
 */
export class RaftMember<Result = unknown> implements AsyncDisposable {
  readonly #options: RaftMemberOptions<Result>;
  readonly #config: Omit<RaftConfig, 'id'>;
  readonly #runtime: Runtime;
  readonly #data: MemberData;
  readonly #proposals: Proposals<Result>;
  readonly #machine: MemberMachine<Result>;
  readonly #snapshots: Snapshots;
  readonly #life = new AbortController();
  #cluster: Cluster | undefined;
  #transport: MemberTransport | undefined;
  #running: Running | undefined;
  /** Why Raft does not run. */
  #pause = 'this member is not in a cluster yet';
  #reviewing: Promise<void> | undefined;
  #stopped: DleError | undefined;
  #closing: Promise<void> | undefined;

  /**
   * Opens the directory, restores the snapshot, and listens. It does not wait for other members.
   * Rejects with `DLE_INVALID_ARGUMENT`, `DLE_ADDRESS_IN_USE`, `DLE_COPY_STOPPED` (`apply` or
   * `restore` has thrown), `DLE_MEMBER_REMOVED` (the cluster was recovered without this member), and
   * the errors of `LogStore.open`, such as `DLE_LOCKED` and `DLE_CORRUPT`.
   */
  static async start<Result>(options: RaftMemberOptions<Result>): Promise<RaftMember<Result>> {
    const config = configOf(options);
    const { address, logger = stderrLogger(address) } = options;
    await refuseOtherDatabase(absolutePath(options.directory, 'RaftMember.start'), 'member');
    return RaftMember.#start(systemRuntime(logger), options, config);
  }

  /**
   * Reads the directory of a stopped member, to choose the survivor for `recover`. Rejects with
   * `DLE_INVALID_ARGUMENT` if it has no member, with `DLE_LOCKED`, and with `DLE_CORRUPT`.
   */
  static async inspect(directory: string | URL): Promise<SurvivorInfo> {
    return inspectMember(
      systemRuntime(silentLogger),
      absolutePath(directory, 'RaftMember.inspect'),
    );
  }

  /**
   * Makes a stopped member the only one of a new cluster, with all commands in its log. Use it only
   * if a majority is lost for good. Rejects as `inspect` does, and with `DLE_CHANGE_REFUSED` while
   * another member runs.
   */
  static async recover(directory: string | URL): Promise<void> {
    await recoverMember(systemRuntime(silentLogger), absolutePath(directory, 'RaftMember.recover'));
  }

  static {
    startMember = (runtime, options) => RaftMember.#start(runtime, options, configOf(options));
  }

  static async #start<Result>(
    runtime: Runtime,
    options: RaftMemberOptions<Result>,
    config: Omit<RaftConfig, 'id'>,
  ): Promise<RaftMember<Result>> {
    const directory = absolutePath(options.directory, 'RaftMember.start');
    const data = await MemberData.open(runtime, directory, options.address);
    const member = new RaftMember(options, config, runtime, data);
    try {
      await member.#open();
    } catch (thrown) {
      await member.close().catch(() => {});
      throw thrown;
    }
    member.#reviewing = member.#review().catch((thrown: unknown) => member.#fail(thrown));
    return member;
  }

  private constructor(
    options: RaftMemberOptions<Result>,
    config: Omit<RaftConfig, 'id'>,
    runtime: Runtime,
    data: MemberData,
  ) {
    this.#options = { ...options, peers: [...options.peers].sort() };
    this.#config = config;
    this.#runtime = runtime;
    this.#data = data;
    this.#proposals = new Proposals(runtime, config, () => this.#route());
    const parts = { ...runtime, data, signal: this.#life.signal };
    this.#machine = new MemberMachine(
      { ...parts, proposals: this.#proposals, fail: (thrown) => this.#fail(thrown) },
      options.machine,
    );
    this.#snapshots = new Snapshots(
      {
        ...parts,
        machine: this.#machine,
        core: () => this.#require().raft.core,
        request: (...request) => this.#transport!.request(...request),
        install: (draft, snapshot) => this.#install(draft, snapshot),
      },
      config.logRetentionBytes,
    );
  }

  /** Whether this member leads. No call needs to know. */
  get isLeader(): boolean {
    return this.#running?.raft.isLeader ?? false;
  }

  /** Why the member has failed, or `DLE_CLOSED` after `close`. Undefined while it runs. */
  get stopped(): DleError | undefined {
    return this.#stopped;
  }

  status(): MemberStatus {
    const running = this.#running;
    const health = running?.reports.health;
    return {
      leader: running?.membership.addressOf(running.raft.core.leader),
      members: running?.membership.members(health) ?? [],
      spareVoters: running?.membership.spareVoters(health) ?? 0,
      appliedIndex: this.#machine.stateIndex,
      snapshotIndex: this.#machine.savedIndex,
    };
  }

  /**
   * Replicates a command, and resolves with the result of `apply` on this member. The command takes
   * effect once, even if the leader changes. After `DLE_OUTCOME_UNKNOWN` it takes effect once or
   * never, and after every other error never.
   */
  async propose(command: Uint8Array | string): Promise<Result> {
    if (this.#stopped !== undefined) throw this.#stopped;
    return this.#proposals.add(command);
  }

  /**
   * Resolves when the state of this member has all commands that any member had acknowledged before
   * the call. Rejects with `DLE_UNAVAILABLE` if there is no majority.
   */
  read(): Promise<void> {
    return this.#retry(async () =>
      this.#machine.reach(await this.#require().raft.readAsync('follower')),
    );
  }

  /**
   * Adds the member that runs at `address`. It becomes a voter by itself when it has caught up. The
   * call is safe to repeat. Rejects with `DLE_CHANGE_REFUSED`, `DLE_UNAVAILABLE` or
   * `DLE_OUTCOME_UNKNOWN`.
   */
  addMember(address: string): Promise<void> {
    return this.#changeMembers('add', address);
  }

  /**
   * Removes the member at `address`, if there is one. Rejects as `addMember` does, also for another
   * name of a member's address.
   */
  removeMember(address: string): Promise<void> {
    return this.#changeMembers('remove', address);
  }

  /**
   * Stops the member. Pending commands get up to two seconds for their results, or an election
   * timeout if that is longer. A leader also commits those of other members in that time. Then all
   * calls end, and a leader asks another member to take over.
   */
  close(): Promise<void> {
    return this.#stop(new DleError('DLE_CLOSED', 'the member is closed'));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Recovers, listens under the name of the cluster, and starts Raft if there is a cluster. */
  async #open(): Promise<void> {
    const { address, listen = address, tls } = this.#options;
    const { dismissal } = this.#data;
    if (dismissal !== undefined) throw dismissed(dismissal);
    await this.#machine.restore(await this.#data.recover());
    await this.#transport?.close();
    this.#cluster = this.#data.cluster;
    const connectTimeoutMs = Math.max(2_000, 2 * this.#config.electionTimeoutMs);
    const { id: cluster, replaced } = this.#cluster ?? {};
    const self = { id: this.#data.node, address: listen, cluster, replaced };
    const transport = new MemberTransport({ ...self, tls, connectTimeoutMs }, this.#runtime);
    this.#transport = transport;
    transport.onMessage((message, raw) => {
      if (this.#running === undefined) return;
      // While compaction is behind, entries count as lost, and the leader sends them again.
      if (raw.length > 0 && this.#compaction() !== undefined) return;
      this.#running.raft.receive(parseMessage(message), raw);
    });
    transport.onRequest(async (...request) => ({ control: await this.#answer(...request) }));
    await transport.listen();
    if (this.#cluster !== undefined) await this.#startRaft();
  }

  async #startRaft(): Promise<void> {
    this.#life.signal.throwIfAborted();
    const { node, store } = this.#data;
    const transport = this.#transport!;
    const ports = {
      log: new RaftLog(store),
      stateMachine: this.#machine,
      snapshots: this.#snapshots,
      transport,
    };
    const raft = await RaftNode.start(
      { ...this.#runtime, ...ports },
      { ...this.#config, id: node },
    );
    if (this.stopped !== undefined) return raft.stop();
    const self = { node, address: this.#options.address, cluster: this.#cluster!.id };
    const membership = new Membership(this.#runtime, raft, transport, self);
    const askLeader = (control: Control) => this.#askLeader(control);
    const reports = new Reports(
      { ...this.#runtime, raft, membership, snapshots: this.#snapshots, askLeader },
      this.#config.electionTimeoutMs,
    );
    this.#running = { raft, membership, reports };
    raft.onFailure((error) => this.#fail(error));
    raft.onRole(({ role, term }) =>
      this.#runtime.logger.info({ role, term }, `${role} in term ${term}`),
    );
  }

  /** Does the background work until the member stops. */
  async #review(): Promise<void> {
    const { signal } = this.#life;
    const joining = this.#cluster ?? this.#join().catch((thrown: unknown) => this.#fail(thrown));
    const lastingMs = LOST_QUORUM_TIMEOUTS * this.#config.electionTimeoutMs;
    const faults = new FaultLog(this.#runtime, { lastingMs });
    while (!signal.aborted) {
      const { dismissal, lostQuorum } = this.#running?.membership ?? {};
      if (dismissal !== undefined) await this.#leave(dismissal.message);
      if (lostQuorum === undefined) faults.end('quorum');
      else faults.report('quorum', this.#obstacle());
      this.#proposals.review(() => this.#unavailable());
      this.#running?.membership.review();
      this.#running?.reports.review().catch((thrown: unknown) => this.#fail(thrown));
      await sleep(this.#runtime.clock, REVIEW_MS, signal);
    }
    faults.clear();
    await joining;
  }

  /** Stops for good, because the old members would otherwise continue as a second cluster. */
  async #leave(dismissal: string): Promise<void> {
    const error = dismissed(dismissal);
    this.#pauseRaft(error.message);
    await this.#data.dismiss(dismissal).catch((err: unknown) => {
      this.#runtime.logger.warn({ err }, 'this member could not record that it was replaced');
    });
    this.#fail(error);
  }

  #pauseRaft(reason: string): void {
    const { raft } = this.#require();
    this.#running = undefined;
    this.#pause = reason;
    raft.stop(this.#unavailable());
  }

  async #join(): Promise<void> {
    const faults = new FaultLog(this.#runtime, { lastingMs: FORMING_MS });
    const waits = (reason: string): void => {
      this.#pause = `this member is not in a cluster yet: ${reason}`;
      faults.report('formation', this.#pause);
    };
    const options = { signal: this.#life.signal, waits };
    const found = findCluster(this.#runtime, this.#transport!, this.#introduction(), options);
    await this.#data.enter(await found.finally(() => faults.clear()));
    await this.#open();
  }

  async #install(draft: VfsFile, snapshot: Snapshot): Promise<void> {
    this.#pauseRaft('this member is installing a snapshot');
    try {
      await this.#data.publish(draft, snapshot.floor.index);
      await this.#machine.restore(await this.#data.recover(snapshot));
      await this.#startRaft();
    } catch (thrown) {
      this.#fail(thrown);
      throw thrown;
    }
  }

  #introduction(): Introduction {
    const { address, peers } = this.#options;
    return { node: this.#data.node, address, peers, cluster: this.#cluster };
  }

  async #answer(control: Control, raw: Uint8Array, from: Contact): Promise<Control> {
    const { op, address } = control;
    if (op === 'identify') return { ...this.#introduction() };
    const { raft, membership, reports } = this.#require();
    if (from.cluster !== this.#cluster?.id) {
      throw new DleError('DLE_FOREIGN_CLUSTER', 'only a member of the cluster can ask for this');
    }
    if (op === 'report') return reports.answer(from.id, control);
    if (op === 'propose' && raw.length >= TAG_BYTES) {
      while (this.#compaction() !== undefined) await this.#compaction();
      await raft.proposeAsync(commandProposal(raw));
    } else if (op === 'snapshot') await this.#snapshots.receive(control, raw);
    else if (op === 'add' || op === 'remove') {
      checkAddress(address);
      await membership[op](address);
    } else throw new DleError('DLE_UNSUPPORTED', `this member does not know this request '${op}'`);
    return {};
  }

  /** Set while the log has to wait, because it grows faster than its old files are removed. */
  #compaction(): Promise<void> | undefined {
    return backlogOf(this.#data.store).cleared;
  }

  async #askLeader(control: Control, raw: Uint8Array = EMPTY_BYTES): Promise<Control> {
    const { leader } = this.#require().raft.core;
    if (this.isLeader)
      return this.#answer(control, raw, { id: leader, cluster: this.#cluster?.id });
    const timeoutMs = this.#config.requestTimeoutMs;
    return (await this.#transport!.request(leader, control, raw, { timeoutMs })).control;
  }

  /** A node outside the configuration sends nothing, because it would never learn the result. */
  #route(): Route | undefined {
    if (this.#running === undefined || !this.#isMember()) return undefined;
    const { leader, term } = this.#running.raft.core;
    if (leader === 0) return undefined;
    return { term, send: (tagged) => this.#askLeader({ op: 'propose' }, tagged) };
  }

  async #changeMembers(op: 'add' | 'remove', address: string): Promise<void> {
    checkAddress(address);
    await this.#retry(() => this.#askLeader({ op, address }), true);
  }

  /** Repeats an idempotent call until it succeeds, fails for good, or its time is over. */
  async #retry(call: () => Promise<unknown>, isWrite: boolean = false): Promise<void> {
    const { clock } = this.#runtime;
    const late = new AbortController();
    const cancel = clock.setTimer(() => late.abort(), this.#config.requestTimeoutMs);
    let isUnknown = false;
    let refusal: DleError | undefined;
    while (!late.signal.aborted && this.stopped === undefined && refusal?.retryable !== false) {
      try {
        await untilAborted(late.signal, call());
        return cancel();
      } catch (thrown) {
        const error = DleError.from(thrown);
        isUnknown ||= isWrite && (error.effect === 'unknown' || late.signal.aborted);
        if (error.code === 'DLE_CHANGE_REFUSED' || error.code === 'DLE_DISK_FULL') refusal = error;
        await sleep(clock, REVIEW_MS, this.#life.signal);
      }
    }
    cancel();
    const error = this.stopped ?? refusal ?? this.#unavailable();
    throw isUnknown ? outcomeUnknown(error.message) : error;
  }

  #isMember(): boolean {
    return this.#running?.membership.addressOf(this.#data.node) !== undefined;
  }

  #require(): Running {
    if (this.#running === undefined) throw this.#unavailable();
    return this.#running;
  }

  #unavailable(): DleError {
    return new DleError('DLE_UNAVAILABLE', this.#obstacle(), { retryable: true });
  }

  #obstacle(): string {
    if (this.#running === undefined) return this.#pause;
    if (!this.#isMember()) {
      return `${this.#options.address} is not a member now: a wiped member waits for a leader, and a new or removed one for addMember. ${IF_LOST}`;
    }
    const wiped = this.#running.membership.lostQuorum;
    if (wiped !== undefined) {
      return `the quorum is lost, because the data of ${wiped.join(' and ')} is gone: start a majority with their data, or stop all members and call RaftMember.recover for one survivor`;
    }
    return this.#machine.isPaused
      ? 'this member is taking a snapshot: ask another member, or let snapshot call resume'
      : `no leader has answered in time: check that a majority of the members runs. ${IF_LOST}`;
  }

  #fail(thrown: unknown): void {
    if (this.stopped !== undefined) return;
    const { code, message, details, cause } = DleError.from(thrown);
    // This error has no unknown effect, because later calls on this member do nothing.
    const err = new DleError(code, message, { details, cause });
    this.#runtime.logger.error({ code, err }, `this member has failed: ${message}`);
    this.#stop(err).catch(() => {});
    this.#runtime.clock.defer(() => this.#options.onFailure?.(err));
  }

  #stop(reason: DleError): Promise<void> {
    this.#stopped ??= reason;
    this.#closing ??= this.#close(reason);
    return this.#closing;
  }

  /** Whether a command is pending, and a leader or the entries that are committed may finish it. */
  #expectsResults(): boolean {
    const raft = this.#running?.raft;
    if (raft === undefined || raft.stopped !== undefined || !this.#proposals.isWaiting)
      return false;
    return raft.core.leader !== 0 || this.#machine.stateIndex < raft.core.commit;
  }

  /** Commits what other members have forwarded. They may be no quorum without this leader. */
  async #commitBacklog(end: number): Promise<void> {
    const { clock } = this.#runtime;
    const { raft } = this.#require();
    raft.refuseProposals();
    // The proposals of this turn of the event loop are not in the log yet.
    do await sleep(clock, CLOSING_MS);
    while (raft.isLeader && raft.core.commit < raft.core.lastIndex && clock.now() < end);
    // This sends heartbeats at once, which tell the followers of the last commit.
    if (raft.isLeader) raft.announcePause(0);
  }

  async #close(reason: DleError): Promise<void> {
    const { clock } = this.#runtime;
    const end = clock.now() + (reason.code === 'DLE_CLOSED' ? this.#config.diskTimeoutMs : 0);
    while (clock.now() < end && this.#expectsResults()) await sleep(clock, CLOSING_MS);
    if (this.isLeader && clock.now() < end) await this.#commitBacklog(end);
    const raft = this.#running?.raft;
    this.#running = undefined;
    this.#pause = 'the member has stopped';
    this.#life.abort(reason);
    raft?.resign();
    raft?.stop();
    this.#proposals.failAll(reason);
    await Promise.all([this.#reviewing, this.#snapshots.close()]);
    await Promise.all([this.#transport?.close(), this.#data.store.close()]);
  }
}

function dismissed(dismissal: string): DleError {
  const advice = 'move the directory of this member away, start it empty, and call addMember';
  return new DleError('DLE_MEMBER_REMOVED', `${dismissal}: ${advice}`);
}

function systemRuntime(logger: Logger): Runtime {
  return { clock: systemClock, random: systemRandom, logger, vfs: new NodeVfs() };
}
