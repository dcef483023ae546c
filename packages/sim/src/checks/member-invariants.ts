import type { Configuration, IndexedConfiguration } from '@dle/raft';
import { configurationProblem } from '@dle/raft/test-support';
import { InvariantViolation } from '@dle/raft/testing';
import type { DleNode } from '@dle/server';

type Core = NonNullable<DleNode['internals']['consensus']>['raft']['core'];
type Log = DleNode['internals']['store']['log'];

/** A node after an event. */
export interface ObservedNode {
  readonly name: string;
  readonly core: Core;
  readonly log: Log;
  /** Its configuration after the event before. Undefined after a start. */
  readonly before: IndexedConfiguration | undefined;
}

/** What is known of the other nodes. */
export interface Cluster {
  readonly isCommitted: (index: number, term: number) => boolean;
  /** Whether the disk of a member has an entry or a vote. True in case of doubt. */
  readonly hasEntry: (id: number, index: number, term: number) => boolean;
  readonly hasVote: (id: number, candidate: number, term: number) => boolean;
}

interface Appended {
  readonly index: number;
  readonly term: number;
  /** The members as text. */
  readonly members: string;
}

/**
 * Checks the members of the cluster:
 *
 * - Voters change only through a joint configuration, one change at a time.
 * - Each node uses the last configuration of its log.
 * - A leader has the votes, and a committed entry is on the disks, of a majority of the voters. In
 *   the joint phase, the same holds for the outgoing voters.
 * - A leader steps down when its removal is committed.
 */
export class MemberInvariants {
  readonly #cluster: Cluster;
  readonly #appended: Appended[] = [];

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  check(node: ObservedNode): void {
    const { name, core, log, before } = node;
    const present = core.configuration;
    if (present === undefined) return;
    const { index, configuration } = present;
    check(index <= log.lastIndex, () => `${name} uses configuration ${index} beyond its log`);
    if (index >= log.firstIndex) this.#checkEntry(node, present);
    for (const later of this.#appended) {
      if (later.index <= index || later.index > log.lastIndex) continue;
      const isThere =
        later.index < log.firstIndex
          ? this.#cluster.isCommitted(later.index, later.term)
          : log.termAt(later.index) === later.term;
      check(!isThere, () => `${name} uses configuration ${index}, and has ${later.index}`);
    }
    if (core.role !== 'leader' || index > core.commit || before === undefined) return;
    const { voters, outgoing = [] } = configuration;
    const isVoter = voters.includes(core.id) || outgoing.includes(core.id);
    check(isVoter, () => `${name} leads, although its removal is committed`);
  }

  /** The node is the first that has committed the entries after `from`. */
  committed({ name, core, log, before }: ObservedNode, from: number): void {
    const present = core.configuration!;
    const previous = before ?? present;
    // The next configuration may be in force already. It does not count for the one before.
    const isConfiguration = previous.index > from && previous.index <= core.commit;
    const index = isConfiguration ? previous.index : core.commit;
    const term = log.termAt(index);
    const isThere = [previous, isConfiguration ? previous : present].some(({ configuration }) =>
      hasMajorities(configuration, (id) => this.#cluster.hasEntry(id, index, term)),
    );
    check(isThere, () => `${name} commits entry ${index}, which no quorum has on its disks`);
  }

  elected({ name, core }: Pick<ObservedNode, 'name' | 'core'>): void {
    const { id, term, configuration } = core;
    const isElected = hasMajorities(configuration!.configuration, (voter) =>
      this.#cluster.hasVote(voter, id, term),
    );
    check(isElected, () => `${name} leads term ${term} without the votes of a quorum`);
  }

  /** Checks that the log has the configuration, or that a leader has just appended it correctly. */
  #checkEntry({ name, core, log, before }: ObservedNode, present: IndexedConfiguration): void {
    const { index, configuration } = present;
    const term = log.termAt(index);
    const { voters, outgoing, learners } = configuration;
    const members = JSON.stringify({ voters, outgoing, learners });
    const known = this.#appended.find((one) => one.index === index && one.term === term);
    if (known === undefined) {
      check(present !== before, () => `${name} uses configuration ${index}, which was replaced`);
      this.#appended.push({ index, term, members });
      if (core.role !== 'leader' || term !== core.term || before === undefined) return;
      const { commit } = core;
      const leader = { commit, hasCommittedInTerm: log.termAt(commit) === term };
      const problem = configurationProblem(leader, before, configuration);
      check(problem === undefined, () => `${name} appends configuration ${index} ${problem}`);
    } else check(known.members === members, () => `${name} has another configuration ${index}`);
  }
}

/** Whether `isMet` holds for a majority of each set of voters. */
function hasMajorities(
  { voters, outgoing = [] }: Configuration,
  isMet: (id: number) => boolean,
): boolean {
  return [voters, outgoing].every(
    (set) => set.length === 0 || 2 * set.filter(isMet).length > set.length,
  );
}

function check(holds: boolean, broken: () => string): void {
  if (!holds) throw new InvariantViolation(broken());
}
