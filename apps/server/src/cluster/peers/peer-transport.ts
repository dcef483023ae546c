import { DleError } from '@dle/common';
import { FaultLog, Listeners, timeOfDayOn } from '@dle/common/internal';
import {
  type Answer,
  type Control,
  type Hello,
  PROTOCOL_RANGE,
  type Rpc,
  type RpcHandler,
} from '@dle/net';
import { checkEnds, laneOf, newestFrom, sendOrDrop } from '@dle/net/internal';
import { NEWEST_CLUSTER_VERSION } from '@dle/protocol/internal';
import { type Message, parseMessage, type Transport } from '@dle/raft';
import { unavailable } from '../../base/shared/errors.js';
import type { Member, PeerHint } from '../../base/shared/member.js';
import type { PatientClock } from '../../base/shared/patient-clock.js';
import type { Waits } from '../../base/shared/waits.js';
import type { ReplacedCluster } from '../../state/records/membership.js';
import {
  BusyHeartbeats,
  type BusyHeartbeatsComponents,
} from './busy-heartbeats/busy-heartbeats.js';
import { BusyMembers } from './busy-heartbeats/busy-members.js';
import { TERM } from './busy-heartbeats/thread-requests.js';
import { answerIdentify, type IdentifyComponents, type NodeInfo } from './identify.js';
import { LeaderWatch, type LeaderWatchComponents } from './leader-watch.js';
import { LeaseClock } from './lease-clock.js';
import { MemberFinder } from './member-finder.js';
import { BUSY_HEARTBEAT_LANE, type Lane, Peer } from './peer.js';

/**
 * A member that reconnects within this time, in milliseconds, has restarted. That is not logged.
 */
const RESTART_MS = 3_000;

/** `refreshReports` waits for the usual round trip and this many milliseconds. */
const REFRESH_MS = 100;

export interface PeerTransportComponents
  extends IdentifyComponents,
    Pick<LeaderWatchComponents, 'longestDelays'>,
    Pick<BusyHeartbeatsComponents, 'busy' | 'startBeatThread' | 'core' | 'tls'> {
  readonly patientClock: PatientClock;
}

export interface PeerTransportOptions {
  readonly waits: Waits;
  readonly hasRedisPort: boolean;
  readonly self: Member;
  readonly cluster: string;
  readonly hints: readonly PeerHint[];
  /** The timeout for connecting to a member. It equals two election timeouts. */
  readonly connectTimeoutMs: number;
  /**
   * How long the connections to a removed member stay open, in milliseconds, so that it can learn
   * of its removal.
   */
  readonly removalNoticeMs: number;
  /** What this node answers to `identify` requests of the nodes that it connects to. */
  readonly nodeInfo: () => NodeInfo;
  /** The cluster version that every member must support. */
  readonly clusterVersion: () => number;
  /** The clusters that the cluster of this node has replaced. */
  readonly replaced: () => readonly ReplacedCluster[];
  /** Called with the reason when a node refuses this one. */
  readonly refused: (reason: DleError) => void;
}

/**
 * Sends Raft messages to the other members. A message is dropped if there is no open connection,
 * because Raft sends it again.
 */
export class PeerTransport implements Transport {
  readonly leaseClock: LeaseClock;
  readonly leaderWatch: LeaderWatch;
  readonly busyHeartbeats: BusyHeartbeats;
  readonly #busyMembers: BusyMembers;
  readonly #components: PeerTransportComponents;
  readonly #options: PeerTransportOptions;
  readonly #peers = new Map<number, Peer>();
  /** Functions that cancel the pending disconnect of a removed member, by its id. */
  readonly #cancelDisconnect = new Map<number, () => void>();
  /**
   * Connections that members have opened to this node. A member that is new or was away does not
   * know the address of the leader until it has received the configuration, and answers on these.
   */
  readonly #inbound = new Set<Rpc>();
  /**
   * The arrival number of each inbound connection, and for each member the highest number on which
   * it has sent a question.
   */
  readonly #numbers = new WeakMap<Rpc, number>();
  readonly #newestAsker = new Map<number | undefined, number>();
  #accepted = 0;
  readonly #faults: FaultLog;
  readonly #memberFinder: MemberFinder;
  readonly #probed: Listeners<Peer>;
  #receive: (message: Message, entries: Uint8Array) => void = () => {};

  constructor(components: PeerTransportComponents, options: PeerTransportOptions) {
    this.#components = components;
    this.#options = options;
    this.#faults = new FaultLog(components, { lastingMs: RESTART_MS });
    this.#probed = new Listeners((err) => components.logger.error({ err }, 'a listener failed'));
    const peers = (): readonly Peer[] => [...this.#peers.values()];
    this.#memberFinder = new MemberFinder(components, { ...options, peers });
    this.leaseClock = new LeaseClock(components.clock);
    this.leaderWatch = new LeaderWatch(
      { ...components, peers },
      { self: options.self.id, electionTimeoutMs: options.connectTimeoutMs / 2 },
    );
    this.busyHeartbeats = new BusyHeartbeats(
      { ...components, peers },
      { ...options, hello: this.#hello(BUSY_HEARTBEAT_LANE) },
    );
    this.#busyMembers = new BusyMembers({ ...components, peers: this.#peers }, options.waits);
    this.onProbed(() => this.busyHeartbeats.review());
  }

  onMessage(receive: (message: Message, entries: Uint8Array) => void): void {
    this.#receive = receive;
  }

  /**
   * Calls `listener` with each result of the probe: about twice a second for each member, and at
   * once when a connection is lost. See `Peer.isAnswering` and `Peer.report`. Adding the same
   * listener again changes nothing. Returns a function that removes it.
   */
  onProbed(listener: (peer: Peer) => void): () => void {
    return this.#probed.add(listener);
  }

  /** Resolves when each member that was answering has sent a new report, or is overdue. */
  async refreshReports(): Promise<void> {
    const asked = new Set([...this.peers].filter(({ isAnswering }) => isAnswering));
    if (asked.size === 0) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const usualMs = Math.max(...[...asked].map(({ report }) => report?.usualRoundTripMs ?? 0));
    const cancel = this.#components.clock.setTimer(resolve, usualMs + REFRESH_MS);
    const stop = this.onProbed((peer) => asked.delete(peer) && asked.size === 0 && resolve());
    for (const peer of asked) peer.probe();
    await promise;
    cancel();
    stop();
  }

  /** What this node adds to its answers to probes. */
  get ownReport(): Pick<NodeInfo, 'time' | 'monotonic' | 'timing'> {
    const { clock } = this.#components;
    return {
      time: timeOfDayOn(clock),
      monotonic: this.leaseClock.now(),
      timing: this.leaderWatch.timing,
    };
  }

  get peers(): Iterable<Peer> {
    return this.#peers.values();
  }

  peer(id: number): Peer | undefined {
    return this.#peers.get(id);
  }

  /**
   * Connects to these members, without this node itself. The connections to removed members are
   * closed after `removalNoticeMs`.
   */
  setMembers(members: readonly Member[]): void {
    const wanted = new Map(members.map((member) => [member.id, member]));
    wanted.delete(this.#options.self.id);
    for (const [id, peer] of this.#peers) {
      const member = wanted.get(id);
      if (member === undefined) {
        this.#disconnectLater(peer);
        continue;
      }
      this.#cancelDisconnect.get(id)?.();
      if (isSame(peer.member, member)) continue;
      this.#disconnect(peer);
    }
    for (const [id, member] of wanted) {
      if (!this.#peers.has(id)) this.#peers.set(id, this.#connect(member));
    }
    this.#memberFinder.search();
    this.busyHeartbeats.review();
  }

  /** Checks all connections again after the cluster version may have changed. */
  review(): void {
    for (const peer of this.#peers.values()) peer.review();
  }

  send(message: Message, entries?: Uint8Array): void {
    // The pre-votes that a restarted follower asks for are no election, and are not noted.
    if (message.type !== 'preVoteRequest' || this.#components.core()?.role === 'preCandidate') {
      this.leaderWatch.note(message);
    }
    if (message.type === 'heartbeatResponse') this.busyHeartbeats.responded(message);
    const lane = laneOf(message);
    const rpc = this.#peers.get(message.to)?.rpc(lane) ?? this.#inboundOf(message.to, 'control');
    if (rpc !== undefined) sendOrDrop(rpc, message, entries, this.#components.logger);
  }

  flush(): void {
    for (const peer of this.#peers.values()) peer.flush();
  }

  /** Returns the handler for all connections between members, whichever side has opened them. */
  handler(): RpcHandler {
    return {
      message: (control, raw, rpc) => this.#onMessage(control, raw, rpc),
      request: (control) => answerIdentify(control, this.#options.nodeInfo()),
    };
  }

  /** Answers the heartbeat thread of a busy leader, which asks for the term. @throws DleError */
  answerThread({ op }: Control): Answer {
    if (op !== TERM) {
      const message = `connections of the lane '${BUSY_HEARTBEAT_LANE}' can only send '${TERM}' requests`;
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    const core = this.#components.core();
    if (core === undefined) throw unavailable('Raft does not run on this node at the moment');
    return { control: { term: core.term } };
  }

  /** Returns the newest connection from the heartbeat thread of member `id`, if there is one. */
  threadOf(id: number): Rpc | undefined {
    return this.#inboundOf(id, BUSY_HEARTBEAT_LANE);
  }

  /** Adds a connection that a member has opened to this node. */
  addInbound(rpc: Rpc): void {
    this.#inbound.add(rpc);
    this.#numbers.set(rpc, ++this.#accepted);
  }

  /**
   * Refuses a question on an outdated connection, which keeps a member's questions and published
   * messages in order. The network can still deliver on a connection that the member has given up.
   *
   * @throws DleError `DLE_UNAVAILABLE` if a newer connection has already carried a question
   */
  requireNewest(rpc: Rpc): void {
    const number = this.#numbers.get(rpc) ?? 0;
    if (number < (this.#newestAsker.get(rpc.hello.node) ?? 0)) {
      throw unavailable('the question has arrived after later ones of the same member');
    }
    this.#newestAsker.set(rpc.hello.node, number);
  }

  removeInbound(rpc: Rpc): void {
    this.#inbound.delete(rpc);
  }

  async close(): Promise<void> {
    this.leaderWatch.close();
    this.#busyMembers.close();
    const stopped = this.busyHeartbeats.close();
    for (const cancel of this.#cancelDisconnect.values()) cancel();
    await this.#memberFinder.close();
    await Promise.all([...this.#peers.values()].map((peer) => peer.close()));
    this.#peers.clear();
    this.#faults.clear();
    await stopped;
  }

  #inboundOf(id: number, lane: Lane): Rpc | undefined {
    return newestFrom(this.#inbound, id, lane);
  }

  #disconnectLater(peer: Peer): void {
    const { id } = peer.member;
    if (this.#cancelDisconnect.has(id)) return;
    const disconnect = (): void => {
      this.#disconnect(peer);
      this.#closeInbound(id);
    };
    const cancel = this.#components.clock.setTimer(disconnect, this.#options.removalNoticeMs);
    this.#cancelDisconnect.set(id, () => {
      this.#cancelDisconnect.delete(id);
      cancel();
    });
  }

  /**
   * Closes the connection that a removed member has opened to this node. When the member
   * reconnects, it is refused and learns that it was removed.
   */
  #closeInbound(id: number): void {
    const message = `node ${id} has been removed from the cluster`;
    this.#inboundOf(id, 'control')?.close(new DleError('DLE_MEMBER_REMOVED', message));
  }

  #disconnect(peer: Peer): void {
    const { id } = peer.member;
    this.#cancelDisconnect.get(id)?.();
    this.#peers.delete(id);
    void peer.close();
  }

  #hello(lane: Lane): Hello {
    const { self, cluster } = this.#options;
    return {
      protocol: PROTOCOL_RANGE,
      role: 'member',
      lane,
      cluster,
      node: self.id,
      instance: self.instance,
      level: NEWEST_CLUSTER_VERSION,
    };
  }

  #connect(member: Member): Peer {
    const {
      connectTimeoutMs,
      refused,
      clusterVersion,
      waits: { busyHeartbeatValidMs },
    } = this.#options;
    const hello = (lane: Lane): Hello => this.#hello(lane);
    const components = { ...this.#components, handler: this.handler(), faults: this.#faults };
    const lost = (): void => {
      this.leaderWatch.explain();
      this.#memberFinder.search();
    };
    const probed = (peer: Peer): void => this.#probed.notify(peer);
    return new Peer(components, {
      member,
      hello,
      connectTimeoutMs,
      busyHeartbeatValidMs,
      refused,
      lost,
      probed,
      clusterVersion,
    });
  }

  #onMessage(control: Readonly<Record<string, unknown>>, raw: Uint8Array, rpc: Rpc): void {
    const message = parseMessage(control);
    checkEnds(message, rpc, this.#options.self.id);
    this.leaderWatch.note(message);
    // The answers to the lane `log` arrive on another lane, and its pings wait behind the entries.
    // On a saturated network, it would count as dead, and its entries would be sent again.
    if (message.type === 'appendResponse') this.#peers.get(message.from)?.rpc('log')?.markAlive();
    this.#receive(message, raw);
    if (rpc.hello.lane === BUSY_HEARTBEAT_LANE) this.#heardBusyHeartbeat(message.from);
  }

  #heardBusyHeartbeat(id: number): void {
    for (const rpc of this.#inbound) if (rpc.hello.node === id) rpc.markAlive();
    const peer = this.#peers.get(id);
    if (peer !== undefined) this.#busyMembers.heard(peer);
  }
}

function isSame(one: Member, other: Member): boolean {
  return one.instance === other.instance && one.address === other.address;
}
