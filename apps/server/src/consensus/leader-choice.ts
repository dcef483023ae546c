import type { Clock, Logger } from '@dle/common';
import { sleep } from '@dle/common/internal';
import type { Answer, Control } from '@dle/net';
import type { LogProposal, RaftNode } from '@dle/raft';
import type { NodeHealth } from '../health/node-health.js';
import type { Peer } from '../peers/peer.js';
import type { PeerTransport } from '../peers/peer-transport.js';
import type { HealthReport } from '../shared/health-report.js';
import type { Member } from '../shared/member.js';
import type { Sentinel } from '../shared/named-master.js';
import type { Waits } from '../shared/waits.js';

/** The request by which a leader announces that an operator is choosing the next leader. */
export const CHOSEN = 'chosen';
const ANNOUNCE_RETRY_MS = 50;

/** A member with a higher priority gets the leadership after this many healthy periods. */
const STEADY_PERIODS = 5;
/**
 * The master of the sentinels gets the leadership after fewer periods, because it has to forward
 * each of its writes until then.
 */
const MASTER_STEADY_PERIODS = 2;
/** A degraded leader resigns after this many failed transfers. */
const MAX_TRANSFERS = 2;
/**
 * Writes wait during a transfer, so a failed transfer to a member with a higher priority is retried
 * only after this many periods. For the master, the backoff begins with one period and doubles up
 * to this number.
 */
const RETRY_PERIODS = 30;
/**
 * A node that loses the leadership within this many periods does not ask for it again for as many
 * periods, and for twice as long after each further loss. This backoff keeps the leadership from
 * flapping.
 */
const BRIEF_PERIODS = 30;
const MAX_BACKOFF_PERIODS = 120;
/** The master backs off only after this many involuntary losses of a brief leadership in a row. */
const MASTER_LOSSES = 6;

export interface LeaderChoiceComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly waits: Waits;
  readonly health: NodeHealth;
  readonly transport: Pick<PeerTransport, 'peer' | 'peers'>;
  /** Undefined while the replica is being replaced. */
  readonly raft: () => RaftNode<LogProposal> | undefined;
  /** Undefined if this node has no Redis port. */
  readonly sentinel: () => Sentinel | undefined;
}

interface Candidate extends HealthReport {
  readonly id: number;
  /** Whether the member is the master of the sentinels, and can lead. */
  readonly isMaster: boolean;
}

/** What this node has done in the term in which it leads. */
interface Leadership {
  readonly term: number;
  /** Whether an operator has chosen this node as leader. The choice ends if it becomes degraded. */
  isChosen: boolean;
  wasDegraded: boolean;
  /** The longest round trip to a member when the term began. */
  readonly roundTripMs: number;
  /** Whether an operator has asked for another leader. */
  isGivenUp?: boolean;
  failures: number;
  periods: number;
  /** The number of periods left before a transfer to a higher priority or to the master. */
  waitPeriods: number;
}

/**
 * Moves the leadership away from a degraded node, and to the master of the sentinels. If there is
 * no master that can lead, the leadership goes to a healthy voter with a higher priority.
 */
export class LeaderChoice {
  readonly #components: LeaderChoiceComponents;
  /** For how many periods each member has been healthy. */
  readonly #steady = new WeakMap<Peer, number>();
  #leadership: Leadership | undefined;
  /** The term for which an operator has chosen the leader, and whether this node was degraded. */
  #choice: { readonly term: number; readonly at: number; readonly isDegraded: boolean } | undefined;
  #backoff = { periods: 0, left: 0 };
  #losses = 0;

  constructor(components: LeaderChoiceComponents) {
    this.#components = components;
    components.health.onJudged(() => this.#review());
  }

  /** Whether this node has recently lost the leadership soon after it got it. */
  get isBackingOff(): boolean {
    if (this.#backoff.left <= 0) return false;
    const master = this.#master();
    const isMaster = master !== undefined && master === this.#components.raft()?.core.id;
    return !isMaster || this.#losses >= MASTER_LOSSES;
  }

  /** To be called when this node has begun to lead, or leads no more. */
  roleChanged(leadsIn: number | undefined): void {
    const last = this.#leadership;
    if (last !== undefined && last.term !== leadsIn) {
      const longer = Math.min(2 * this.#backoff.periods || BRIEF_PERIODS, MAX_BACKOFF_PERIODS);
      const periods = last.periods < BRIEF_PERIODS ? longer : 0;
      this.#backoff = { periods, left: periods };
      this.#losses = periods === 0 || last.isGivenUp ? 0 : this.#losses + 1;
      this.#leadership = undefined;
    }
    if (leadsIn === undefined) return;
    this.#leadershipOf(leadsIn);
    this.#takeMasterAlong();
  }

  /**
   * Returns the voter that should lead next. It returns undefined if all are equal, and Raft then
   * takes them in turn.
   */
  successor(): number | undefined {
    const candidates = this.#candidates();
    const [best, worst] = [candidates[0], candidates.at(-1)];
    return best !== undefined && byPreference(best, worst!) < 0 ? best.id : undefined;
  }

  /**
   * Runs a transfer that an operator has asked for, and announces it, so that the new leader does
   * not undo it.
   */
  async choose(
    term: number,
    target: number | undefined,
    transfer: (to: number | undefined) => Promise<Member>,
  ): Promise<Member> {
    const { clock, health, raft, transport, waits } = this.#components;
    // The announcement arrives before the transfer, so that a degraded successor does not pass the
    // leadership on at once.
    for (const peer of transport.peers) {
      if (target === undefined || target === peer.member.id) void this.#announce(term, peer);
    }
    if (this.#leadership !== undefined) this.#leadership.isGivenUp = target !== raft()?.core.id;
    const leader = await transfer(target ?? this.successor());
    if (leader.id === raft()?.core.id) {
      const wasDegraded = health.degradation !== undefined;
      Object.assign(this.#leadershipOf(term), { isChosen: true, wasDegraded });
      this.#takeMasterAlong();
      return leader;
    }
    // The announcement is repeated, because the first one may have been lost with its connection.
    const peer = transport.peer(leader.id);
    const deadline = clock.now() + waits.answerMs;
    while (peer && !(await this.#announce(term, peer)) && clock.now() < deadline) {
      await sleep(clock, ANNOUNCE_RETRY_MS);
    }
    return leader;
  }

  hearChoice({ term }: Control): Answer {
    const { clock, health } = this.#components;
    const wasDegraded = health.degradation !== undefined;
    this.#choice = { term: Number(term) + 1, at: clock.now(), isDegraded: wasDegraded };
    if (this.#leadership?.term === this.#choice.term) {
      Object.assign(this.#leadership, { isChosen: true, wasDegraded });
      this.#takeMasterAlong();
    }
    return { control: {} };
  }

  /** Resolves with whether the member has answered. */
  async #announce(term: number, peer: Peer): Promise<boolean> {
    const options = { timeoutMs: this.#components.waits.answerMs };
    try {
      const request = peer.rpc('control')?.request({ op: CHOSEN, term }, undefined, options);
      return (await request) !== undefined;
    } catch {
      return false;
    }
  }

  #review(): void {
    const { health, transport } = this.#components;
    for (const peer of transport.peers) {
      const report = peer.isAnswering ? peer.report?.health : undefined;
      const isHealthy = report?.isDegraded === false && report.canLead;
      this.#steady.set(peer, isHealthy ? (this.#steady.get(peer) ?? 0) + 1 : 0);
    }
    this.#backoff.left--;
    const raft = this.#components.raft();
    if (raft?.isLeader !== true || raft.stopped !== undefined) return;
    const leadership = this.#leadershipOf(raft.core.term);
    leadership.periods++;
    const { degradation } = health;
    if (degradation !== undefined && !leadership.wasDegraded) leadership.isChosen = false;
    // The operator's choice ends if this node has become more distant than it was when chosen.
    // Distance alone does not degrade a node with a low priority.
    if (leadership.isChosen && health.isFartherThan(leadership.roundTripMs))
      leadership.isChosen = false;
    leadership.wasDegraded = degradation !== undefined;
    this.#takeMasterAlong();
    if (leadership.isChosen || raft.core.transferTarget !== 0) return;
    const healthy = this.#candidates().filter(({ isDegraded }) => !isDegraded);
    if (degradation !== undefined && healthy.length > 0) {
      const target = healthy[leadership.failures % healthy.length]!;
      if (leadership.failures >= MAX_TRANSFERS) raft.resign();
      else this.#transfer(leadership, target, 'this node is degraded');
    } else if (leadership.waitPeriods-- <= 0 && this.#master() !== raft.core.id) {
      this.#transferToPreferred(leadership, healthy);
    }
  }

  #transferToPreferred(leadership: Leadership, healthy: readonly Candidate[]): void {
    const master = healthy.find(({ isMaster }) => isMaster);
    if (master === undefined) {
      const { priority } = this.#components.health;
      const target = healthy.find(
        (one) => one.priority > priority && this.#isSteady(one, STEADY_PERIODS),
      );
      if (target !== undefined) this.#transfer(leadership, target, 'it has a higher priority');
    } else if (this.#isSteady(master, MASTER_STEADY_PERIODS)) {
      this.#transfer(leadership, master, 'the sentinels name it as the master');
    }
  }

  /**
   * Returns the master with the newest epoch among all members. The reports of the others count
   * too, because this node may have no Redis port, or may be behind.
   */
  #master(): number | undefined {
    const { sentinel, transport } = this.#components;
    let newest = sentinel()?.master;
    for (const { isAnswering, report } of transport.peers) {
      const named = isAnswering ? report?.master : undefined;
      if (named !== undefined && named.epoch > (newest?.epoch ?? 0)) newest = named;
    }
    return newest?.node;
  }

  #takeMasterAlong(): void {
    if (this.#leadership?.isChosen === true) this.#components.sentinel()?.claimMaster();
  }

  #leadershipOf(term: number): Leadership {
    if (this.#leadership?.term === term) return this.#leadership;
    const { clock, waits, transport } = this.#components;
    const roundTripMs = Math.max(
      0,
      ...[...transport.peers].map(({ report }) => report?.roundTripMs ?? 0),
    );
    const choice = this.#choice;
    // A choice expires, because after a failed transfer an ordinary election can win the same term.
    const latestAt = (choice?.at ?? 0) + waits.answerMs;
    const isChosen = choice?.term === term && clock.now() < latestAt;
    const wasDegraded = isChosen && choice.isDegraded;
    // The first transfer waits for one period. The previous leader may be stopping, and its health
    // report shows that by then.
    this.#leadership = {
      term,
      isChosen,
      wasDegraded,
      roundTripMs,
      failures: 0,
      periods: 0,
      waitPeriods: 1,
    };
    return this.#leadership;
  }

  #isSteady({ id }: Candidate, periods: number): boolean {
    const peer = this.#components.transport.peer(id)!;
    return (this.#steady.get(peer) ?? 0) >= periods;
  }

  #transfer(leadership: Leadership, { id, isMaster }: Candidate, reason: string): void {
    const { raft, logger } = this.#components;
    logger.info({ peer: id }, `transferring the leadership to node ${id}, because ${reason}`);
    raft()!.transfer(id, (error) => {
      if (error === undefined) return;
      const periods = isMaster ? 2 ** leadership.failures - 1 : RETRY_PERIODS;
      leadership.waitPeriods = Math.min(periods, RETRY_PERIODS);
      leadership.failures++;
    });
  }

  /** Returns the other voters that could lead now, the best one first. */
  #candidates(): Candidate[] {
    const { raft, transport } = this.#components;
    const { voters = [], peers = [] } = raft()?.core.status() ?? {};
    const master = this.#master();
    const reached = [...transport.peers].filter(({ isAnswering }) => isAnswering).length;
    const candidates = peers.flatMap(({ id, isCaughtUp }) => {
      const peer = transport.peer(id);
      const report = peer?.isAnswering ? peer.report?.health : undefined;
      if (report === undefined || !isCaughtUp || !voters.includes(id)) return [];
      // A member that reaches fewer members than this node would leave some of them without a
      // leader.
      const canLead = report.canLead && (report.reaches ?? reached) >= reached;
      return { ...report, id, isMaster: id === master && canLead };
    });
    return candidates.sort(
      (a, b) =>
        byPreference(a, b) ||
        Number(b.canLead) - Number(a.canLead) ||
        a.recent.network - b.recent.network ||
        a.id - b.id,
    );
  }
}

function byPreference(one: Candidate, other: Candidate): number {
  return (
    Number(one.isDegraded) - Number(other.isDegraded) ||
    Number(other.isMaster) - Number(one.isMaster) ||
    other.priority - one.priority
  );
}
