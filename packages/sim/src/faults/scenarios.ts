import { coreOf, leaderOf } from '../cluster/at-rest.js';
import type { Machine } from '../cluster/machine.js';
import type { SimCluster } from '../cluster/sim-cluster.js';
import type { ScenarioFault } from '../plan.js';
import { awaitLeader, jointPhaseOf, keepTogether, leadsAfter, logOf } from './cluster-roles.js';
import type { FaultContext } from './fault-context.js';
import {
  electionMs,
  pauseOf,
  type Scenario,
  type ScenarioSteps,
  shortWhile,
  until,
} from './scenario-runner.js';

/** Most flushes until the one that is followed by a crash. */
const MOST_FLUSHES = 20;
/** Most free bytes on the disk of the receiver. */
const MAX_FREE_BYTES = 1_000;

const NAME_CHANGE = /^(?:unlink|rename) /;
/** Most changes of names until the one that is followed by a crash. */
const MOST_NAME_CHANGES = 8;

/** Scenarios that other faults would disturb. */
export const WITHOUT_OTHER_FAULTS: ReadonlySet<ScenarioFault> = new Set([
  'overwriteEntries',
  'deposeLeader',
  'splitVoters',
]);

/** All scenarios. */
export const SCENARIOS: Readonly<Record<ScenarioFault, Scenario>> = {
  overwriteEntries,
  deposeLeader,
  crashAfterRestart,
  crashAfterFlush,
  fillReceiverDisk,
  splitVoters,
  loseNames,
};

/**
 * Figure 8 of the Raft paper: an entry of an older term is on a majority and is replaced
 * nevertheless.
 *
 * 1. Disconnect a leader with entries that no other node has.
 * 2. Another leader is elected and disconnected at once.
 * 3. Reconnect the first one. It copies its old entries to a bare majority, and is disconnected
 *    before any entry of its new term arrives.
 * 4. The second one, whose last entry has a higher term, replaces them. A node that took them for
 *    committed is wrong.
 * 5. The first one restarts just after it has replaced them too, and must replay the replacement.
 */
function* overwriteEntries({ cluster }: FaultContext): ScenarioSteps {
  const { links } = cluster.network;
  const found = yield* awaitLeader(cluster);
  if (found === undefined) return false;
  const { leader: first, others, term } = found;
  try {
    keepTogether(cluster, others);
    yield until(() => {
      const last = logOf(first)?.lastIndex ?? 0;
      return others.every((other) => (logOf(other)?.lastIndex ?? 0) < last);
    }, electionMs(cluster));
    yield until(() => leadsAfter(leaderOf(others), term), electionMs(cluster));
    const second = leaderOf(others);
    if (second === undefined) return false;
    const { term: between } = coreOf(second)!;
    const majority = others
      .filter((machine) => machine !== second)
      .slice(0, Math.floor((others.length + 1) / 2));
    keepTogether(cluster, [first, ...majority]);
    yield until(() => leadsAfter(first, between), electionMs(cluster));
    const later = coreOf(first)?.term ?? between;
    const { commit } = cluster.invariants;
    // All of them have at least some of the old entries.
    yield until(
      () => majority.every((machine) => (logOf(machine)?.lastIndex ?? 0) > commit),
      electionMs(cluster),
    );
    for (const { id } of majority) links.cut(first.id, id);
    yield pauseOf(cluster.timeouts(0.7));
    keepTogether(cluster, [second, ...majority]);
    yield until(() => leadsAfter(second, later), electionMs(cluster));
    links.heal();
    const newest = cluster.invariants.commit;
    yield until(() => (logOf(first)?.entries.commit ?? 0) > newest, electionMs(cluster));
    if (first.isRunning) {
      first.kill();
      cluster.startLater(first);
    }
    return true;
  } finally {
    links.heal();
  }
}

/**
 * Pauses a leader, or disconnects it from the other nodes but not from its clients, until another
 * leader has been elected and has written. The first answers of the old leader must not be wrong.
 */
function* deposeLeader({ cluster, dice }: FaultContext): ScenarioSteps {
  const found = yield* awaitLeader(cluster);
  if (found === undefined) return false;
  const { leader: old, others, term } = found;
  const standsStill = dice.chance(0.7);
  try {
    if (dice.chance(standsStill ? 0.8 : 1)) keepTogether(cluster, others);
    const stillMs = 2 * electionMs(cluster);
    if (standsStill && dice.chance(0.8) && !old.isPaused) {
      old[dice.pick(['sleep', 'freeze'] as const)](stillMs);
    } else if (standsStill) old.pause(stillMs);
    yield until(() => leadsAfter(leaderOf(others), term), electionMs(cluster));
    const { commit } = cluster.invariants;
    yield until(() => cluster.invariants.commit > commit, electionMs(cluster));
    // Wait until reads of the new value are queued at the old leader.
    const { maxLatencyMs } = cluster.network.plan;
    if (standsStill) old.pause(dice.within(2 * maxLatencyMs, 5 * maxLatencyMs + 20));
    yield pauseOf(cluster.timeouts(1));
    // The first entries of the new leader are then lost, and the old one returns with its own.
    if (old.isRunning && dice.chance(0.4)) {
      old.kill();
      cluster.startLater(old);
    }
    return true;
  } finally {
    old.goOn();
    cluster.network.links.heal();
  }
}

/**
 * Kills a process with unflushed data, and crashes the machine right after the restart. The new
 * process has read data that was only in the page cache.
 */
function* crashAfterRestart({ cluster, machine, dice }: FaultContext): ScenarioSteps {
  yield until(() => {
    const log = logOf(machine);
    return log !== undefined && log.submitted > log.flushed;
  }, electionMs(cluster));
  machine.kill();
  cluster.startLater(machine, dice.between(0, cluster.timeouts(1)));
  yield until(() => logOf(machine) !== undefined, electionMs(cluster));
  yield pauseOf(shortWhile(cluster, dice, 3));
  if (!machine.isRunning) return false;
  machine.crash();
  cluster.startLater(machine);
  return true;
}

/** Crashes the machine right after a flush, before the next one has done anything. */
function* crashAfterFlush({ cluster, machine, dice }: FaultContext): ScenarioSteps {
  for (let left = dice.magnitude(MOST_FLUSHES); left > 0; left--) {
    const flushed = logOf(machine)?.flushed ?? 0;
    yield until(() => (logOf(machine)?.flushed ?? 0) > flushed, electionMs(cluster));
  }
  machine.crash();
  cluster.startLater(machine);
  return true;
}

/** Fills the disk of a node that is receiving a snapshot, for a while. */
function* fillReceiverDisk({ cluster, dice }: FaultContext): ScenarioSteps {
  yield until(() => receiverOf(cluster) !== undefined, 2 * electionMs(cluster));
  const receiver = receiverOf(cluster);
  if (receiver === undefined) return false;
  const { vfs } = receiver;
  cluster.allowDiskErrors(receiver);
  vfs.capacityBytes = vfs.usedBytes + dice.magnitude(MAX_FREE_BYTES);
  try {
    yield until(() => receiverOf(cluster) !== receiver, electionMs(cluster));
  } finally {
    cluster.schedule(shortWhile(cluster, dice, 1), () => {
      vfs.capacityBytes = Number.POSITIVE_INFINITY;
    });
  }
  return true;
}

/**
 * Splits the members while the voters change. One side has a majority of the old voters or of the
 * new ones, but not of both, so it must neither commit nor elect a leader. The other side may have
 * the other majority.
 */
function* splitVoters({ cluster, dice }: FaultContext): ScenarioSteps {
  const { machines, network } = cluster;
  yield until(() => jointPhaseOf(machines) !== undefined, 2 * electionMs(cluster));
  if (dice.chance(0.5)) yield pauseOf(dice.within(0, 3 * network.plan.maxLatencyMs));
  const phase = jointPhaseOf(machines);
  if (phase === undefined) return false;
  const { leader, term, halves } = phase;
  const [half, otherHalf] = dice.chance(0.5) ? halves : [halves[1], halves[0]];
  const common = half.filter((id) => otherHalf.includes(id));
  // Voters that are only in this half come first.
  const preferred = new Set([
    ...half.filter((id) => !otherHalf.includes(id)),
    ...(common.length === 0 ? [] : [dice.pick(common)]),
    ...common,
  ]);
  const side = [...preferred].slice(0, Math.floor(half.length / 2) + 1);
  if (2 * otherHalf.filter((id) => side.includes(id)).length > otherHalf.length) return false;
  const others = machines.filter(({ id }) => !side.includes(id));
  try {
    network.links.split(
      side,
      others.map(({ id }) => id),
    );
    if (dice.chance(0.3)) {
      leader.crash();
      cluster.startLater(leader);
    }
    const isReplaced = () => leadsAfter(leaderOf(others), term);
    yield { ...until(isReplaced, cluster.timeouts(6)), goesOn: true };
    yield pauseOf(shortWhile(cluster, dice, 2));
    return true;
  } finally {
    network.links.heal();
  }
}

/**
 * Cuts the power after files were removed or renamed, and before their directory is flushed. Each
 * of these changes may be lost. Sometimes the process was killed in the same way just before, so
 * that the next one relies on names that are not on the disk yet. A snapshot replaces all files.
 */
function* loseNames({ cluster, machine, dice }: FaultContext): ScenarioSteps {
  const { vfs } = receiverOf(cluster) ?? machine;
  const counts = (operation: string, previous = ''): boolean =>
    NAME_CHANGE.test(operation) || NAME_CHANGE.test(previous);
  const endsWithin = (ms: number) => until(() => vfs.down, ms);
  const most = dice.pick([2, MOST_NAME_CHANGES]);
  if (dice.chance(0.4)) {
    vfs.plan({ killAtOperation: dice.magnitude(most), counts });
    yield endsWithin(cluster.timeouts(5));
    yield until(() => !vfs.down, cluster.timeouts(5));
  }
  vfs.plan({ crashAtOperation: dice.magnitude(most), counts });
  yield endsWithin(cluster.timeouts(5));
  return true;
}

/** Returns the machine that is receiving a snapshot. */
function receiverOf(cluster: SimCluster): Machine | undefined {
  const leader = leaderOf(cluster.machines);
  const peers = (leader && coreOf(leader)?.status().peers) ?? [];
  const peer = peers.find(({ state }) => state === 'snapshot');
  return cluster.machines.find(({ id, isRunning }) => id === peer?.id && isRunning);
}
