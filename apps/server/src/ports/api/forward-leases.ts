import type { Clock, Random } from '@dle/common';
import type { Control, Rpc } from '@dle/net';
import { type WaitSettings, waitsOf } from '../../base/shared/waits.js';
import type { Peer } from '../../cluster/peers/peer.js';
import type { Consensus } from '../../cluster/raft/raft-runner.js';

/*
 * The network can deliver a forwarded write long after the follower has told its client that the
 * write failed. So the leader begins a forwarded write only under a lease, which the follower
 * renews while it waits for the answer. A lease ends at a time on the `LeaseClock` of the
 * leader, which the follower knows from its probes.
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
  /** The lowest possible speed of the leader's clock, relative to the clock of this node. */
  readonly #slowest: number;
  #renewedAt = Number.NEGATIVE_INFINITY;
  /** The latest time at which the lease can end, on the clock of this node. */
  #endsAt = Number.NEGATIVE_INFINITY;

  /** The last probe of `leader` must have reached the same process that `rpc` is connected to. */
  constructor(components: LeaseComponents, { raft, drift }: Consensus, leader: Peer, rpc: Rpc) {
    this.rpc = rpc;
    this.term = raft.core.term;
    this.#components = components;
    this.#raft = raft;
    this.#leader = leader;
    this.#slowest = 1 - drift / 100;
    this.#id = components.random.nextUint32();
  }

  /**
   * Whether the lease has ended for certain. A write under it can then no longer be ordered after a
   * write that begins now.
   */
  get isOver(): boolean {
    const { term, leader } = this.#raft.core;
    return this.#components.clock.now() > this.#endsAt || (term > this.term && leader !== 0);
  }

  /**
   * Call this before each write. It sends the lease on the connection of the writes from time to
   * time, which also tells the leader which lease covers the requests that follow.
   */
  begin(): void {
    const { clock, leaseMs } = this.#components;
    if (clock.now() - this.#renewedAt > leaseMs / 4) this.#send(this.rpc);
  }

  /** Renews the lease on the control lane, because large writes may congest the forward lane. */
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
  readonly #settings: WaitSettings;
  readonly #consensus: () => Consensus | undefined;
  readonly #byConnection = new WeakMap<Rpc, Lease>();
  /** The newest lease of each member. */
  readonly #byMember = new Map<number | undefined, Lease>();

  constructor(settings: WaitSettings, consensus: () => Consensus | undefined) {
    this.#settings = settings;
    this.#consensus = consensus;
  }

  /**
   * Returns a function that tells whether the lease of the request that has just arrived on `rpc`
   * is valid. A write without a lease is refused, and its node retries it.
   */
  of(rpc: Rpc): () => boolean {
    return this.#byConnection.get(rpc)?.isValid ?? isNever;
  }

  hear({ id, term, until }: Control, rpc: Rpc): void {
    const { node, lane } = rpc.hello;
    const clock = this.#consensus()?.transport.leaseClock;
    if (clock === undefined) {
      // The requests that follow must not count as those of an earlier lease.
      this.#byConnection.delete(rpc);
      return;
    }
    const known = this.#byMember.get(node);
    const isValid = (): boolean =>
      clock.now() <= lease.until && this.#consensus()?.raft.core.term === term;
    const isKnown = known !== undefined && known.id === id && known.term === term;
    const lease: Lease = isKnown ? known : { id, term, until: Number.NEGATIVE_INFINITY, isValid };
    // The end of the lease is capped, because the member may have read the clock of an earlier
    // process of this node, or this process may have been suspended since.
    const latest = clock.now() + this.#leaseMsOf(node);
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
