import type { Member, PeerHint } from '../../base/shared/member.js';
import type { NodeInfo } from '../peers/identify.js';
import { type Answer, metOf } from './decide.js';

/**
 * How many nodes form a cluster if `peers` has a name that several nodes share. The name does not
 * say how many there are. Three is the smallest cluster that survives the loss of a node.
 */
const DEFAULT_NODES = 3;

/** The nodes that answered at an address in the option `peers`. */
export interface HintAnswer {
  readonly peer: PeerHint;
  readonly infos: readonly NodeInfo[];
  /** Why a node refused the connection or was silent, if waiting may not help. */
  readonly refusal?: string | undefined;
}

/** What was found at the address that a node advertises. */
export interface DirectAnswer {
  readonly member: Member;
  /** Empty if no node or another one answered there. */
  readonly infos: readonly NodeInfo[];
}

/**
 * What a node without data has learned about the other nodes while it looks for its cluster.
 *
 * Most often, each address in `peers` leads to one node, and all of them form the cluster. But
 * several nodes can share a name: behind a load balancer, or as a service of Docker Swarm or
 * Kubernetes. An answer then says nothing about the nodes that did not answer. So the nodes tell
 * each other which nodes they have met, ask each of these at the address that it advertises, and
 * wait until they know enough nodes.
 */
export class Acquaintances {
  readonly #self: Member;
  readonly #hints: readonly PeerHint[];
  readonly #nodes: number | undefined;
  /**
   * For each address in `peers`, the nodes that were found there, by the id of their data
   * directory.
   */
  readonly #foundAt: ReadonlyMap<string, Map<string, Member>>;
  /** The addresses in `peers` that lead to several nodes. */
  readonly #shared = new Set<string>();
  /** The nodes without data that have sent this node a request. */
  readonly #callers = new Map<string, NodeInfo>();
  /** The other nodes that answered in the last round. */
  #running: ReadonlyMap<string, NodeInfo> = new Map();
  #toAsk: readonly Member[] = [];
  #unreachable: readonly Member[] = [];
  /** Whether every address in `peers` has led back to this node in the last round. */
  #isLedBack = false;
  #met: readonly string[];
  #maxAnnounced = 0;

  /** `nodes` is the option of this name. */
  constructor(self: Member, hints: readonly PeerHint[], nodes: number | undefined) {
    this.#self = self;
    this.#hints = hints;
    this.#nodes = nodes;
    this.#met = metOf(self);
    this.#foundAt = new Map(hints.map(({ address }) => [address, new Map<string, Member>()]));
  }

  /** The nodes to ask in the next round at the addresses that they advertise. */
  get toAsk(): readonly Member[] {
    return this.#toAsk;
  }

  /** Nodes that did not answer at the addresses that they advertise. */
  get unreachable(): readonly Member[] {
    return this.#unreachable;
  }

  /** Whether the address that this node advertises leads to other nodes as well. */
  get isAddressShared(): boolean {
    return this.#shared.has(this.#self.address);
  }

  /** The fields of this node's `NodeInfo` that list the nodes that it knows. */
  get known(): Required<Pick<NodeInfo, 'met' | 'nodes'>> {
    const others = [...this.#running.values()].filter(
      ({ cluster, joins }) => cluster === undefined && joins !== true,
    );
    return { met: this.#met, nodes: [this.#self, ...others].map(memberIn) };
  }

  /** Whether every address in `peers` has led back to this node, and it has met no other one. */
  get isAlone(): boolean {
    return this.#isLedBack && this.#running.size === 0 && this.#callers.size === 0;
  }

  /**
   * How many nodes the cluster needs to form. Undefined if `peers` names each of them.
   *
   * A node never returns to fewer nodes than it has announced, because the others may have formed
   * the cluster already.
   */
  get expected(): number | undefined {
    if (this.#nodes !== undefined) return this.#nodes;
    if (this.#shared.size === 0 && !this.#isLedBack) return undefined;
    return Math.max(DEFAULT_NODES, this.#hints.length, this.#maxAnnounced);
  }

  /** Sets the nodes that this one announces as the members of the new cluster. See `metOf`. */
  announce(met: readonly string[]): void {
    this.#met = met;
    this.#maxAnnounced = Math.max(this.#maxAnnounced, met.length);
  }

  /**
   * Records that a node without data has reached this one at `address`. Returns whether this node
   * has learned something new.
   */
  noteCaller(caller: NodeInfo, address: string): boolean {
    const before = this.#shared.size;
    this.#noteFound(address, [this.#self]);
    const { instance, met } = caller;
    const isOther = instance !== this.#self.instance;
    const isNews = isOther && this.#callers.get(instance)?.met.join() !== met.join();
    if (isOther) this.#callers.set(instance, caller);
    // If the address has turned out to lead to more nodes than were announced, withdraw the
    // announcement.
    if (this.#met.length < (this.expected ?? 0)) this.#met = metOf(this.#self);
    return isNews || this.#shared.size > before;
  }

  /** Records the answers of one round, and returns those that `decide` should consider. */
  update(hinted: readonly HintAnswer[], direct: readonly DirectAnswer[]): readonly Answer[] {
    const infos = [...hinted, ...direct].flatMap((one) => one.infos);
    this.#running = new Map(
      infos
        .filter(({ instance }) => instance !== this.#self.instance)
        .map((info) => [info.instance, info]),
    );
    this.#unreachable = direct.flatMap((one) => (one.infos.length === 0 ? one.member : []));
    for (const { instance } of this.#unreachable) {
      this.#callers.delete(instance);
      for (const found of this.#foundAt.values()) found.delete(instance);
    }
    for (const one of hinted) this.#noteFound(one.peer.address, one.infos);
    const isSelf = ({ instance }: Member): boolean => instance === this.#self.instance;
    this.#isLedBack =
      hinted.length > 0 && hinted.every((one) => one.infos.length > 0 && one.infos.every(isSelf));
    this.#toAsk = this.#unplaced(hinted);
    return [
      ...this.#twins(),
      ...hinted.flatMap((one) => this.#answersOf(one)),
      ...direct.flatMap(({ member: { address }, infos: [info] }) =>
        info === undefined || info.joins === true ? [] : { peer: { address }, info },
      ),
    ];
  }

  /**
   * Returns an answer for each node in `peers` that has called with the same id as this one. It may
   * have stopped when it noticed the conflict, so this node must not wait for it.
   */
  #twins(): readonly Answer[] {
    if (this.expected !== undefined) return [];
    return [...this.#callers.values()]
      .filter(({ id, address }) => id === this.#self.id && this.#foundAt.has(address))
      .map((info) => ({ peer: { address: info.address }, info }));
  }

  /**
   * Records the nodes that answered at an address. The address counts as shared if two running
   * nodes were found there.
   */
  #noteFound(address: string, nodes: readonly Member[]): void {
    const found = this.#foundAt.get(address);
    if (found === undefined) return;
    for (const node of nodes) found.set(node.instance, memberIn(node));
    const isRunning = (instance: string): boolean =>
      instance === this.#self.instance || this.#running.has(instance);
    if ([...found.keys()].filter(isRunning).length > 1) this.#shared.add(address);
  }

  /** Returns all known nodes that no address in `peers` reliably leads to. */
  #unplaced(hinted: readonly HintAnswer[]): readonly Member[] {
    const known = new Map<string, Member>();
    for (const info of this.#running.values()) {
      if (info.cluster !== undefined) continue;
      for (const node of [info, ...(info.nodes ?? [])]) known.set(node.instance, memberIn(node));
    }
    // Includes nodes that were at an address before another one. They may still run.
    for (const found of this.#foundAt.values()) {
      for (const node of found.values()) known.set(node.instance, node);
    }
    if (this.expected !== undefined) {
      for (const caller of this.#callers.values()) known.set(caller.instance, memberIn(caller));
    }
    known.delete(this.#self.instance);
    for (const { peer, infos } of hinted) {
      if (this.#shared.has(peer.address)) continue;
      for (const { instance } of infos) known.delete(instance);
    }
    return [...known.values()];
  }

  /**
   * Converts what was found at an address in `peers`. Behind a shared name, only members of a
   * cluster count. Nodes without data must answer at their own addresses.
   */
  #answersOf({ peer, infos, refusal }: HintAnswer): readonly Answer[] {
    if (this.#shared.has(peer.address)) {
      return infos.filter(({ cluster }) => cluster !== undefined).map((info) => ({ peer, info }));
    }
    return infos.length === 0 ? [{ peer, refusal }] : infos.map((info) => ({ peer, info }));
  }
}

function memberIn({ id, instance, address }: Member): Member {
  return { id, instance, address };
}
