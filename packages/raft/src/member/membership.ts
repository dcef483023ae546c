import { lookup } from 'node:dns/promises';
import type { DleError } from '@dle/common';
import { type MemberTransport, parseAddress } from '@dle/net';
import { membersOf } from '../core/configuration.js';
import { majority } from '../core/quorum.js';
import type { Configuration, MembershipChange } from '../core/types.js';
import { changeRefused } from '../driver/errors.js';
import type { RaftNode } from '../driver/raft-node.js';
import { settled } from '../driver/waiting-calls.js';
import type { LogProposal } from '../log/log-proposal.js';
import type { Runtime } from './options.js';

/** A node and its address. While a wiped member catches up, two nodes have the same address. */
export interface Seat {
  readonly node: number;
  readonly address: string;
}

export interface MemberInfo {
  readonly address: string;
  /** False until a new or wiped member has caught up, and its promotion is committed. */
  readonly isVoter: boolean;
  /** Whether this member has a connection to it, and the leader does not find it silent. */
  readonly isReachable: boolean;
  /** Whether it is reachable, and the leader confirms that its log keeps up. */
  readonly isCaughtUp: boolean;
}

/** The leader's view of the nodes. */
export interface Health {
  /** The index of the leader's latest configuration. */
  readonly configurationIndex: number;
  readonly silent: readonly number[];
  readonly caughtUp: readonly number[];
}

/** How long the leader keeps connecting to an address after it was last asked to add it. */
const INVITATION_MS = 10_000;
const IDENTIFY_MS = 2_000;
const LOOKUP_MS = 500;

/** Maps addresses to nodes. On the leader, it also adds, promotes, replaces and removes members. */
export class Membership {
  readonly #runtime: Runtime;
  readonly #raft: RaftNode<LogProposal>;
  readonly #transport: MemberTransport;
  readonly #self: Seat & { readonly cluster: string };
  /** The addresses that are about to be added, each with the end of its invitation. */
  readonly #invited = new Map<string, number>();
  /** The address by which the node at an address calls itself. It is undefined while it is asked. */
  readonly #names = new Map<string, { readonly node: number; name?: string }>();

  constructor(
    runtime: Runtime,
    raft: RaftNode<LogProposal>,
    transport: MemberTransport,
    self: Seat & { readonly cluster: string },
  ) {
    this.#runtime = runtime;
    this.#raft = raft;
    this.#transport = transport;
    this.#self = self;
  }

  /** This node, and the members to which it has a connection. */
  get connected(): number[] {
    const seats = this.#seats().filter(({ node, address }) => this.#presentAt(address) === node);
    return seats.map(({ node }) => node);
  }

  /** The refusal of a member that has been recovered without this one. */
  get dismissal(): DleError | undefined {
    const refusals = this.#seats().map(({ address }) => this.#transport.refusalAt(address));
    return refusals.find((refusal) => refusal?.code === 'DLE_MEMBER_REMOVED');
  }

  /**
   * The addresses of the voters that have started empty, if the others are too few for an election.
   * A wiped member cannot tell, because it knows only the first configuration.
   */
  get lostQuorum(): string[] | undefined {
    const { leader, configuration } = this.#raft.core;
    if (leader !== 0 || this.addressOf(this.#self.node) === undefined) return undefined;
    const { voters, outgoing = voters } = configuration!.configuration;
    const wiped = this.#seats().filter(
      ({ node, address }) => (this.#presentAt(address) ?? node) !== node,
    );
    for (const set of [voters, outgoing]) {
      const lost = wiped.filter(({ node }) => set.includes(node));
      if (set.length - lost.length < majority(set.length)) return addressesOf(lost);
    }
    return undefined;
  }

  /** Only a leader knows this. */
  health(electionTimeoutMs: number): Health {
    const { id, peers, configurationIndex } = this.#raft.core.status();
    const { connected } = this;
    const silent = peers.filter(({ silentMs }) => silentMs >= electionTimeoutMs);
    const caughtUp = peers.filter((peer) => peer.isCaughtUp && connected.includes(peer.id));
    return {
      configurationIndex,
      silent: silent.map((peer) => peer.id),
      caughtUp: [id, ...caughtUp.map((peer) => peer.id)],
    };
  }

  members(health?: Health): MemberInfo[] {
    // Until the end of a joint phase is committed, the cluster still depends on its old voters.
    const committed = this.#committed();
    const voters = committed?.outgoing ?? committed?.voters ?? [];
    return addressesOf(this.#seats()).map((address) => {
      const nodes = this.#nodesAt(address);
      const present = this.#presentAt(address);
      const isReachable = present !== undefined && !health?.silent.includes(present);
      return {
        address,
        isVoter: [present ?? nodes[0]!, ...nodes].every((node) => voters.includes(node)),
        isReachable,
        isCaughtUp: isReachable && health?.caughtUp.includes(present) === true,
      };
    });
  }

  /** Each set of voters that an election may still need must keep its majority. */
  spareVoters(health: Health | undefined): number {
    const { index, configuration } = this.#raft.core.configuration!;
    if (health?.configurationIndex !== index) return 0;
    const able = this.connected.filter((node) => health.caughtUp.includes(node));
    const spares = [configuration, this.#committed() ?? configuration]
      .flatMap(({ voters, outgoing = voters }) => [voters, outgoing])
      .map((set) => set.filter((node) => able.includes(node)).length - majority(set.length));
    return Math.max(0, Math.min(...spares));
  }

  /** Undefined if the node is not a member. */
  addressOf(id: number): string | undefined {
    return this.#seats().find(({ node }) => node === id)?.address;
  }

  /** Connects to all members. A leader also starts the next change that is due. */
  review(): void {
    const now = this.#runtime.clock.now();
    for (const [address, end] of this.#invited) if (end < now) this.#invited.delete(address);
    const addresses = [...this.#seats().map(({ address }) => address), ...this.#invited.keys()];
    this.#transport.setPeers(addresses.filter((address) => address !== this.#self.address));
    for (const [address, { node }] of this.#names) {
      if (this.#presentAt(address) !== node) this.#names.delete(address);
    }
    if (!this.#raft.isLeader) return;
    for (const { address } of this.#seats()) {
      const change = this.#dueAt(address);
      // A change that fails is due again in the next review.
      if (change !== undefined) this.#change(address, change).catch(() => {});
    }
  }

  /** Adds the node at `address` as a learner, unless the address is that of a member. */
  async add(address: string): Promise<void> {
    await this.#confirm();
    if (this.#nodesAt(address).length > 0) return;
    this.#invited.set(address, this.#runtime.clock.now() + INVITATION_MS);
    const node = this.#presentAt(address);
    const isSelf = this.#transport.refusalAt(address)?.code === 'DLE_DUPLICATE_ID';
    const name = isSelf ? this.#self.address : node && this.#nameAt(address, node);
    if (name && name !== address) {
      this.#invited.delete(address);
      throw changeRefused({ reason: 'invalid', message: secondName(address, name) });
    }
    if (node === undefined || name === undefined) {
      const message = `no new member answers at ${address}: start it, with an empty directory`;
      throw changeRefused({ reason: 'notReady', message });
    }
    await this.#change(address, { add: [node], members: [...this.#seats(), { node, address }] });
  }

  async remove(address: string): Promise<void> {
    await this.#confirm();
    const remove = this.#nodesAt(address);
    if (remove.length > 0) return this.#change(address, { remove });
    const members = addressesOf(this.#seats());
    const [given, ...known] = await Promise.all(
      [address, ...members].map((one) => this.#resolve(one)),
    );
    const name = members.find((_, at) => known[at]!.some((one) => given!.includes(one)));
    if (name !== undefined)
      throw changeRefused({ reason: 'invalid', message: secondName(address, name) });
    const message = `nothing was removed: ${address} is none of the members ${members.join(', ')}`;
    this.#runtime.logger.warn({ address }, message);
  }

  /** Returns the numeric forms of an address. A member cannot be asked, because it may be down. */
  async #resolve(address: string): Promise<string[]> {
    const { clock, sockets } = this.#runtime;
    // The names of another network mean nothing to this machine.
    if (sockets !== undefined) return [];
    const { host, port } = parseAddress(address);
    return new Promise((resolve) => {
      const cancel = clock.setTimer(() => resolve([]), LOOKUP_MS);
      void lookup(host, { all: true })
        .catch(() => [])
        .then((found) => resolve(found.map((one) => `${one.address}:${port}`)))
        .finally(cancel);
    });
  }

  /** Rejects unless this node leads, and its configuration is committed. */
  async #confirm(): Promise<void> {
    await this.#raft.readAsync();
    const { configurationIndex, commit, outgoing } = this.#raft.core.status();
    if (configurationIndex <= commit && outgoing.length === 0) return;
    const message = 'another membership change is in progress; try again later';
    throw changeRefused({ reason: 'changeUnderWay', message });
  }

  /** Returns the next step that makes the node that answers at `address` its only voter. */
  #dueAt(address: string): MembershipChange | undefined {
    const node = this.#presentAt(address);
    if (node === undefined) return undefined;
    const { learners, peers } = this.#raft.core.status();
    const others = this.#nodesAt(address).filter((other) => other !== node);
    const gone = others.filter((other) => learners.includes(other));
    const known = this.addressOf(node);
    // One change does both, because an address without a node would no longer be a member.
    if (known === undefined) {
      if (this.#nameAt(address, node) !== address) return undefined;
      return { add: [node], remove: gone, members: [...this.#seats(), { node, address }] };
    }
    if (gone.length > 0) return { remove: gone };
    const isReady = learners.includes(node) && peers.find(({ id }) => id === node)?.isCaughtUp;
    return isReady && known === address ? { promote: [node], remove: others } : undefined;
  }

  async #change(address: string, change: MembershipChange): Promise<void> {
    await settled((settle) => this.#raft.changeMembers(change, settle));
    this.#runtime.logger.info({ address, ...change }, `the member at ${address} has changed`);
  }

  /** Returns the address by which `node` calls itself. The first call only asks for it. */
  #nameAt(address: string, node: number): string | undefined {
    const known = this.#names.get(address);
    if (known?.node === node) return known.name;
    this.#names.set(address, { node });
    this.#transport.request(node, { op: 'identify' }, undefined, { timeoutMs: IDENTIFY_MS }).then(
      ({ control }) => {
        const name = String(control.address);
        this.#names.set(address, { node, name });
        if (name !== address) this.#runtime.logger.warn({ address }, secondName(address, name));
      },
      () => this.#names.delete(address),
    );
    return undefined;
  }

  #presentAt(address: string): number | undefined {
    if (address === this.#self.address) return this.#self.node;
    const contact = this.#transport.contactAt(address);
    return contact?.cluster === this.#self.cluster ? contact.id : undefined;
  }

  #nodesAt(address: string): number[] {
    return this.#seats().flatMap((seat) => (seat.address === address ? seat.node : []));
  }

  #committed(): Configuration | undefined {
    const { core } = this.#raft;
    return core.baseAt(core.commit).configuration?.configuration;
  }

  #seats(): Seat[] {
    return seatsOf(this.#raft.core.configuration!.configuration);
  }
}

export function secondName(address: string, name: string): string {
  return `${address} calls itself ${name}: use one name`;
}

export function seatsOf(configuration: Configuration): Seat[] {
  const ids = membersOf(configuration);
  return (configuration.members as Seat[]).filter(({ node }) => ids.includes(node));
}

/** Returns each address once, in sorted order. */
export function addressesOf(seats: readonly Seat[]): string[] {
  return [...new Set(seats.map(({ address }) => address))].sort();
}
