import { type Clock, DleError } from '@dle/common';
import type { Answer, Control } from '@dle/net';
import type { Member } from '../../base/shared/member.js';
import {
  IDENTIFY_TIMEOUT_MS,
  type IdentifyComponents,
  identifyingClient,
} from '../peers/identify.js';
import type { Consensus } from '../raft/raft-runner.js';

/** Request of a damaged member for the permit to reset its store. */
export const REPAIR_PERMIT = 'spare';

/** How long a permit is valid after the request was sent, in milliseconds. */
const VALID_MS = 2_000;
/**
 * Shortest time between two permits for different members, and between an election and the first
 * permit, in milliseconds. In this time the last permit expires, and the leader learns whether it
 * was used.
 */
const MIN_PERMIT_INTERVAL_MS = 2 * VALID_MS;

/**
 * Shortest and longest backoff between two requests for a permit, in milliseconds. It doubles each
 * time. The first delays are short because leaders may change often, and a new leader refuses all
 * requests for some seconds.
 */
export const PERMIT_RETRY_MS: readonly [number, number] = [500, 5_000];

export interface RepairPermitsComponents {
  readonly clock: Clock;
  /** Undefined while Raft does not run on this node. */
  readonly consensus: () => Consensus | undefined;
  /** Finds a member by id. */
  readonly member: (id: number) => Member | undefined;
  /** Whether this node cannot read some of its own data. */
  readonly isDamaged: () => boolean;
}

/**
 * Decides on the leader which damaged member may reset its store. Until such a member has caught
 * up, it does not know which entries are committed. If too many members reset their stores at once,
 * committed entries could be lost.
 */
export class RepairPermits {
  readonly #components: RepairPermitsComponents;
  readonly #cluster: string;
  readonly #intervalMs: number;
  /** Until this time, only the member with the last permit can get one. */
  #freeAt = Number.POSITIVE_INFINITY;
  #wasLeading = false;
  /** Id of the member with the last permit. */
  #holder = 0;

  constructor(
    components: RepairPermitsComponents,
    options: { readonly cluster: string; readonly electionTimeoutMs: number },
  ) {
    this.#components = components;
    this.#cluster = options.cluster;
    // Raft counts a silent member as up for one election timeout.
    this.#intervalMs = Math.max(MIN_PERMIT_INTERVAL_MS, 2 * options.electionTimeoutMs);
  }

  /** Called when the role of this node may have changed. */
  updateRole(): void {
    const isLeading = this.#components.consensus()?.raft.isLeader === true;
    if (isLeading && !this.#wasLeading) this.#reserve(0);
    this.#wasLeading = isLeading;
  }

  /** Answers a request for a permit. */
  answer({ node, instance, cluster }: Control): Answer {
    const id = Number(node);
    if (cluster !== this.#cluster || this.#components.member(id)?.instance !== instance) {
      return refusal('this cluster has no such member');
    }
    const raft = this.#components.consensus()?.raft;
    if (raft?.isLeader !== true) {
      const leader = this.#components.member(raft?.core.leader ?? 0)?.address;
      return refusal(
        raft?.core.leader ? 'this node is not the leader' : 'it knows no leader',
        leader,
      );
    }
    const isFree = this.#components.clock.now() >= this.#freeAt || this.#holder === id;
    if (!isFree) return refusal('another member may be repairing its data');
    // The asking member may have the only intact copy of the data that is damaged on the leader.
    if (this.#components.isDamaged()) return refusal('the data of the leader is damaged as well');
    if (!raft.core.canRebuild(id)) {
      return refusal('too few other members are up, caught up and undamaged');
    }
    this.#reserve(id);
    return { control: { spared: true } };
  }

  #reserve(holder: number): void {
    this.#holder = holder;
    this.#freeAt = this.#components.clock.now() + this.#intervalMs;
  }
}

/** The leader permits this node to reset its store. */
export interface RepairPermit {
  /** When the permit expires, by the clock of this node. */
  readonly until: number;
}

/**
 * Requests a permit from the nodes at `addresses` once. Returns the permit, or the reason why there
 * is none.
 *
 * @throws DleError `DLE_MEMBER_REMOVED`
 */
export async function requestRepairPermit(
  components: IdentifyComponents,
  self: Member,
  { cluster, addresses }: { readonly cluster: string; readonly addresses: readonly string[] },
): Promise<RepairPermit | string> {
  const until = components.clock.now() + VALID_MS;
  const known = new Set(addresses);
  const ask = async (address: string): Promise<RepairPermit | string> => {
    const client = identifyingClient(components, self, address);
    try {
      const rpc = await client.connect({ timeoutMs: IDENTIFY_TIMEOUT_MS });
      const { id: node, instance } = self;
      const request = { op: REPAIR_PERMIT, cluster, node, instance };
      const options = { timeoutMs: IDENTIFY_TIMEOUT_MS };
      const { control } = await rpc.request(request, undefined, options);
      if (control.spared === true) return { until };
      const { reason, leader } = control;
      // The leader may have joined while this node was down, so its address may be unknown here.
      const isNew = typeof leader === 'string' && leader !== self.address && !known.has(leader);
      if (!isNew) return `${address}: ${String(reason)}`;
      known.add(leader);
      return await ask(leader);
    } catch (thrown) {
      const { code, message, cause } = DleError.from(thrown);
      if (code === 'DLE_MEMBER_REMOVED') throw thrown;
      // A connection error has a cause that names the address.
      return cause instanceof DleError ? cause.message : `${address}: ${message}`;
    } finally {
      await client.close();
    }
  };
  const asked = addresses.filter((one) => one !== self.address).map(ask);
  return new Promise((resolve, reject) => {
    // Returns at the first permit, because a permit would expire while this waits for silent nodes.
    for (const answer of asked) {
      answer.then((one) => typeof one === 'string' || resolve(one), reject);
    }
    const none = 'no other member is known';
    Promise.all(asked).then((all) => resolve(all.join('; ') || none), reject);
  });
}

/** `leader` is the address at which to ask instead. */
function refusal(reason: string, leader?: string): Answer {
  return { control: { spared: false, reason, ...(leader !== undefined && { leader }) } };
}
