import type { Dice } from '@dle/common/testing';
import {
  type Change,
  type Fault,
  FURTHER_CLIENTS,
  type OwnedType,
  type Plan,
  SLOW_FAULTS,
  type Take,
} from '../plan.js';
import type { ThresholdPlan } from '../thresholds.js';

const OWNED_TYPES: readonly OwnedType[] = ['hash', 'list', 'zset', 'string'];
const TAKES: readonly Take[] = ['BLPOP', 'BLMOVE', 'XREADGROUP'];
/** The single faults after which a node has to send its Redis clients away. */
const UNFIT = ['isolate', 'isolate', 'hangDisk', ...SLOW_FAULTS] as const;

/** One seed in six has Redis clients, because these runs take longer. */
export function hasRedisClients(seed: number): boolean {
  return seed % 6 === 0;
}

/**
 * Adds Redis clients to a plan. They take the place of most other clients. A `tiny` threshold
 * gets the clients that pass it: with chunked transfers, many calls are on their way as the
 * leadership moves.
 */
export function withRedisClients(plan: Plan, dice: Dice, tiny: ThresholdPlan['server'] = {}): Plan {
  const hasChunkedTransfers = tiny.transferChunkBytes !== undefined;
  const strings: readonly OwnedType[] =
    (tiny.plainStringBytes ?? tiny.rewrittenStringBytes) === undefined ? [] : ['string'];
  const { options, tuning, network, workload, operator, coordination } = plan;
  const more: readonly Fault[] = dice.pick([[], ['changeLeaders'], ['fillDisk', 'fillDisk']]);
  const steps = Array<Fault>(dice.pick([0, 1, Math.ceil(plan.faults.length / 3)])).fill('longStep');
  // Transfers keep all connections, so what a leader holds for a member is there when it returns.
  const transfers = {
    ...operator,
    changes: [...operator.changes, ...Array<Change>(4 * operator.changes.length).fill('transfer')],
    msBetweenChanges: Math.ceil(options.electionTimeoutMs / 4),
  };
  return {
    ...plan,
    operator: dice.chance(hasChunkedTransfers ? 0.9 : 0.2) ? transfers : operator,
    tuning: { ...tuning, pieceBytes: dice.pick([128, 512, 2_048]) },
    // The Redis protocol has no frames to shuffle, and no checksums.
    network: { ...network, doubled: 0, overtaken: 0 },
    faults: [
      ...plan.faults.map((fault) => (fault === 'damagePackets' ? 'break' : fault)),
      ...more,
      ...steps,
    ],
    workload: { ...workload, followers: 1, pinned: 0, maxRestMs: options.electionTimeoutMs },
    coordination: {
      ...coordination,
      clients: Math.max(0, coordination.clients - 2),
      // The sessions of nodes live for minutes.
      outlivesSessions: false,
    },
    redis: {
      owners: [
        ...strings,
        ...Array.from({ length: dice.between(1, 3) }, () => dice.pick(OWNED_TYPES)),
      ],
      queues: dice.pick([['BLPOP'], [dice.pick(TAKES)], TAKES]),
      consumers: dice.between(1, 4),
      tellers: dice.between(0, 2),
      writers: dice.pick(hasChunkedTransfers ? [3, 6] : [0, 0, 1, 4]),
      hasInspector: dice.chance(0.4),
      maxMemberBytes: dice.pick([150, 600, 1_000]),
      maxRestMs: Math.ceil(options.electionTimeoutMs * dice.pick([0.05, 0.2, 0.5])),
      seed: dice.random.nextUint32(),
      further: FURTHER_CLIENTS.filter(() => dice.chance(0.5)),
      trackedKeys: dice.pick([0, 0, 1, 2]),
    },
    ...(dice.chance(0.3) && {
      singleFault: { kind: dice.pick(UNFIT), hitsLeader: dice.chance(0.6) },
    }),
  };
}
