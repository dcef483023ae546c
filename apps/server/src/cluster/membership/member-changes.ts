import { DleError, type DleErrorCode } from '@dle/common';
import { sleep } from '@dle/common/internal';
import { parseAddress } from '@dle/net';
import type { AddMemberRequest, MembershipRequest } from '@dle/protocol';
import { LEADER_HINT, NEWEST_CLUSTER_VERSION } from '@dle/protocol/internal';
import type { Configuration, LogProposal, MembershipChange, RaftNode } from '@dle/raft';
import { OLDEST_SERVED, outdated } from '../../base/shared/cluster-version.js';
import { unavailable } from '../../base/shared/errors.js';
import type { Member } from '../../base/shared/member.js';
import {
  type Membership,
  membershipOf,
  withMember,
  withMoved,
  withRetired,
} from '../../state/records/membership.js';
import type { IdentifyComponents } from '../peers/identify.js';
import type { PeerTransport } from '../peers/peer-transport.js';
import { checkNewMember, type NewMember, refusedChange, refuseRunningCopy } from './node-checks.js';

/**
 * The reasons for a refused change that are retried, because they often end within moments, such as
 * when a node is starting or the leader is new.
 */
const TEMPORARY: ReadonlySet<unknown> = new Set(['wouldLoseQuorum', 'unreachable']);

/** Delay between two attempts to start a change, in milliseconds. */
const RETRY_DELAY_MS = 50;

export interface MemberChangesComponents extends IdentifyComponents {
  readonly raft: RaftNode<LogProposal>;
  readonly transport: PeerTransport;
}

export interface MemberChangesOptions {
  readonly self: Member;
  /**
   * How long a change or a transfer is retried before it is refused, in milliseconds. A new leader
   * has not heard from all members yet and may think that they are down.
   */
  readonly retryMs: number;
  /**
   * A member that has been silent for longer may be down, in milliseconds. At least two heartbeats.
   */
  readonly silentMs: number;
  /**
   * A transfer is refused if a write waits longer for its commit, in milliseconds. The old leader
   * forwards the writes of its clients afterwards, so this must be below `Waits.forwardMs`.
   */
  readonly maxBacklogMs: number;
}

/** The configuration and membership at one moment. */
interface Present {
  readonly configuration: Configuration;
  readonly membership: Membership;
  /** Log index of the configuration. */
  readonly index: number;
}

/** The change to make, or `done` if the cluster is already as requested. */
type Plan = MembershipChange | 'done';

/**
 * Makes membership changes on the leader. A change that has already been made succeeds again,
 * so an operator can repeat a request whose outcome is unknown.
 */
export class MemberChanges {
  readonly #components: MemberChangesComponents;
  readonly #options: MemberChangesOptions;

  constructor(components: MemberChangesComponents, options: MemberChangesOptions) {
    this.#components = components;
    this.#options = options;
  }

  /**
   * Resolves to the index of the committed configuration that completes the change.
   *
   * @throws DleError `DLE_CHANGE_REFUSED` (retryable if waiting helps), `DLE_NOT_LEADER`,
   *   `DLE_UNAVAILABLE`, `DLE_OUTCOME_UNKNOWN`
   */
  async run(request: MembershipRequest): Promise<number> {
    switch (request.op) {
      case 'addMember': {
        const newMember = await this.#newMember(request);
        if (newMember === undefined) return this.#change(() => 'done');
        await this.#change((present) => ownMove(present, this.#options.self));
        return this.#change((present) => addition(present, newMember));
      }
      case 'promoteMember':
        return this.#change((present) => promotion(present, request.id));
      case 'removeMember':
        await this.#transferFrom(request.id);
        return this.#change((present) => removal(present, request.id));
      case 'replaceMember':
        await this.#transferFrom(request.id);
        return this.#change((present) => replacement(present, request.id, request.by));
    }
  }

  /**
   * Raises the cluster version to the newest one. All members must be reachable and support
   * it. Resolves as `run` does.
   *
   * @throws DleError as `run` does
   */
  finishUpgrade(): Promise<number> {
    return this.#change(({ membership }) => {
      if (membership.level >= NEWEST_CLUSTER_VERSION) return 'done';
      this.refuseOutdated();
      return { members: { ...membership, level: NEWEST_CLUSTER_VERSION } };
    });
  }

  /**
   * Raises the cluster version to the oldest one that is served, if this node still leads in
   * `term`. Members may be down, because those of older releases are refused anyway. Resolves as
   * `run` does.
   */
  raiseOldVersion(term: number): Promise<number> {
    return this.#change(({ membership }) => {
      if (membership.level >= OLDEST_SERVED.version) return 'done';
      if (this.#components.raft.core.term !== term) throw unavailable('the leader has changed');
      return { members: { ...membership, level: OLDEST_SERVED.version } };
    });
  }

  /** Sets whether clients need a token. Resolves as `run` does. */
  wantTokens(wantsTokens: boolean): Promise<number> {
    return this.#change(({ membership }) => {
      if ((membership.wantsTokens ?? false) === wantsTokens) return 'done';
      const { adminHashes: _, ...others } = membership;
      return { members: { ...others, wantsTokens } };
    });
  }

  /** Sets `Membership.adminHashes`, and that clients need a token. Resolves as `run` does. */
  shareAdminHashes(adminHashes: readonly string[]): Promise<number> {
    return this.#change(({ membership }) => {
      if (`${membership.adminHashes ?? []}` === `${adminHashes}`) return 'done';
      return { members: { ...membership, wantsTokens: true, adminHashes } };
    });
  }

  /**
   * @throws DleError `DLE_CHANGE_REFUSED` if a member does not support the newest cluster version
   *   or is unreachable
   */
  refuseOutdated(): void {
    const { transport } = this.#components;
    const { members } = this.#present().membership;
    const others = members.filter(({ id }) => id !== this.#options.self.id);
    const newestOf = ({ id }: Member): number | undefined => transport.peer(id)?.newestVersion;
    const away = others.filter((member) => newestOf(member) === undefined);
    const old = others.filter(
      (member) => (newestOf(member) ?? NEWEST_CLUSTER_VERSION) < NEWEST_CLUSTER_VERSION,
    );
    if (away.length + old.length === 0) return;
    const obstacles = [
      ...old.map(({ id, address }) => `node ${id} at ${address} runs an old release`),
      ...away.map(({ id, address }) => `node ${id} at ${address} cannot be reached`),
    ];
    const message =
      `the upgrade cannot be finished yet: ${obstacles.join('; ')}. Start each member with the new ` +
      "release, and remove members that are permanently lost with 'dle member remove'";
    throw refusedChange(old.length > 0 ? 'outdated' : 'unreachable', message);
  }

  /**
   * Transfers leadership to `target`, or to the best of the other voters. Resolves to
   * the new leader.
   *
   * @throws DleError `DLE_TRANSFER_FAILED`, `DLE_NOT_LEADER`, `DLE_UNAVAILABLE`
   */
  transfer(target: number | undefined): Promise<Member> {
    const { raft, clock } = this.#components;
    const { self, retryMs, maxBacklogMs } = this.#options;
    if (target === self.id) return Promise.resolve(self);
    const deadline = clock.now() + retryMs;
    return new Promise((resolve, reject) => {
      const settle = (error: DleError | undefined, leader: number): void => {
        if (error === undefined) {
          resolve(this.#present().membership.members.find(({ id }) => id === leader)!);
        } else if (error.details?.reason === 'notCaughtUp' && clock.now() < deadline) {
          clock.setTimer(attempt, RETRY_DELAY_MS);
        } else reject(withoutRetry(error, 'DLE_TRANSFER_FAILED'));
      };
      const attempt = (): void => raft.transfer(target, settle, { drains: true, maxBacklogMs });
      attempt();
    });
  }

  /** Returns the node to add or to move. Undefined if it is already a member at this address. */
  async #newMember({ id, address }: AddMemberRequest): Promise<NewMember | undefined> {
    parseAddress(address);
    const { membership } = this.#present();
    if (membership.retired.includes(id)) throw retired(id);
    const known = membership.members.find((member) => member.id === id);
    // The node may be down, but the request has nothing left to change.
    if (known?.address === address) return undefined;
    const { self } = this.#options;
    const { cluster } = membership;
    const newMember = await checkNewMember(this.#components, self, { id, address }, cluster).catch(
      (error: unknown) => {
        throw known === undefined ? error : isMember(known);
      },
    );
    const { member } = newMember;
    if (known?.instance === member.instance) {
      await refuseRunningCopy(this.#components, self, known, member.address);
    }
    return newMember;
  }

  /** A leader that is being removed transfers leadership first. The new leader then removes it. */
  async #transferFrom(id: number): Promise<void> {
    const { configuration } = this.#present();
    const { voters } = configuration;
    if (id !== this.#options.self.id || voters.every((voter) => voter === id)) return;
    const leader = await this.transfer(undefined);
    throw new DleError('DLE_NOT_LEADER', `node ${leader.id} is the new leader`, {
      retryable: true,
      details: { [LEADER_HINT]: leader.address },
    });
  }

  async #change(planOf: (present: Present) => Plan): Promise<number> {
    const { clock } = this.#components;
    const deadline = clock.now() + this.#options.retryMs;
    for (;;) {
      try {
        return await this.#try(planOf);
      } catch (thrown) {
        const error = DleError.from(thrown);
        if (!TEMPORARY.has(error.details?.reason)) throw error;
        if (clock.now() >= deadline) throw withoutRetry(error, 'DLE_CHANGE_REFUSED');
        await sleep(clock, RETRY_DELAY_MS);
      }
    }
  }

  /**
   * Runs synchronously from reading the configuration to changing it, so no other change can come
   * between.
   */
  #try(planOf: (present: Present) => Plan): Promise<number> {
    const present = this.#present();
    const plan = planOf(present);
    if (plan === 'done') {
      if (this.#isSettled(present)) return Promise.resolve(present.index);
      throw changeUnderWay();
    }
    this.#refuseLostQuorum(present.configuration, plan);
    return new Promise((resolve, reject) => {
      this.#components.raft.changeMembers(plan, (error, index) => {
        if (error === undefined) resolve(index);
        else reject(error.code === 'DLE_OUTCOME_UNKNOWN' ? unknownOutcome(error) : error);
      });
    });
  }

  /**
   * Refuses a change that needs voters which have just gone down. Raft counts a voter as up for an
   * election timeout after its last answer. Without these voters nothing could be committed, not
   * even the end of the change.
   */
  #refuseLostQuorum(
    { voters, learners = [] }: Configuration,
    { promote = [], remove = [] }: MembershipChange,
  ): void {
    const { raft, transport } = this.#components;
    const { self, silentMs } = this.#options;
    const target = [...voters.filter((id) => !remove.includes(id)), ...promote];
    const answering = new Set(
      raft.core.status().peers.flatMap((peer) => (peer.silentMs <= silentMs ? [peer.id] : [])),
    );
    const isUp = (id: number): boolean =>
      id === self.id || (answering.has(id) && transport.peer(id)?.reachable === true);
    const up = target.filter(isUp);
    if (target.length === 0 || up.length > target.length / 2) return;
    // A node that was just added can need a while for its first answer.
    const late = promote.find((id) => !isUp(id));
    if (late !== undefined && learners.includes(late)) throw notCaughtUp(late);
    const down = target.filter((id) => !isUp(id)).map((id) => `node ${id}`);
    throw refusedChange(
      'wouldLoseQuorum',
      `the change would lose the quorum: of the new voters ${target.join(', ')}, too few are up. ` +
        `Start ${down.join(' and ')} first`,
    );
  }

  #isSettled({ configuration, index }: Present): boolean {
    return configuration.outgoing === undefined && index <= this.#components.raft.core.commit;
  }

  #present(): Present {
    const { configuration } = this.#components.raft.core;
    const membership = membershipOf(configuration?.configuration);
    if (configuration === undefined || membership === undefined) {
      throw unavailable('this node does not know the members yet; try again');
    }
    return { ...configuration, membership };
  }
}

/** The only member may have started at another address, which its first companion must know. */
function ownMove({ membership }: Present, self: Member): Plan {
  const [first, second] = membership.members;
  if (second !== undefined || first?.address === self.address) return 'done';
  return { members: withMoved(membership, self) };
}

function addition({ membership }: Present, { member, level }: NewMember): Plan {
  const { id, instance, address } = member;
  if (membership.retired.includes(id)) throw retired(id);
  const refusal = outdated(id, level, membership.level);
  if (refusal !== undefined) throw refusedChange('outdated', refusal.message);
  const clash = membership.members.find((member) => member.id === id);
  if (clash?.instance === instance) {
    return clash.address === address ? 'done' : { members: withMoved(membership, member) };
  }
  if (clash !== undefined) throw isMember(clash);
  // The same data directory may already belong to a member under another id.
  const double = membership.members.find((member) => member.instance === instance);
  if (double !== undefined) {
    const message = `the node at ${address} has a copy of the data directory of node ${double.id}: start it with an empty one`;
    throw refusedChange('invalid', message);
  }
  return { add: [id], members: withMember(membership, member) };
}

function promotion({ configuration, membership }: Present, id: number): Plan {
  if (configuration.voters.includes(id)) return 'done';
  if (membership.retired.includes(id)) throw retired(id);
  if (configuration.learners?.includes(id) !== true) {
    const message = `node ${id} is not a learner: add it first, with 'dle member add ${id} HOST:PORT'`;
    throw refusedChange('invalid', message);
  }
  return { promote: [id] };
}

function removal({ configuration, membership }: Present, id: number): Plan {
  if (isGone({ configuration, membership }, id)) return 'done';
  return { remove: [id], members: withRetired(membership, id) };
}

function replacement({ configuration, membership }: Present, id: number, by: number): Plan {
  const { voters, learners = [] } = configuration;
  if (by === id) throw refusedChange('invalid', `node ${id} cannot replace itself`);
  if (isGone({ configuration, membership }, id)) {
    if (voters.includes(by) || learners.includes(by)) return 'done';
    throw refusedChange('invalid', `node ${id} is already removed, and node ${by} is not a member`);
  }
  if (voters.includes(by)) {
    throw refusedChange('invalid', `node ${by} is already a voter: just remove node ${id}`);
  }
  const remove = { remove: [id], members: withRetired(membership, id) };
  // The new node is promoted only if the node that it replaces is a voter.
  return voters.includes(id) ? { ...remove, promote: [by] } : remove;
}

function isGone(
  { configuration, membership }: Pick<Present, 'configuration' | 'membership'>,
  id: number,
): boolean {
  const { voters, learners = [] } = configuration;
  return membership.retired.includes(id) && !voters.includes(id) && !learners.includes(id);
}

function isMember({ id, address }: Member): DleError {
  const message =
    `node ${id} is already a member, at ${address} with another data directory: start the new node ` +
    `with its own id, and use 'dle member replace' if it replaces node ${id}`;
  return refusedChange('invalid', message);
}

function retired(id: number): DleError {
  const message = `node ${id} has been removed, and ids are never reused: use another id`;
  return refusedChange('retired', message);
}

function notCaughtUp(id: number): DleError {
  const message = `node ${id} does not answer the leader yet; check that it runs, and try again`;
  const details = { reason: 'notCaughtUp' };
  return new DleError('DLE_CHANGE_REFUSED', message, { retryable: true, details });
}

function changeUnderWay(): DleError {
  const message = 'another membership change is in progress; try again when it is done';
  const details = { reason: 'changeUnderWay' };
  return new DleError('DLE_CHANGE_REFUSED', message, { retryable: true, details });
}

/**
 * Removes the mark `retryable` from an error with this code. The client then reports it at once
 * instead of retrying.
 */
function withoutRetry(error: DleError, code: DleErrorCode): DleError {
  if (error.code !== code) return error;
  const { message, details, cause } = error;
  return new DleError(code, message, { cause, details });
}

function unknownOutcome(cause: DleError): DleError {
  const message =
    `the membership change may or may not have been made (${cause.message}): check with ` +
    "'dle member list', or retry the command, which is idempotent";
  return new DleError('DLE_OUTCOME_UNKNOWN', message, { effect: 'unknown', cause });
}
