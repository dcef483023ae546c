import type { Configuration } from '@dle/raft';
import type { DleNode } from '@dle/server';
import type { Machine } from './machine.js';

/** The machines of a cluster. */
interface Machines {
  readonly machines: readonly Machine[];
}

type Core = NonNullable<DleNode['internals']['consensus']>['raft']['core'];

/** Returns the members in the configuration of the leader. Empty without a leader. */
export function membersOf({ machines }: Machines): readonly Machine[] {
  const { voters = [], outgoing = [], learners = [] } = configurationOf(leadingCore(machines));
  const ids = new Set([...voters, ...outgoing, ...learners]);
  return machines.filter(({ id }) => ids.has(id));
}

/** Whether all members follow one leader and have applied everything up to `index`. */
export function isServing(cluster: Machines, index: number): boolean {
  const leader = leadingCore(cluster.machines);
  if (leader === undefined) return false;
  return membersOf(cluster).every((machine) => {
    const core = coreOf(machine);
    if (core?.leader !== leader.id || core.term !== leader.term) return false;
    return machine.node!.internals.store.appliedIndex >= index;
  });
}

/**
 * Whether all members also have equal logs and states, and nothing is in progress, not even a
 * membership change.
 */
export function isSettled(cluster: Machines): boolean {
  const leader = leadingCore(cluster.machines);
  if (leader === undefined || !isServing(cluster, leader.commit)) return false;
  if (configurationOf(leader).outgoing !== undefined) return false;
  return membersOf(cluster).every(({ node }) => {
    const { store, consensus } = node!.internals;
    const { commit } = consensus!.raft.core;
    return commit === leader.commit && store.log.lastIndex === commit;
  });
}

/** Whether no member is still recovering lost data. */
export function isWhole(cluster: Machines): boolean {
  return membersOf(cluster).every(({ node }) => {
    const core = node?.internals.consensus?.raft.core;
    return core !== undefined && !core.lostData && node!.status().repair.damage === undefined;
  });
}

/** Whether the other members have all important data of `machine`. */
export function mayLoseData(
  cluster: Machines & Readonly<Record<'wiped' | 'damaged', ReadonlySet<Machine>>>,
  { id }: Machine,
): boolean {
  if (cluster.wiped.size > 0 || (cluster.damaged.size > 0 && !isWhole(cluster))) return false;
  const { voters = [], learners = [] } = settledConfiguration(cluster) ?? {};
  return learners.includes(id) || (voters.length >= 3 && voters.includes(id));
}

/** Returns the configuration, or undefined during a change. */
export function settledConfiguration({ machines }: Machines): Configuration | undefined {
  const leader = leadingCore(machines);
  const present = leader?.configuration;
  if (leader === undefined || present === undefined || present.index > leader.commit) {
    return undefined;
  }
  return present.configuration.outgoing === undefined ? present.configuration : undefined;
}

function configurationOf(core: Core | undefined): Configuration {
  return core?.configuration?.configuration ?? { voters: [] };
}

/** Returns the Raft core of a running node. */
export function coreOf({ node }: Machine): Core | undefined {
  const raft = node?.internals.consensus?.raft;
  return raft?.stopped === undefined ? raft?.core : undefined;
}

/** Returns the leader. If several nodes claim to lead, returns the one with the highest term. */
export function leaderOf(machines: readonly Machine[]): Machine | undefined {
  let leader: Machine | undefined;
  for (const machine of machines) {
    const core = coreOf(machine);
    if (core?.role !== 'leader') continue;
    if (leader === undefined || core.term > coreOf(leader)!.term) leader = machine;
  }
  return leader;
}

function leadingCore(machines: readonly Machine[]): Core | undefined {
  const leader = leaderOf(machines);
  return leader && coreOf(leader);
}
