import type { Logger } from '@dle/common';
import type { LogProposal, RaftNode } from '@dle/raft';
import type { MasterRecord } from '../../base/shared/named-master.js';
import type { NodeHealth } from '../health/node-health.js';
import type { Peer } from '../peers/peer.js';
import type { PeerTransport } from '../peers/peer-transport.js';
import { bestOf, type Candidate } from './ranking.js';

/** A voter gets the leadership when it has been the best one for this many health periods. */
const STEADY_PERIODS = 3;
/**
 * A transfer has not helped if the next leader is slow in the same way within this many periods.
 */
const TRIAL_PERIODS = 20;
/** A lost leadership, and a transfer that has not helped, count for this many periods. */
const REMEMBERED_PERIODS = 600;

export interface LeaderChoiceComponents {
  readonly logger: Logger;
  readonly health: NodeHealth;
  readonly transport: Pick<PeerTransport, 'peer' | 'peers'>;
  /** Undefined while the replica is being replaced. */
  readonly raft: () => RaftNode<LogProposal> | undefined;
  readonly master: () => MasterRecord | undefined;
}

/** What this node has seen since it took over from another leader. Times are numbers of periods. */
interface Leadership {
  readonly since: number;
  readonly predecessor: number;
  /** Whether this node was degraded before. Its slowness has then not come with the leadership. */
  readonly wasDegraded: boolean;
  /** Why the predecessor was degraded, if it was. */
  cause?: string | undefined;
  isChosen?: boolean;
  /** Whether the slowness has come along with the leadership. */
  hasNotHelped?: boolean;
  /** When this node has last offered the leadership for a reason other than its slowness. */
  offeredAt?: number;
  best?: { readonly id: number; readonly since: number };
  /** The targets of earlier transfers. These have failed, because this node still leads. */
  readonly tried: Map<number, { readonly count: number; readonly retryAt: number }>;
}

/** Collects the facts for `bestOf`, and transfers the leadership to the best voter. */
export class LeaderChoice {
  /** Whether the leadership and the master move without a failure or an operator's request. */
  readonly isAutomatic: boolean;
  readonly #components: LeaderChoiceComponents;
  #period = 0;
  #leader = 0;
  #leadership: Leadership | undefined;
  /** When this node has lost the leadership, the latest time first. */
  #losses: number[] = [];
  /** The commit index at the end of the last two periods, the later one first. */
  #commits: readonly [number, number] = [0, 0];

  constructor(components: LeaderChoiceComponents, isAutomatic: boolean) {
    this.#components = components;
    this.isAutomatic = isAutomatic;
    components.health.onJudged(() => this.#review());
  }

  /** Whether this node has recently lost the leadership twice, by elections or by being slow. */
  get isUnsteady(): boolean {
    return this.#period - (this.#losses[1] ?? -Infinity) < REMEMBERED_PERIODS;
  }

  /** To be called when this node has learned of a leader. */
  sawLeader(leader: number): void {
    if (leader === this.#leader) return;
    const [last, now] = [this.#leadership, this.#period];
    if (last !== undefined && now - (last.offeredAt ?? -Infinity) > STEADY_PERIODS) {
      this.#losses = [now, ...this.#losses.slice(0, 1)];
    }
    const leads = leader === this.#components.raft()?.core.id;
    const predecessor = this.#leader;
    const wasDegraded = this.#components.health.degradation !== undefined;
    this.#leadership = leads
      ? { since: now, predecessor, wasDegraded, tried: new Map() }
      : undefined;
    this.#leader = leader;
  }

  /** To be called before this leader gives the leadership away on request. */
  offer(): void {
    if (this.#leadership !== undefined) this.#leadership.offeredAt = this.#period;
  }

  /** To be called when an operator has chosen this leader. */
  accept(): void {
    this.#losses = [];
    if (this.#leadership !== undefined) this.#leadership.isChosen = true;
  }

  /**
   * Returns the target of a transfer that begins now. Undefined if no other voter is known to be
   * able, and Raft then takes them in turn.
   */
  successor(): number | undefined {
    this.offer();
    const raft = this.#components.raft();
    const candidates = this.candidates(raft !== undefined && hasBacklog(raft));
    const best = bestOf(candidates.filter(({ isLeader }) => !isLeader));
    return best?.isAble ? this.#try(best.id) : undefined;
  }

  /**
   * Returns this leader, and then the other voters in turn. Empty if this node does not lead. For a
   * transfer that `drains` a backlog, a voter need not have the uncommitted entries.
   */
  candidates(drains = false): Candidate[] {
    const { raft, health, transport } = this.#components;
    const [leadership, node] = [this.#leadership, raft()];
    if (leadership === undefined || node?.isLeader !== true || node.stopped) return [];
    const self = node.core.id;
    const { voters, peers } = node.core.status();
    const master = this.#components.master();
    const chosen = leadership.isChosen ? self : master?.isChosen && master.node;
    const rolesOf = (id: number) => ({
      id,
      isChosen: id === chosen,
      isMaster: id === master?.node,
      isLeader: id === self,
    });
    const others = peers
      .filter(({ id }) => voters.includes(id))
      .sort((a, b) => Number(a.id < self) - Number(b.id < self) || a.id - b.id)
      .map(({ id, isCaughtUp, keepsUp = false }) => {
        const peer = transport.peer(id);
        const { priority = 0, isDegraded = false, isUnsteady = false } = peer?.report?.health ?? {};
        const isAble = (drains ? keepsUp : isCaughtUp) && peer !== undefined && this.#isAble(peer);
        return { ...rolesOf(id), isAble, isSlow: isDegraded || isUnsteady, priority };
      });
    const stays = leadership.hasNotHelped && this.#period - leadership.since < REMEMBERED_PERIODS;
    const isSlow = health.degradation !== undefined && !stays;
    // A leader with a full disk or damaged data asks for a successor by itself.
    return [{ ...rolesOf(self), isAble: true, isSlow, priority: health.priority }, ...others];
  }

  #isAble({ member, isAnswering, report }: Peer): boolean {
    if (!isAnswering || report?.health?.canLead !== true) return false;
    if (this.#period < (this.#leadership!.tried.get(member.id)?.retryAt ?? 0)) return false;
    return report.health.applied >= this.#commits[1];
  }

  /** Writes wait during a transfer, so each failure doubles the time until the next attempt. */
  #try(id: number): number {
    const { tried } = this.#leadership!;
    const count = (tried.get(id)?.count ?? 0) + 1;
    tried.set(id, { count, retryAt: this.#period + Math.min(2 ** count, REMEMBERED_PERIODS) });
    return id;
  }

  #review(): void {
    const { health, transport, logger } = this.#components;
    const [leadership, raft, now] = [this.#leadership, this.#components.raft(), ++this.#period];
    this.#commits = [raft?.core.commit ?? 0, this.#commits[0]];
    if (leadership === undefined || !this.isAutomatic || raft?.core.transferTarget !== 0) return;
    const cause = health.degradation?.cause;
    if (!leadership.wasDegraded && now - leadership.since <= TRIAL_PERIODS) {
      leadership.cause ??= transport.peer(leadership.predecessor)?.report?.health?.cause;
      leadership.hasNotHelped ||= cause !== undefined && cause === leadership.cause;
    }
    const drains = cause !== undefined && hasBacklog(raft);
    // A member that reaches fewer members than this node would leave some of them without a leader.
    const candidates = this.candidates(drains).filter(
      ({ id }) => (transport.peer(id)?.report?.health?.reaches ?? Infinity) >= health.reaches,
    );
    const best = bestOf(candidates);
    if (best === undefined) return;
    if (leadership.best?.id !== best.id) leadership.best = { id: best.id, since: now };
    if (best.isLeader) return;
    const isUrgent = candidates[0]!.isSlow && !best.isSlow;
    if (!isUrgent) {
      if (drains || now - leadership.best.since < STEADY_PERIODS) return;
      this.offer();
    }
    const merit = best.isMaster ? 'it is the master' : 'it has a higher priority';
    const reason = isUrgent ? 'this node is degraded' : merit;
    const peer = this.#try(best.id);
    logger.info({ peer }, `transferring the leadership to node ${peer}, because ${reason}`);
    raft.transfer(peer, () => {}, { drains: true });
  }
}

/**
 * Whether no other voter keeps up, as when the leader's network or disk cannot carry all writes.
 */
function hasBacklog({ core }: RaftNode<LogProposal>): boolean {
  const { voters, peers } = core.status();
  return !peers.some(({ id, isCaughtUp }) => isCaughtUp && voters.includes(id));
}
