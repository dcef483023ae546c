import type { Clock, Random } from '@dle/common';
import type { Control, Rpc } from '@dle/net';
import type { Consensus } from '../consensus/raft-runner.js';
import type { Peer } from '../peers/peer.js';
import { LEASE_LEVEL } from '../shared/level.js';
import { type WaitSettings, waitsOf } from '../shared/waits.js';

/*
 * A network can deliver a forwarded write long after its node has reported a failure. So the leader
 * begins such a write only under a lease, which the node renews while it waits for the answer. The
 * end of a lease is a time on the monotonic clock of the leader, which the probe has read.
 */

/** The message that begins or renews a lease. */
export const LEASE = 'lease';

export interface LeaseComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly leaseMs: number;
}

/** The lease of the writes that this node forwards on one connection, in one term. */
export class OwnLease {
  readonly rpc: Rpc;
  readonly term: number;
  readonly #components: LeaseComponents;
  readonly #raft: Consensus['raft'];
  readonly #leader: Peer;
  readonly #id: number;
  /** The speed of the leader's clock, at the least. */
  readonly #slowest: number;
  #renewedAt = Number.NEGATIVE_INFINITY;
  /** By the clock of this node. */
  #endsAt = Number.NEGATIVE_INFINITY;

  /** The probe must have read the clock of the process at the end of `rpc`. */
  constructor(components: LeaseComponents, { raft, drift }: Consensus, leader: Peer, rpc: Rpc) {
    this.rpc = rpc;
    this.term = raft.core.term;
    this.#components = components;
    this.#raft = raft;
    this.#leader = leader;
    this.#slowest = 1 - drift / 100;
    this.#id = components.random.nextUint32();
  }

  /** Whether no write under this lease can be ordered after a write that begins now. */
  get isOver(): boolean {
    const { term, leader } = this.#raft.core;
    return this.#components.clock.now() > this.#endsAt || (term > this.term && leader !== 0);
  }

  /** Call it before each write. The message tells the leader whose lease the next requests have. */
  begin(): void {
    const { clock, leaseMs } = this.#components;
    if (clock.now() - this.#renewedAt > leaseMs / 4) this.#send(this.rpc);
  }

  /** The lane of the writes may be full of large ones. */
  renew(): void {
    const rpc = this.#leader.rpc('control');
    if (rpc !== undefined) this.#send(rpc);
  }

  #send(rpc: Rpc): void {
    const { clock, leaseMs } = this.#components;
    const { monotonic, receivedAt, usualRoundTripMs } = this.#leader.report!;
    if (monotonic === undefined) return;
    const now = clock.now();
    const aheadMs = now - receivedAt + usualRoundTripMs + leaseMs;
    this.#endsAt = Math.max(this.#endsAt, receivedAt + aheadMs / this.#slowest);
    rpc.send({ op: LEASE, id: this.#id, term: this.term, until: monotonic + aheadMs });
    if (rpc === this.rpc) this.#renewedAt = now;
  }
}

interface Lease {
  readonly id: unknown;
  readonly term: unknown;
  until: number;
  readonly isValid: () => boolean;
}

const isNever = (): boolean => false;

/** The leases of the other members, at the leader. */
export class MemberLeases {
  readonly #clock: Clock;
  readonly #settings: WaitSettings;
  readonly #consensus: () => Consensus | undefined;
  readonly #byConnection = new WeakMap<Rpc, Lease>();
  /** The newest lease of each member. */
  readonly #byMember = new Map<number | undefined, Lease>();

  constructor(
    components: { readonly clock: Clock } & WaitSettings,
    consensus: () => Consensus | undefined,
  ) {
    this.#clock = components.clock;
    this.#settings = components;
    this.#consensus = consensus;
  }

  /**
   * Returns the test for the request that has just arrived. Nodes of 0.2.0 have no leases. A later
   * one may send a write before it can ask for a lease, and then retries it.
   */
  of(rpc: Rpc): (() => boolean) | undefined {
    const isValid = this.#byConnection.get(rpc)?.isValid;
    return isValid ?? ((rpc.hello.level ?? 0) >= LEASE_LEVEL ? isNever : undefined);
  }

  hear({ id, term, until }: Control, rpc: Rpc): void {
    const { node, lane } = rpc.hello;
    const known = this.#byMember.get(node);
    const isValid = (): boolean =>
      this.#clock.now() <= lease.until && this.#consensus()?.raft.core.term === term;
    const isKnown = known !== undefined && known.id === id && known.term === term;
    const lease: Lease = isKnown ? known : { id, term, until: Number.NEGATIVE_INFINITY, isValid };
    // The member may have read the clock of an earlier process, or this one may have slept since.
    const latest = this.#clock.now() + this.#leaseMsOf(node);
    lease.until = Math.max(lease.until, Math.min(Number(until), latest));
    this.#byMember.set(node, lease);
    if (lane === 'forward') this.#byConnection.set(rpc, lease);
  }

  #leaseMsOf(node: number = 0): number {
    const { stepTimeoutMs, electionTimeoutMs: own } = this.#settings;
    const electionTimeoutMs = this.#consensus()?.transport.peer(node)?.report?.electionTimeoutMs;
    return waitsOf({ stepTimeoutMs, electionTimeoutMs: electionTimeoutMs ?? own }).leaseMs;
  }
}
