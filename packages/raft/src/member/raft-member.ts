import { DleError, EMPTY_BYTES, systemClock, systemRandom, untilAborted } from '@dle/common';
import { FaultLog, sleep } from '@dle/common/internal';
import { type Contact, type Control, MemberTransport } from '@dle/net';
import { absolutePath, NodeVfs, type VfsFile } from '@dle/storage/internal';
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
  stderrLogger,
} from './options.js';
import { Proposals, type Route, TAG_BYTES } from './proposals.js';
import type { Snapshot } from './snapshot-file.js';
import { Snapshots } from './snapshots.js';

/** How often a member retries calls and looks for due work, in milliseconds. */
const REVIEW_MS = 50;
/** A member warns if it has found no cluster after this many milliseconds. */
const FORMING_MS = 3_000;

/** What one member knows at the moment. */
export interface MemberStatus {
  /** The address of the leader. Undefined if this member knows none. */
  readonly leader: string | undefined;
  /** Empty while the member looks for its cluster or installs a snapshot, and after it has stopped. */
  readonly members: readonly MemberInfo[];
  /** The index of the last log entry in the state. */
  readonly appliedIndex: number;
  /** The index of the last log entry in the saved snapshot, or 0. */
  readonly snapshotIndex: number;
}

interface Running {
  readonly raft: RaftNode<LogProposal>;
  readonly membership: Membership;
}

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
  #closing: Promise<void> | undefined;

  /**
   * Opens the directory, restores the snapshot, and listens. It does not wait for other members.
   * Rejects with `DLE_INVALID_ARGUMENT`, `DLE_ADDRESS_IN_USE`, `DLE_COPY_STOPPED` (`apply` or
   * `restore` has thrown), and the errors of `LogStore.open`, such as `DLE_LOCKED` and `DLE_CORRUPT`.
   */
  static async start<Result>(options: RaftMemberOptions<Result>): Promise<RaftMember<Result>> {
    const config = configOf(options);
    const { address, logger = stderrLogger(address) } = options;
    const runtime = { clock: systemClock, random: systemRandom, logger, vfs: new NodeVfs() };
    const directory = absolutePath(options.directory, 'RaftMember.start');
    const data = await MemberData.open(runtime, directory, address);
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
    this.#machine = new MemberMachine(data, options.machine, this.#proposals);
    this.#snapshots = new Snapshots(
      {
        ...runtime,
        data,
        machine: this.#machine,
        signal: this.#life.signal,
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
    return this.#life.signal.reason;
  }

  status(): MemberStatus {
    const running = this.#running;
    return {
      leader: running?.membership.addressOf(running.raft.core.leader),
      members: running?.membership.members ?? [],
      appliedIndex: this.#machine.appliedIndex,
      snapshotIndex: this.#machine.savedIndex,
    };
  }

  /**
   * Replicates a command, and resolves with the result of `apply` on this member. The command takes
   * effect once, even if the leader changes. After `DLE_OUTCOME_UNKNOWN` it takes effect once or
   * never, and after every other error never.
   */
  async propose(command: Uint8Array | string): Promise<Result> {
    this.#life.signal.throwIfAborted();
    return this.#proposals.add(command);
  }

  /**
   * Resolves when the state of this member has all commands that any member had acknowledged before
   * the call. Rejects with `DLE_UNAVAILABLE` if there is no majority.
   */
  read(): Promise<void> {
    return this.#retry(() => this.#require().raft.readAsync('follower'));
  }

  /**
   * Adds the member that runs at `address`. It becomes a voter by itself when it has caught up. The
   * call is safe to repeat. Rejects with `DLE_CHANGE_REFUSED`, `DLE_UNAVAILABLE` or
   * `DLE_OUTCOME_UNKNOWN`.
   */
  addMember(address: string): Promise<void> {
    return this.#changeMembers('add', address);
  }

  /** Removes the member at `address`, if there is one. Rejects as `addMember` does. */
  removeMember(address: string): Promise<void> {
    return this.#changeMembers('remove', address);
  }

  /** Stops the member, and ends its pending calls. A leader asks another member to take over. */
  close(): Promise<void> {
    return this.#stop(new DleError('DLE_CLOSED', 'the member is closed'));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Recovers, listens under the name of the cluster, and starts Raft if there is a cluster. */
  async #open(): Promise<void> {
    const { address, listen = address, tls } = this.#options;
    await this.#machine.restore(await this.#data.recover());
    await this.#transport?.close();
    this.#cluster = this.#data.cluster;
    const connectTimeoutMs = Math.max(2_000, 2 * this.#config.electionTimeoutMs);
    const self = { id: this.#data.node, address: listen, cluster: this.#cluster?.id };
    const transport = new MemberTransport({ ...self, tls, connectTimeoutMs }, this.#runtime);
    this.#transport = transport;
    transport.onMessage((message, raw) => this.#running?.raft.receive(parseMessage(message), raw));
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
    this.#running = { raft, membership: new Membership(this.#runtime, raft, transport, self) };
    raft.onFailure((error) => this.#fail(error));
    raft.onRole(({ role, term }) =>
      this.#runtime.logger.info({ role, term }, `${role} in term ${term}`),
    );
  }

  /** Does the background work until the member stops. */
  async #review(): Promise<void> {
    const { signal } = this.#life;
    const joining = this.#cluster ?? this.#join().catch((thrown: unknown) => this.#fail(thrown));
    while (!signal.aborted) {
      this.#proposals.review(() => this.#unavailable());
      this.#running?.membership.review();
      if (this.#running !== undefined) this.#snapshots.review();
      await sleep(this.#runtime.clock, REVIEW_MS, signal);
    }
    await joining;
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
    const { raft } = this.#require();
    this.#running = undefined;
    this.#pause = 'this member is installing a snapshot';
    raft.stop(this.#unavailable());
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
    const { raft, membership } = this.#require();
    if (from.cluster !== this.#cluster?.id) {
      throw new DleError('DLE_FOREIGN_CLUSTER', 'only a member of the cluster can ask for this');
    }
    if (op === 'propose' && raw.length >= TAG_BYTES) await raft.proposeAsync(commandProposal(raw));
    else if (op === 'snapshot') await this.#snapshots.receive(control, raw);
    else if (op === 'add' || op === 'remove') {
      checkAddress(address);
      await membership[op](address);
    } else throw new DleError('DLE_UNSUPPORTED', `this member does not know this request '${op}'`);
    return {};
  }

  async #askLeader(control: Control, raw: Uint8Array = EMPTY_BYTES): Promise<unknown> {
    const { leader } = this.#require().raft.core;
    if (this.isLeader)
      return this.#answer(control, raw, { id: leader, cluster: this.#cluster?.id });
    const timeoutMs = this.#config.requestTimeoutMs;
    return this.#transport!.request(leader, control, raw, { timeoutMs });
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
    const reason = this.#isMember()
      ? 'no leader has answered in time: check that a majority of the members runs'
      : `${this.#options.address} is not a member now: a wiped member waits for a leader, and a new or removed one for addMember`;
    const message = this.#running === undefined ? this.#pause : reason;
    return new DleError('DLE_UNAVAILABLE', message, { retryable: true });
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
    this.#closing ??= this.#close(reason);
    return this.#closing;
  }

  async #close(reason: DleError): Promise<void> {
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
