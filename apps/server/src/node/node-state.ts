import type { DleError } from '@dle/common';
import type { FairTurns } from '@dle/net';
import { NEWEST_CLUSTER_VERSION } from '@dle/protocol/internal';
import type { LogStore } from '@dle/storage';
import type { BusySections } from '../base/shared/busy.js';
import { unavailable } from '../base/shared/errors.js';
import type { Member } from '../base/shared/member.js';
import { parseNamedMaster, type Sentinel } from '../base/shared/named-master.js';
import { metOf } from '../cluster/formation/decide.js';
import type { ClockInfo, NodeInfo } from '../cluster/peers/identify.js';
import type { Roster } from '../cluster/peers/roster.js';
import type { Consensus } from '../cluster/raft/raft-runner.js';
import type { Access } from '../state/access/access.js';
import type { Replica } from '../state/replica/replica.js';
import type { Life, Parts } from './life.js';

/** What simulations and the holder of a directory read about a node. */
export type NodeInternals = Pick<
  NodeState,
  | 'busy'
  | 'cluster'
  | 'consensus'
  | 'failure'
  | 'handled'
  | 'isWaiting'
  | 'life'
  | 'maxConnections'
  | 'store'
  | 'turns'
>;

/** The state of a node, as its parts read it. */
export class NodeState {
  /** The port for Redis clients, if the node has one. */
  redisPort: number | undefined;
  /** `host:port` for Redis clients, if the options name one. */
  redisAddress: string | undefined;
  sentinel: Sentinel | undefined;
  /** `host:port` of the console, metrics and health checks, if the node serves them. */
  http: string | undefined;
  requests: { readonly total: number } | undefined;
  /** The limit for the connections of all ports. */
  maxConnections = 0;
  readonly life: Life;
  readonly busy: BusySections;
  readonly turns: FairTurns;
  /** The members that this node knows. */
  readonly roster: Roster;
  readonly #access: Access;
  #self: Member;
  #wasAdded = false;
  /** Resolves when the cluster and the members in the files of this node are known. */
  readonly stored: PromiseWithResolvers<void> = Promise.withResolvers();

  constructor(
    life: Life,
    roster: Roster,
    self: Member,
    {
      access,
      busy,
      turns,
    }: { readonly access: Access; readonly busy: BusySections; readonly turns: FairTurns },
  ) {
    this.#access = access;
    this.turns = turns;
    this.busy = busy;
    this.life = life;
    this.roster = roster;
    this.#self = self;
  }

  get self(): Member {
    return this.#self;
  }

  setAddress(address: string): void {
    this.#self = { ...this.#self, address };
  }

  get parts(): Parts {
    return this.life.parts;
  }

  get cluster(): string | undefined {
    const { cluster, member, wait } = this.parts;
    return cluster ?? member?.cluster ?? wait?.identity.cluster;
  }

  get members(): readonly Member[] | undefined {
    return this.roster.membership?.members ?? this.parts.wait?.identity.members;
  }

  get consensus(): Consensus | undefined {
    return this.life.parts.consensus;
  }

  /** Raft, if this node takes part in its cluster. */
  get running(): Consensus | undefined {
    const { state } = this.life;
    return state.name === 'following' || state.name === 'leading' ? state.consensus : undefined;
  }

  /** Whether another node is the leader, and is busy with a long Redis step. */
  get isLeaderBusy(): boolean {
    const { running } = this;
    return running?.transport.peer(running.raft.core.leader)?.isBusy === true;
  }

  /** A counter that rises with each request of a client, and with each applied entry. */
  get handled(): number {
    return (this.requests?.total ?? 0) + (this.openReplica?.store.appliedIndex ?? 0);
  }

  get isStopping(): boolean {
    return this.life.state.name === 'stopping';
  }

  /** Whether Raft has stopped because of a failure, and no repair has started it again. */
  get hasFailed(): boolean {
    const { name } = this.life.state;
    return name === 'halted' || name === 'failed';
  }

  /** The error that has stopped Raft or the replica. */
  get failure(): DleError | undefined {
    return this.parts.error ?? this.consensus?.raft.stopped;
  }

  /**
   * Raft, for requests of clients. Undefined until it has started.
   *
   * @throws DleError `DLE_MEMBER_REMOVED`, `DLE_UNAVAILABLE`
   */
  get serving(): Consensus | undefined {
    const { refusal, consensus } = this.life.parts;
    if (refusal !== undefined) throw refusal;
    const problem = consensus?.versionRaise.problem;
    if (problem !== undefined) throw unavailable(`this node serves no client yet: ${problem}`);
    return consensus;
  }

  /** The newest replica, which may be closed. */
  get replica(): Replica | undefined {
    const { member, opened } = this.parts;
    return member?.raftRunner.replica ?? opened?.replica;
  }

  /** Whether the node has yet to read its configuration, which says if clients need a token. */
  get isOpening(): boolean {
    return this.life.state.name === 'opened';
  }

  /**
   * Whether this node knows if clients need a token. A new member lets every client in until it
   * learns that they do, at the latest from the configuration that adds it.
   */
  knowsAccess(): boolean {
    if (this.#wasAdded || this.#access.isOn) return true;
    const { members = [], retired = [] } = this.roster.membership ?? {};
    const { id, instance } = this.#self;
    this.#wasAdded = members.some((one) => one.instance === instance) || retired.includes(id);
    return this.#wasAdded;
  }

  /** The newest replica, unless it is closed. */
  get openReplica(): Replica | undefined {
    return this.replica?.isClosed === false ? this.replica : undefined;
  }

  /**
   * The replica, for requests that this node answers without asking another node.
   *
   * @throws DleError `DLE_UNAVAILABLE` while the replica lacks data that this node had before
   */
  get completeReplica(): Replica {
    const { refusal, consensus, opened } = this.parts;
    if (refusal !== undefined) throw refusal;
    if (this.isOpening) throw unavailable('this node is opening its data; try again');
    if (!this.knowsAccess() && this.roster.membership !== undefined) {
      throw unavailable('this node is joining its cluster, and is far behind; ask another node');
    }
    // Before Raft runs, a member cannot tell whether it lacks data.
    const isBeforeRaft = opened !== undefined && opened.damage === undefined;
    const isComplete = consensus === undefined ? isBeforeRaft : !consensus.raft.core.lostData;
    if (isComplete) return this.replica!;
    throw unavailable('this node is repairing its data and lacks some of it; ask another node');
  }

  /** Entries up to this index are committed. See `ClusterMember`. */
  get commit(): number {
    return this.parts.member?.commit ?? 0;
  }

  /** Why this node does not serve all requests. Undefined if it does. */
  get reason(): string | undefined {
    const { last, parts } = this.life;
    if (last.name === 'removed' || last.name === 'returning') return last.refusal?.message;
    if (last.name === 'opening' || last.name === 'opened') return 'it opens its data';
    if (last.name === 'forming') return last.formation.reason;
    if (last.name === 'waitingForRepair') {
      return 'its data is damaged, and it waits until the other members can repair it';
    }
    const { member, consensus } = parts;
    const failure = this.failure ?? consensus?.raft.refusal;
    if (failure !== undefined) return member?.withRetryTime(failure.message);
    if (member === undefined) return undefined;
    if (this.roster.membership !== undefined) return consensus?.versionRaise.problem;
    return `it waits for the leader of cluster ${member.cluster} to send it the log`;
  }

  /** Returns the free space on the disk of this node, if it is known. */
  freeBytes: () => number | undefined = () => undefined;

  /** What this node answers to `identify` requests. */
  get nodeInfo(): NodeInfo {
    const known = this.parts.formation?.known ?? { met: metOf(this.self) };
    const info = { ...this.self, ...known, level: NEWEST_CLUSTER_VERSION, ...this.clockInfo };
    const { cluster } = this;
    if (cluster === undefined) return info;
    const { retired, replaced = [] } = this.roster.membership ?? {};
    const before = replaced.map((one) => one.cluster);
    return { ...info, cluster, members: this.members, retired, replaced: before };
  }

  get clockInfo(): ClockInfo {
    const { redisPort, redisAddress, http } = this;
    if (this.cluster === undefined) return { redisPort, redisAddress, http };
    const { time, monotonic, timing } = this.parts.member?.transport.ownReport ?? {};
    const reading = this.consensus?.coordinator.clock.reading;
    const freeBytes = this.freeBytes();
    const health = this.isStopping ? undefined : this.parts.member?.health.report;
    const master = parseNamedMaster(this.parts.member?.master.known);
    return {
      redisPort,
      redisAddress,
      http,
      master,
      time,
      monotonic,
      timing,
      health,
      freeBytes,
      reading,
    };
  }

  /** For simulations and tests, which call this only while the node has a store. */
  get store(): LogStore {
    return this.replica!.store;
  }

  /** Whether the data is damaged and waits for its repair. */
  get isWaiting(): boolean {
    return this.parts.wait !== undefined;
  }
}
