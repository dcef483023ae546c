import type { Clock } from '@dle/common';
import type { Control } from '@dle/net';
import { notLeader } from '../driver/errors.js';
import type { RaftNode } from '../driver/raft-node.js';
import type { LogProposal } from '../log/log-proposal.js';
import type { Health, Membership } from './membership.js';
import { type SnapshotPhase, SnapshotTurns } from './snapshot-turns.js';
import type { Snapshots } from './snapshots.js';

/** An answer is valid for one election timeout, and a member asks this often within that time. */
const REPORTS_PER_TIMEOUT = 4;

export interface ReportsComponents {
  readonly clock: Clock;
  readonly raft: RaftNode<LogProposal>;
  readonly membership: Membership;
  readonly snapshots: Pick<Snapshots, 'phase' | 'begin'>;
  readonly askLeader: (control: Control) => Promise<Control>;
}

/** What a member knows of the reports of one term. */
interface Exchange {
  readonly term: number;
  nextAt: number;
  isAsking: boolean;
  answer?: { readonly health: Health; readonly until: number };
  turns?: SnapshotTurns;
}

/**
 * Each member regularly reports the phase of its snapshot to the leader. The answer says whether it
 * is this member's turn, and which members have caught up.
 */
export class Reports {
  readonly #components: ReportsComponents;
  readonly #timeoutMs: number;
  #exchange: Exchange | undefined;

  constructor(components: ReportsComponents, electionTimeoutMs: number) {
    this.#components = components;
    this.#timeoutMs = electionTimeoutMs;
  }

  /** Undefined without a recent answer of the present leader. */
  get health(): Health | undefined {
    const { raft, membership, clock } = this.#components;
    if (raft.isLeader) return membership.health(this.#timeoutMs);
    const { answer } = this.#current();
    const isValid = answer !== undefined && raft.core.leader !== 0 && clock.now() < answer.until;
    return isValid ? answer.health : undefined;
  }

  /** Sends a report if one is due. */
  async review(): Promise<void> {
    const { raft, snapshots, clock, askLeader } = this.#components;
    const exchange = this.#current();
    const { phase } = snapshots;
    const now = clock.now();
    if (raft.core.leader === 0 || exchange.isAsking) return;
    if (phase === 'idle' && now < exchange.nextAt) return;
    // The end of a turn is reported at once, because the next member waits for it.
    exchange.nextAt = phase === 'idle' ? now + this.#timeoutMs / REPORTS_PER_TIMEOUT : now;
    exchange.isAsking = true;
    let hasTurn = false;
    try {
      const answer = await askLeader({ op: 'report', phase });
      exchange.answer = { health: answer.health as Health, until: now + this.#timeoutMs };
      hasTurn = answer.hasTurn === true;
    } catch {
      // The next report asks again.
    }
    exchange.isAsking = false;
    if (hasTurn && raft.stopped === undefined && exchange === this.#current()) snapshots.begin();
  }

  /** Answers the report of `node`. @throws DleError `DLE_NOT_LEADER` */
  answer(node: number, { phase }: Control): Control {
    const { raft, membership, clock } = this.#components;
    if (!raft.isLeader) throw notLeader(raft.core.leader);
    const exchange = this.#current();
    exchange.turns ??= new SnapshotTurns(clock, this.#timeoutMs);
    const hasTurn = exchange.turns.claim(node, phase as SnapshotPhase, membership.connected);
    return { hasTurn, health: this.health };
  }

  #current(): Exchange {
    const { term } = this.#components.raft.core;
    if (this.#exchange?.term !== term) {
      this.#exchange = { term, nextAt: Number.NEGATIVE_INFINITY, isAsking: false };
    }
    return this.#exchange;
  }
}
