import { type Clock, isDleError, type Logger } from '@dle/common';
import { sleep } from '@dle/common/internal';
import type { Answer, Control } from '@dle/net';
import type { LogProposal, RaftNode } from '@dle/raft';
import type { NodeHealth } from '../health/node-health.js';
import type { Peer } from '../peers/peer.js';
import type { PeerTransport } from '../peers/peer-transport.js';
import type { HealthReport } from '../shared/health-report.js';
import type { Member } from '../shared/member.js';
import type { Waits } from '../shared/waits.js';

/** The request in which a leader says that an operator chooses its successor. */
export const CHOSEN = 'chosen';
const ANNOUNCE_RETRY_MS = 50;

/** A member gets the leadership for its priority when it has been healthy for so many periods. */
const STEADY_PERIODS = 5;
/** A degraded leader resigns after so many transfers have failed. */
const MAX_TRANSFERS = 2;
/** Writes wait during a transfer, so one for a priority is tried again after so many periods. */
const RETRY_PERIODS = 30;
/**
 * A node that has led for fewer periods backs off for so many, and twice as long each further time.
 * So the leadership does not go back and forth if it cannot keep it.
 */
const BRIEF_PERIODS = 30;
const MAX_BACKOFF_PERIODS = 120;

export interface LeaderChoiceComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly waits: Waits;
  readonly health: NodeHealth;
  readonly transport: Pick<PeerTransport, 'peer' | 'peers'>;
  /** Undefined while the replica is being replaced. */
  readonly raft: () => RaftNode<LogProposal> | undefined;
}

interface Candidate extends HealthReport {
  readonly id: number;
}

/** What this node has done in the term in which it leads. */
interface Leadership {
  readonly term: number;
  /** Whether an operator has chosen this node. That ends when the node becomes degraded. */
  isChosen: boolean;
  wasDegraded: boolean;
  failures: number;
  periods: number;
  /** So many periods pass before a transfer for a priority. */
  waitPeriods: number;
}

/** Moves the leadership from a degraded node, and to a healthy voter with a higher priority. */
export class LeaderChoice {
  readonly #components: LeaderChoiceComponents;
  /** For how many periods each member has been healthy. */
  readonly #steady = new WeakMap<Peer, number>();
  #leadership: Leadership | undefined;
  /** The term for which an operator has chosen the leader, and whether this node was degraded. */
  #choice: { readonly term: number; readonly at: number; readonly isDegraded: boolean } | undefined;
  #backoff = { periods: 0, left: 0 };

  constructor(components: LeaderChoiceComponents) {
    this.#components = components;
    components.health.onJudged(() => this.#review());
  }

  /** Whether this node has recently lost the leadership soon after it got it. */
  get isBackingOff(): boolean {
    return this.#backoff.left > 0;
  }

  /** To be called when this node has begun to lead, or leads no more. */
  roleChanged(leadsIn: number | undefined): void {
    const last = this.#leadership;
    if (last !== undefined && last.term !== leadsIn) {
      const longer = Math.min(2 * this.#backoff.periods || BRIEF_PERIODS, MAX_BACKOFF_PERIODS);
      const periods = last.periods < BRIEF_PERIODS ? longer : 0;
      this.#backoff = { periods, left: periods };
      this.#leadership = undefined;
    }
    if (leadsIn !== undefined) this.#leadershipOf(leadsIn);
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

  /** Runs a transfer that an operator has asked for, so that it is not undone. */
  async choose(
    term: number,
    target: number | undefined,
    transfer: (to: number | undefined) => Promise<Member>,
  ): Promise<Member> {
    const { clock, health, raft, transport, waits } = this.#components;
    // This arrives before the transfer, so a degraded successor does not hand on at once.
    for (const peer of transport.peers) {
      if (target === undefined || target === peer.member.id) void this.#announce(term, peer);
    }
    const leader = await transfer(target ?? this.successor());
    if (leader.id === raft()?.core.id) {
      const wasDegraded = health.degradation !== undefined;
      Object.assign(this.#leadershipOf(term), { isChosen: true, wasDegraded });
      return leader;
    }
    // The first request may have been lost with its connection.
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
    }
    return { control: {} };
  }

  /** Resolves with whether the member has answered. An earlier release refuses the request. */
  async #announce(term: number, peer: Peer): Promise<boolean> {
    const options = { timeoutMs: this.#components.waits.answerMs };
    try {
      const request = peer.rpc('control')?.request({ op: CHOSEN, term }, undefined, options);
      return (await request) !== undefined;
    } catch (thrown) {
      return isDleError(thrown, 'DLE_INVALID_ARGUMENT');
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
    leadership.wasDegraded = degradation !== undefined;
    if (leadership.isChosen || raft.core.transferTarget !== 0) return;
    const healthy = this.#candidates().filter(({ isDegraded }) => !isDegraded);
    if (degradation !== undefined && healthy.length > 0) {
      const target = healthy[leadership.failures % healthy.length]!;
      if (leadership.failures >= MAX_TRANSFERS) raft.resign();
      else this.#transfer(leadership, target, 'this node is degraded');
    } else if (leadership.waitPeriods-- <= 0) {
      const target = healthy.find((one) => one.priority > health.priority && this.#isSteady(one));
      if (target !== undefined) this.#transfer(leadership, target, 'it has a higher priority');
    }
  }

  #leadershipOf(term: number): Leadership {
    if (this.#leadership?.term === term) return this.#leadership;
    const { clock, waits } = this.#components;
    const choice = this.#choice;
    // If the transfer has failed, a later election can have the same term.
    const latestAt = (choice?.at ?? 0) + waits.answerMs;
    const isChosen = choice?.term === term && clock.now() < latestAt;
    const wasDegraded = isChosen && choice.isDegraded;
    // The last leader may be stopping. Within a period, its report says so.
    this.#leadership = { term, isChosen, wasDegraded, failures: 0, periods: 0, waitPeriods: 1 };
    return this.#leadership;
  }

  #isSteady({ id }: Candidate): boolean {
    const peer = this.#components.transport.peer(id)!;
    return (this.#steady.get(peer) ?? 0) >= STEADY_PERIODS;
  }

  #transfer(leadership: Leadership, { id }: Candidate, reason: string): void {
    const { raft, logger } = this.#components;
    logger.info({ peer: id }, `transferring the leadership to node ${id}, because ${reason}`);
    raft()!.transfer(id, (error) => {
      if (error === undefined) return;
      leadership.failures++;
      leadership.waitPeriods = RETRY_PERIODS;
    });
  }

  /** Returns the other voters that could lead now, the best one first. */
  #candidates(): Candidate[] {
    const { raft, transport } = this.#components;
    const { voters = [], peers = [] } = raft()?.core.status() ?? {};
    const candidates = peers.flatMap(({ id, isCaughtUp }) => {
      const peer = transport.peer(id);
      const report = peer?.isAnswering ? peer.report?.health : undefined;
      return report !== undefined && isCaughtUp && voters.includes(id) ? { ...report, id } : [];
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
  return Number(one.isDegraded) - Number(other.isDegraded) || other.priority - one.priority;
}
