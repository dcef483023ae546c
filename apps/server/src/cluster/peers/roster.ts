import { FIRST_CLUSTER_VERSION } from '@dle/protocol/internal';
import type { IndexedConfiguration } from '@dle/raft';
import type { Member } from '../../base/shared/member.js';
import {
  type Membership,
  membershipOf,
  type ReplacedCluster,
} from '../../state/records/membership.js';

interface Known {
  readonly index: number;
  readonly membership: Membership;
}

/**
 * The members of the cluster, as far as this node knows them.
 *
 * A configuration applies as soon as it is in the log, but it can be replaced until it is
 * committed. Until then, members of the previous configuration may still connect, and no node is
 * told that it has been removed.
 */
export class Roster {
  /** The newest configuration, committed or not. */
  membership: Membership | undefined;
  /** Sorted by index. Only the first configuration may be known to be committed. */
  #known: Known[] = [];
  /** Index of the newest configuration that is known to be committed. */
  #committedIndex = 0;
  /** Members from other sources, used while the log has no configuration. */
  #initial: readonly Member[] = [];

  /** Sets the members that apply until the log has a configuration. */
  setInitial(members: readonly Member[]): void {
    this.#initial = members;
  }

  /** Sets the last configuration in the log, and the commit index. */
  update(configuration: IndexedConfiguration | undefined, commit: number): void {
    const membership = membershipOf(configuration?.configuration);
    if (configuration === undefined || membership === undefined) return;
    const { index } = configuration;
    // Ignore an old configuration, which the log passes through while it is replaced or catches up.
    if (index < this.#committedIndex) return;
    // The new configuration has replaced all entries from its index on.
    this.#known = this.#known.filter((known) => known.index < index);
    this.#known.push({ index, membership });
    this.membership = membership;
    this.setCommit(commit);
  }

  /** Forgets the configurations before the newest committed one. */
  setCommit(commit: number): void {
    while (this.#known.length > 1 && this.#known[1]!.index <= commit) this.#known.shift();
    const [first] = this.#known;
    if (first !== undefined && first.index <= commit) this.#committedIndex = first.index;
  }

  /** The log index of the newest configuration, or 0 if there is none. */
  get index(): number {
    return this.#known.at(-1)?.index ?? 0;
  }

  /** The clusters that the cluster of this node has replaced. */
  get replaced(): readonly ReplacedCluster[] {
    return this.membership?.replaced ?? [];
  }

  /** The members in the newest configuration, or the initial members if there is none. */
  get members(): readonly Member[] {
    return this.membership?.members ?? this.#initial;
  }

  /** Finds a member by id, in every configuration that may still apply. */
  member(id: number): Member | undefined {
    return this.#find((member) => member.id === id);
  }

  /** Finds a member by its data directory, in every configuration that may still apply. */
  ownerOf(instance: string | undefined): Member | undefined {
    return this.#find((member) => member.instance === instance);
  }

  /** Whether the removal of this node is committed. */
  isRemoved(id: number, commit: number): boolean {
    const retired = this.#committed(commit)?.retired;
    return retired?.includes(id) === true && this.member(id) === undefined;
  }

  /** The committed cluster version, which every member must support. */
  clusterVersion(commit: number): number {
    return this.#committed(commit)?.level ?? FIRST_CLUSTER_VERSION;
  }

  #committed(commit: number): Membership | undefined {
    this.setCommit(commit);
    const [first] = this.#known;
    return first !== undefined && first.index <= this.#committedIndex
      ? first.membership
      : undefined;
  }

  #find(matches: (member: Member) => boolean): Member | undefined {
    if (this.#known.length === 0) return this.#initial.find(matches);
    for (const { membership } of this.#known.toReversed()) {
      const found = membership.members.find(matches);
      if (found !== undefined) return found;
    }
    return undefined;
  }
}
