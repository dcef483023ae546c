import { isDeepStrictEqual } from 'node:util';
import { parseStatus } from '@dle/protocol';
import { NEWEST_CLUSTER_VERSION } from '@dle/protocol/internal';
import { isSettled, leaderOf, membersOf } from '../cluster/at-rest.js';
import type { Machine } from '../cluster/machine.js';
import type { SimCluster } from '../cluster/sim-cluster.js';
import { isOfClient } from './system-records.js';

/**
 * Returns everything that is wrong in the status reports of a cluster at rest: all members have
 * everything committed and agree on the rest, and removed members know that they were removed if
 * they know a member that can tell them.
 */
export function statusProblems(cluster: SimCluster, retired: ReadonlySet<number>): string[] {
  if (!isSettled(cluster)) return ['the cluster has become active again'];
  const members = membersOf(cluster);
  const leader = leaderOf(members)!;
  const uninformed = cluster.machines.filter(({ id, node }) => {
    if (!retired.has(id) || node === undefined) return false;
    const { role, members: known } = node.status();
    // Each node has the first members as its peers.
    const canAsk = members.some((one) => !one.isSpare || known.some((it) => it.id === one.id));
    return canAsk && role !== 'removed';
  });
  const problems = uninformed.map(({ name, node }) => {
    return `${name} was removed, but reports the role ${node!.status().role}`;
  });
  return [...problems, ...members.flatMap((machine) => differences(cluster, machine, leader))];
}

function differences(cluster: SimCluster, machine: Machine, leader: Machine): string[] {
  const status = parseStatus({ ...machine.node!.status() });
  // The version of a member arrives with the probe, for which a cluster at rest does not wait.
  const members = status.members.map((member) => ({ ...member, version: undefined }));
  const said = { ...status, members: members.sort((one, two) => one.id - two.id) };
  const expected = expectedOf(cluster, machine, leader);
  return Object.entries(expected).flatMap(([field, value]) => {
    const found = said[field as keyof typeof said];
    if (isDeepStrictEqual(found, value)) return [];
    const [here, there] = [found, value].map((one) => JSON.stringify(one));
    return [`${machine.name} reports ${field} ${here}, but it is ${there}`];
  });
}

function expectedOf(
  cluster: SimCluster,
  machine: Machine,
  leader: Machine,
): Partial<ReturnType<typeof parseStatus>> {
  const { ledger } = cluster.invariants;
  const { log } = machine.node!.internals.store;
  const { core } = leader.node!.internals.consensus!.raft;
  const { voters } = core.configuration!.configuration;
  const last = core.commit;
  const isLeader = machine === leader;
  const indexes = Array.from({ length: last + 1 - log.firstIndex }, (_, at) => log.firstIndex + at);
  return {
    node: machine.id,
    instance: log.storeId,
    cluster: leader.node!.status().cluster,
    level: NEWEST_CLUSTER_VERSION,
    role: isLeader ? 'leader' : 'follower',
    reason: undefined,
    term: core.term,
    leader: leader.id,
    transferringTo: undefined,
    address: machine.address,
    commit: last,
    applied: last,
    lastIndex: last,
    firstIndex: log.firstIndex,
    logBytes: indexes.reduce((sum, index) => sum + log.bytesAt(index), 0),
    ...(ledger.index === last && { keys: [...ledger.allKeys].filter(isOfClient).length }),
    members: membersOf(cluster).map(({ id, address, node }) => ({
      id,
      instance: node!.internals.store.log.storeId,
      address,
      kind: voters.includes(id) ? ('voter' as const) : ('learner' as const),
      match: isLeader ? last : undefined,
      lag: isLeader ? 0 : undefined,
      caughtUp: isLeader ? true : undefined,
      reachable: true,
      busy: undefined,
      level: NEWEST_CLUSTER_VERSION,
      version: undefined,
    })),
  };
}
