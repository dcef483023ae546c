import type { Complete } from '@dle/common/internal';
import type { Dice } from '@dle/common/testing';
import type { NodeComponents, NodeOptions } from '@dle/server';
import { drawNetworkPlan, type NetworkPlan } from '@dle/virtual';
import type { DevicePlan } from './cluster/device.js';

type Tuning = NonNullable<NodeComponents['tuning']> & {
  readonly core: { readonly diskTimeoutMs: number };
};

/**
 * The faults and conditions of one run. Each seed draws its own mixture, often without some of the
 * faults. If everything fails at once, a run never gets far enough to show the effect of a single
 * fault.
 */
export interface Plan {
  /** Number of nodes that form the cluster. */
  readonly nodes: number;
  /** Number of nodes that can be added later. */
  readonly spares: number;
  readonly options: Complete<
    Pick<NodeOptions, 'segmentSize' | 'electionTimeoutMs' | 'heartbeatIntervalMs'>
  >;
  readonly tuning: Tuning;
  readonly network: NetworkPlan;
  readonly device: DevicePlan;
  /** Largest error of the clocks, relative to the elapsed time. */
  readonly skew: number;
  /** How far the wall clocks differ when a node starts. Default: they have nothing in common. */
  readonly wallOffsetMs?: number;
  /** With `wallOffsetMs`: the true time of day when the run begins. Default: 0. */
  readonly wallStartMs?: number;
  /** Whether nodes lose data that the others have. */
  readonly losesData: boolean;
  /** Whether the faults begin only after the cluster is formed. */
  readonly formsWithoutFaults: boolean;
  /** How long the cluster starts in two halves without a link; 0 for no partition. */
  readonly partitionedStartMs: number;
  readonly msBetweenFaults: number;
  /** One more fault that follows after all others, which clients must hardly notice. */
  readonly singleFault?: SingleFault;
  /** Whether the files are verified at the end, and the cluster is started once more. */
  readonly endsVerified: boolean;
  readonly opensAgain: boolean;
  readonly faults: readonly Fault[];
  readonly workload: WorkloadPlan;
  readonly operator: OperatorPlan;
  readonly coordination: CoordinationPlan;
  /** The priorities of the first nodes. Most runs have none. */
  readonly priorities?: readonly number[];
  /** During the faults, each page cache is emptied about so often, in election timeouts. */
  readonly coldTimeouts?: number;
  /** Only in runs with Redis clients. */
  readonly redis?: RedisPlan;
  /** Only in runs without a sick node, which have no other phases. */
  readonly calm?: CalmPlan;
}

export const UNEVENNESS = ['application', 'quota', 'resets', 'coldCaches', 'backups'] as const;
export type Unevenness = (typeof UNEVENNESS)[number];

export interface CalmPlan {
  readonly roundTripMs: number;
  readonly uneven: readonly Unevenness[];
  /** Whether the run ends with a rolling restart. */
  readonly rolls: boolean;
}

/** With these faults, the node goes on answering. */
export const SLOW_FAULTS = ['slowDisk', 'starve', 'farAway'] as const;
const STOPPING_FAULTS = ['crash', 'kill', 'pause', 'isolate', 'hangDisk'] as const;

export interface SingleFault {
  readonly kind: (typeof SLOW_FAULTS)[number] | (typeof STOPPING_FAULTS)[number];
  /** Whether the fault hits the leader. Otherwise it hits any voter. */
  readonly hitsLeader: boolean;
}

export interface RedisPlan {
  /** Clients that each have keys of one type to themselves. */
  readonly owners: readonly OwnedType[];
  /** For each queue, how its consumers take from it. */
  readonly queues: readonly Take[];
  /** Number of consumers of each queue. */
  readonly consumers: number;
  /** Number of clients that run scripts. */
  readonly tellers: number;
  /** Number of clients that send pipelines. */
  readonly writers: number;
  /** Whether a client sends the commands of an operator. */
  readonly hasInspector: boolean;
  readonly further: readonly FurtherClient[];
  /** Only in runs with clients that give up. */
  readonly impatient?: ImpatientPlan;
  /** The limit of the tracking tables of the nodes, or 0 for none. */
  readonly trackedKeys: number;
  readonly maxMemberBytes: number;
  readonly maxRestMs: number;
  /** Seed for the random numbers of these clients. */
  readonly seed: number;
}

export interface ImpatientPlan {
  /** Number of Redis connections at a time. */
  readonly connections: number;
  /** How the leader changes at the end, under a client that waits. */
  readonly change: 'transfer' | 'election' | undefined;
}

export const FURTHER_CLIENTS = [
  'caches',
  'channels',
  'failedPops',
  'keyEvents',
  'lateWrites',
  'sharedConnection',
] as const;

type FurtherClient = (typeof FURTHER_CLIENTS)[number];
export type OwnedType = 'hash' | 'list' | 'zset' | 'string';
export type Take = 'BLPOP' | 'BLMOVE' | 'XREADGROUP';

export interface WorkloadPlan {
  /** Number of clients that follow the leader. */
  readonly followers: number;
  /** Number of clients that stay with one node. */
  readonly pinned: number;
  readonly keys: number;
  readonly maxRestMs: number;
  readonly maxValueBytes: number;
}

/** Operations of a coordinating client. */
export type Activity =
  | 'write'
  | 'count'
  | 'transact'
  | 'clear'
  | 'read'
  | 'lock'
  | 'campaign'
  | 'changeSession'
  | 'append'
  | 'take';

/** Faults of such a client's process. */
export type ClientFault = 'pause' | 'sleep' | 'cutOff' | 'abandon';

export interface CoordinationPlan {
  /** 0 in many runs, which only have plain writes. */
  readonly clients: number;
  /** Concurrent calls of each client. */
  readonly callsAtOnce: number;
  readonly keys: number;
  readonly works: readonly Activity[];
  /** Whether each client also watches keys. */
  readonly watches: boolean;
  readonly maxRestMs: number;
  readonly maxTtlMs: number;
  readonly sessionTtlMs: number;
  /** Largest error of their clocks, relative to the elapsed time. */
  readonly skew: number;
  readonly faults: readonly ClientFault[];
  readonly msBetweenFaults: number;
  readonly maxFaultMs: number;
  /** A fault of one client after all other faults. */
  readonly lastFault: ClientFault | undefined;
  /** Whether the run continues until the sessions of abandoned clients have expired. */
  readonly outlivesSessions: boolean;
  /** Seed for the random numbers of these clients. */
  readonly seed: number;
}

export type Change = 'transfer' | 'add' | 'promote' | 'remove' | 'replace';

export interface OperatorPlan {
  readonly changes: readonly Change[];
  readonly msBetweenChanges: number;
  /** Number of membership changes after the faults. */
  readonly lastChanges: number;
}

export type ProcessFault =
  | 'crash'
  | 'kill'
  | 'crashMany'
  | 'longAbsence'
  | 'restart'
  | 'pause'
  | 'sleep'
  | 'freeze'
  | 'stepClock'
  | 'longStep';

export type DiskFault =
  | 'crashInOperation'
  | 'killInOperation'
  | 'fillDisk'
  | 'failFlush'
  | 'failWrite'
  | 'failRead'
  | 'slowDisk'
  | 'hangDisk'
  | 'wipe'
  | 'flipBits'
  | 'loseEnd'
  | 'loseFile';

export type NetworkFault =
  | 'split'
  | 'isolate'
  | 'cutOneWay'
  | 'cutIncoming'
  | 'heal'
  | 'slowLinks'
  | 'break'
  | 'breakOneSide'
  | 'damagePackets';

/** Scenarios: faults with several steps, each of which waits for the effect of the previous one. */
export type ScenarioFault = (typeof SCENARIO_FAULTS)[number];

export type Fault = ProcessFault | DiskFault | NetworkFault | ScenarioFault | 'changeLeaders';

const SCENARIO_FAULTS = [
  'overwriteEntries',
  'deposeLeader',
  'crashAfterRestart',
  'crashAfterFlush',
  'fillReceiverDisk',
  'splitVoters',
  'loseNames',
] as const;

export function isScenario(fault: Fault): fault is ScenarioFault {
  return SCENARIO_FAULTS.some((scenario) => scenario === fault);
}

const PROCESS_FAULTS: readonly Fault[] = [
  'crash',
  'kill',
  'crashMany',
  'longAbsence',
  'restart',
  'pause',
  'sleep',
  'freeze',
  'stepClock',
];
const DISK_FAULTS: readonly Fault[] = [
  'crashInOperation',
  'killInOperation',
  'fillDisk',
  'failFlush',
  'failWrite',
  'failRead',
  'slowDisk',
  'hangDisk',
  'wipe',
];
const NETWORK_FAULTS: readonly Fault[] = [
  'split',
  'isolate',
  'cutOneWay',
  'cutIncoming',
  'heal',
  'slowLinks',
  'break',
  'breakOneSide',
  'damagePackets',
];

/** A fault that is listed more often is more likely. */
const ALL: readonly Fault[] = [
  ...PROCESS_FAULTS,
  ...DISK_FAULTS,
  ...NETWORK_FAULTS,
  'changeLeaders',
  ...(['crash', 'crash', 'kill', 'pause', 'heal', 'heal'] as const),
];

function many(fault: Fault, count: number): readonly Fault[] {
  return Array.from({ length: count }, () => fault);
}

/** Damage of the data of a few nodes. Everything that the others hold must survive. */
const DATA_LOSS: readonly Fault[] = [
  ...(['flipBits', 'flipBits', 'loseFile', 'loseFile', 'crash', 'kill', 'restart'] as const),
  ...(['heal', 'heal', 'crashMany', 'longAbsence', 'changeLeaders', 'failRead'] as const),
  ...many('loseEnd', 3),
];

/** Selections of faults. A few kinds again and again get further than all at once. */
const THEMES: readonly (readonly Fault[])[] = [
  ALL,
  ALL,
  ALL,
  ['changeLeaders', 'changeLeaders', 'crashMany', 'heal'],
  ['changeLeaders', 'isolate', 'heal', 'crash', 'pause', 'breakOneSide'],
  ['crashMany', 'crash', 'crashInOperation', 'crashAfterFlush', 'longAbsence', 'heal'],
  [
    ...DISK_FAULTS,
    'crashMany',
    'crash',
    'kill',
    'crashAfterRestart',
    'crashAfterFlush',
    'loseNames',
  ],
  ['wipe', 'wipe', 'crash', 'isolate', 'heal', 'heal', 'longAbsence'],
  ['wipe', 'wipe', 'wipe', 'crash', 'heal'],
  DATA_LOSS,
  ['flipBits', ...many('loseFile', 4), ...many('loseEnd', 4), 'restart', 'kill', 'heal'],
  [...NETWORK_FAULTS, 'heal', 'heal', 'pause'],
];

/** A scenario that makes up half of the faults of a run, or none. */
const SCENARIOS = [
  ...Array.from({ length: 5 }, () => undefined),
  ...SCENARIO_FAULTS,
  'overwriteEntries',
  'deposeLeader',
  'fillReceiverDisk',
  'splitVoters',
  'loseNames',
  'loseNames',
] as const;

/** Conditions under which a scenario happens often. Undefined: those of any other run. */
interface Surroundings {
  readonly nodes?: readonly number[];
  readonly spares?: readonly number[];
  readonly changes?: readonly Change[];
  /** Average pauses between these changes, in election timeouts. */
  readonly pauses?: readonly number[];
  /** Longest pauses between the calls of a client, in election timeouts. */
  readonly rests?: readonly number[];
  /** With 0, logs keep only what they must. This leads to snapshots and compaction. */
  readonly logRetentionBytes?: number;
  readonly maxAppendBytes?: number;
  readonly segmentSize?: number;
  readonly maxValueBytes?: number;
}

const SURROUNDINGS: Partial<Readonly<Record<ScenarioFault, Surroundings>>> = {
  fillReceiverDisk: {
    spares: [1, 2, 3],
    // A leader that is sending snapshots to new members must not be replaced too often.
    changes: ['add', 'add', 'replace'],
    // Logs soon lose their first entries, so new members need a snapshot.
    segmentSize: 4_096,
    logRetentionBytes: 0,
    rests: [0.1],
    maxValueBytes: 4_000,
  },
  splitVoters: {
    // The old and the new voters can decide without each other only if one of an odd number is
    // replaced.
    nodes: [1, 3, 3, 3, 3, 5],
    spares: [2, 3, 4],
    changes: ['add', 'add', 'replace', 'replace', 'replace', 'promote'],
    pauses: [0.05, 0.2],
    rests: [0.4, 1],
    // New members catch up fast.
    logRetentionBytes: 256 * 1024 * 1024,
    maxAppendBytes: 1024 * 1024,
  },
  loseNames: {
    spares: [0, 1, 2],
    changes: ['add', 'replace', 'transfer'],
    // Compaction replaces many small files, and new members get snapshots.
    segmentSize: 4_096,
    logRetentionBytes: 0,
    rests: [0.1],
    maxValueBytes: 4_000,
  },
};

/** Numbers of nodes that form a cluster. */
const SIZES = [1, 1, 2, 2, 3, 3, 3, 4, 4, 5, 6, 7] as const;

/** After these faults, another machine takes the place of the node. */
export const LOSSES: readonly Fault[] = ['wipe', 'flipBits', 'loseEnd', 'loseFile'];

/**
 * Membership changes of runs with spare nodes. A change that is listed more often is more likely.
 */
const CHANGES: readonly (readonly Change[])[] = [
  ['transfer', 'add', 'promote'],
  ['transfer', 'add', 'promote', 'promote', 'remove'],
  ['add', 'replace', 'replace', 'transfer'],
];

/** Operations of coordinating clients. One that is listed more often is more likely. */
const MIXTURES: readonly (readonly Activity[])[] = [
  ['write', 'write', 'write', 'count', 'transact', 'clear', 'read', 'lock', 'campaign'],
  ['write', 'write', 'write', 'read'],
  ['count', 'transact', 'transact', 'read', 'clear'],
  ['lock', 'lock', 'lock', 'campaign', 'write'],
  ['lock', 'campaign', 'write', 'changeSession'],
];
/** Further operations of some runs: keys are handed from one client to another. */
const HAND_OVER: readonly Activity[] = ['append', 'append', 'take', 'take', 'take'];
const CLIENT_FAULTS: readonly (readonly ClientFault[])[] = [
  [],
  ['pause', 'sleep', 'cutOff'],
  ['pause', 'sleep', 'cutOff', 'abandon'],
  ['abandon'],
  ['cutOff'],
];

/**
 * Draws a plan. `extra` provides the random numbers for coordinating clients, so the rest of the
 * plan does not depend on them.
 */
export function drawPlan(dice: Dice, extra: Dice): Plan {
  const electionTimeoutMs = dice.pick([100, 150, 300, 600, dice.between(100, 1_000)]);
  const heartbeatIntervalMs = Math.max(5, Math.floor(electionTimeoutMs / dice.pick([4, 4, 5, 8])));
  const theme = dice.pick(THEMES);
  const scenario = dice.pick(SCENARIOS);
  const single = theme.filter(() => dice.chance(theme === ALL ? 0.6 : 0.85));
  // Half of all faults are that scenario, if there is one.
  const faults =
    scenario === undefined ? single : [...single, ...single.map(() => scenario), scenario];
  const surroundings = (scenario && SURROUNDINGS[scenario]) ?? {};
  const { segmentSize = dice.pick([4_096, 4_097, 8_192, 20_011, 65_536]) } = surroundings;
  const isOfLoss = faults.some((fault) => LOSSES.includes(fault));
  const spares = dice.pick(surroundings.spares ?? (isOfLoss ? [0, 1, 2, 3] : [0, 0, 0, 1, 2, 3]));
  const maxClockDriftPercent = dice.pick([0, 1, 10, 30]);
  return {
    spares,
    options: { segmentSize, electionTimeoutMs, heartbeatIntervalMs },
    tuning: drawTuning(dice, electionTimeoutMs, maxClockDriftPercent, surroundings),
    network: drawNetworkPlan(dice),
    device: {
      maxMs: dice.pick([0, 0.5, 5, 20]),
      hangs: dice.pick([0, 0, 0.001, 0.02]),
      maxHangMs: dice.pick([0.5, 3]) * electionTimeoutMs,
    },
    skew: dice.pick([0, mostSkew(maxClockDriftPercent)]),
    ...drawStart(dice, isOfLoss, scenario !== undefined),
    ...(surroundings.nodes && { nodes: dice.pick(surroundings.nodes) }),
    endsVerified: dice.chance(0.3),
    opensAgain: dice.chance(0.2),
    losesData: isOfLoss,
    msBetweenFaults: Math.ceil(
      electionTimeoutMs * dice.pick(scenario === undefined ? [0.3, 0.6, 1, 3] : [0.1, 0.3, 0.6]),
    ),
    faults: faults.length === 0 ? ['heal'] : faults,
    workload: {
      followers: dice.between(1, 3),
      pinned: dice.between(0, 3),
      keys: dice.pick([1, 2, 4]),
      maxRestMs: Math.ceil(electionTimeoutMs * dice.pick(surroundings.rests ?? [0.02, 0.1, 0.4])),
      maxValueBytes: surroundings.maxValueBytes ?? dice.pick([50, 500, 2 * segmentSize]),
    },
    operator: drawOperatorPlan(dice, spares, electionTimeoutMs, surroundings),
    coordination: drawCoordinationPlan(extra, electionTimeoutMs, maxClockDriftPercent),
  };
}

function drawCoordinationPlan(
  dice: Dice,
  electionTimeoutMs: number,
  maxClockDriftPercent: number,
): CoordinationPlan {
  const plan: CoordinationPlan = {
    clients: dice.pick([0, 0, 1, 2, 3]),
    callsAtOnce: dice.pick([1, 2, 4]),
    keys: dice.pick([1, 2, 5]),
    works: dice.pick(MIXTURES),
    watches: dice.chance(0.5),
    maxRestMs: Math.ceil(electionTimeoutMs * dice.pick([0.02, 0.1, 0.4])),
    maxTtlMs: dice.pick([100, 1_000, 4_000]),
    sessionTtlMs: dice.pick([5_000, 5_000, 8_000]),
    skew: dice.pick([0, mostSkew(maxClockDriftPercent)]),
    faults: dice.pick(CLIENT_FAULTS),
    msBetweenFaults: dice.pick([300, 1_000, 3_000]),
    maxFaultMs: dice.pick([500, 12_000]),
    lastFault: dice.pick([undefined, undefined, undefined, 'cutOff', 'pause', 'sleep']),
    outlivesSessions: dice.chance(0.2),
    seed: dice.random.nextUint32(),
  };
  return dice.chance(0.4) ? { ...plan, works: [...plan.works, ...HAND_OVER] } : plan;
}

/**
 * Returns the largest clock error for which the fastest and the slowest clock stay within the drift
 * that leases allow.
 */
function mostSkew(maxClockDriftPercent: number): number {
  return 0.99 * (maxClockDriftPercent / (200 - maxClockDriftPercent));
}

function drawStart(
  dice: Dice,
  isOfLoss: boolean,
  hasScenario: boolean,
): Pick<Plan, 'nodes' | 'formsWithoutFaults' | 'partitionedStartMs'> {
  if (!isOfLoss && dice.chance(0.25)) {
    // Long enough for several timeouts.
    const partitionedStartMs = dice.between(1_000, 12_000);
    return { nodes: dice.pick([2, 3, 4, 4]), formsWithoutFaults: false, partitionedStartMs };
  }
  const nodes = dice.pick(isOfLoss || hasScenario ? [3, 3, 3, 4, 5] : SIZES);
  return { nodes, formsWithoutFaults: isOfLoss || dice.chance(0.85), partitionedStartMs: 0 };
}

function drawOperatorPlan(
  dice: Dice,
  spares: number,
  electionTimeoutMs: number,
  { changes: wanted, pauses = [1, 2, 4, 10] }: Surroundings,
): OperatorPlan {
  const many = wanted ?? dice.pick(CHANGES);
  const changes: readonly Change[] = spares === 0 ? ['transfer'] : many;
  const msBetweenChanges = Math.ceil(electionTimeoutMs * dice.pick(pauses));
  return { changes, msBetweenChanges, lastChanges: dice.between(0, spares === 0 ? 1 : 4) };
}

function drawTuning(
  dice: Dice,
  electionTimeoutMs: number,
  maxClockDriftPercent: number,
  surroundings: Surroundings,
): Tuning {
  const { maxAppendBytes = dice.pick([1, 100, 1_000, 10_000, 1024 * 1024]) } = surroundings;
  return {
    // Many small chunks, so that a snapshot is interrupted and continued in the middle.
    snapshotChunkBytes: maxAppendBytes,
    store: {
      tailCacheBytes: dice.pick([0, 1_000, 50_000, 32 * 1024 * 1024]),
      idleFlushMs: dice.pick([1, 20, 100]),
    },
    core: {
      maxClockDriftPercent,
      diskTimeoutMs: electionTimeoutMs * dice.pick([1, 2, 10]),
      logRetentionBytes:
        surroundings.logRetentionBytes ?? dice.pick([0, 2_000, 30_000, 256 * 1024 * 1024]),
      maxAppendBytes,
      maxInflightAppends: dice.pick([1, 2, 5, 64]),
      maxInflightBytes: maxAppendBytes * dice.pick([1, 3, 20]),
    },
  };
}

export function drawPriorities(dice: Dice): Pick<Plan, 'priorities'> {
  if (!dice.chance(0.15)) return {};
  return { priorities: Array.from({ length: 4 }, () => dice.pick([0, 50, 100])) };
}

export function drawColdness(dice: Dice): Pick<Plan, 'coldTimeouts'> {
  return dice.chance(0.3) ? { coldTimeouts: dice.pick([0.05, 0.2, 1]) } : {};
}

export function drawSingleFault(dice: Dice): Pick<Plan, 'singleFault'> {
  if (!dice.chance(0.4)) return {};
  // A cluster needs seconds to step around a slow node, which makes such a run longer.
  const kind = dice.chance(0.2) ? dice.pick(SLOW_FAULTS) : dice.pick(STOPPING_FAULTS);
  return { singleFault: { kind, hitsLeader: dice.chance(0.6) } };
}
