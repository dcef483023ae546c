import { DleError } from '@dle/common';
import { doubledDelay, sleep } from '@dle/common/internal';
import type { Member, PeerHint } from '../../base/shared/member.js';
import type { ReplacedCluster } from '../../state/records/membership.js';
import { askNodes } from './ask-nodes.js';
import type { IdentifyComponents, NodeInfo } from './identify.js';
import type { Peer } from './peer.js';

/**
 * Delay before the first round of requests and the longest delay between two rounds, in
 * milliseconds. Members at their configured address usually connect before the first round.
 */
const ROUND_MS: readonly [number, number] = [200, 5_000];

export interface MemberFinderOptions {
  readonly self: Member;
  readonly hints: readonly PeerHint[];
  /** Returns all other members. */
  readonly peers: () => readonly Peer[];
  /** What this node says about itself. */
  readonly nodeInfo: () => NodeInfo;
  readonly replaced: () => readonly ReplacedCluster[];
  /** Called with the error if a node refuses this node, as after its removal. */
  readonly refused: (reason: DleError) => void;
}

/**
 * Finds members whose address has changed since the configuration was written. It asks the nodes at
 * the addresses in the option `peers` and in the configuration for their identity, but only while a
 * member is unreachable.
 *
 * If the cluster has replaced an older cluster, the finder also keeps asking at the addresses of
 * the older cluster. A node of the old cluster that has been started again then learns that it is
 * no longer wanted.
 */
export class MemberFinder {
  readonly #components: IdentifyComponents;
  readonly #options: MemberFinderOptions;
  readonly #closing = new AbortController();
  #searching: Promise<void> | undefined;

  constructor(components: IdentifyComponents, options: MemberFinderOptions) {
    this.#components = components;
    this.#options = options;
  }

  /** Starts to search, if no search is running, until all members are reachable. */
  search(): void {
    this.#searching ??= this.#search().finally(() => {
      this.#searching = undefined;
    });
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#searching;
  }

  async #search(): Promise<void> {
    const { signal } = this.#closing;
    for (let round = 0; ; round++) {
      await sleep(this.#components.clock, doubledDelay(...ROUND_MS, round), signal);
      const addresses = this.#addresses();
      if (signal.aborted || addresses.length === 0) return;
      await Promise.all(addresses.map((address) => this.#ask(address)));
    }
  }

  /**
   * Returns the addresses at which an unreachable member may be. Members can have exchanged their
   * addresses, so only the address of a member that has stayed there is left out. Adds those of
   * replaced clusters.
   */
  #addresses(): readonly string[] {
    const { self, hints, replaced } = this.#options;
    const peers = this.#options.peers();
    const all = new Set(replaced().flatMap(({ addresses }) => addresses));
    if (!peers.every(({ reachable }) => reachable)) {
      for (const { address } of hints) all.add(address);
      for (const { member } of peers) all.add(member.address);
    }
    all.delete(self.address);
    for (const peer of peers) if (peer.reachable && !peer.hasMoved) all.delete(peer.member.address);
    return [...all];
  }

  async #ask(address: string): Promise<void> {
    const { signal } = this.#closing;
    const { self, peers, nodeInfo, refused } = this.#options;
    try {
      const options = { signal, caller: nodeInfo() };
      const nodes = await askNodes(this.#components, self, address, options);
      for (const { instance } of nodes) {
        peers()
          .find(({ member, reachable }) => !reachable && member.instance === instance)
          ?.addAddress(address);
      }
    } catch (thrown) {
      const error = DleError.from(thrown);
      const { code, message } = error;
      this.#components.logger.debug({ code }, `search for members: ${message}`);
      refused(error);
    }
  }
}
