import type { Dice } from '@dle/common/testing';
import * as redis from '@dle/redis/internal';
import * as server from '@dle/server/internal';

/** The thresholds that a run has made tiny. The others keep the values of the product. */
export interface ThresholdPlan {
  readonly server: Partial<server.Thresholds>;
  readonly redis: Partial<redis.Thresholds>;
}

/** The type demands values for each threshold, so a new one cannot be left out. */
type TinyValues<Thresholds> = Readonly<Record<keyof Thresholds, readonly number[]>>;

const OF_SERVER: TinyValues<server.Thresholds> = {
  transferChunkBytes: [200, 1_000, 4_000],
  largeCallBytes: [100],
  groupCommitSteps: [1, 2],
  groupCommitBytes: [300],
  crowdWrites: [1, 2],
  listingPageBytes: [1, 100],
  subscriberPartBytes: [1],
  entryBytes: [1, 500],
  entryKeys: [1, 3],
  earlierReplyBytes: [1, 100],
  untimedWork: [1_000, 20_000],
  largeValueBytes: [2, 100],
  openCollections: [1, 2],
  foundKeys: [1, 2],
  changeObjects: [1, 3],
  removedChangeBytes: [1],
  plainStringBytes: [30, 300],
  rewrittenStringBytes: [3, 50],
  stringPageBytes: [32, 100],
  collectionPageBytes: [128, 256],
  fewPages: [0, 3],
  manyRecords: [2],
  sweptRecords: [4, 20],
  largeWriteBytes: [40, 400],
  minWindowBytes: [1, 1_000],
  maxWindowBytes: [1_000, 5_000],
  orderedWriters: [3],
  writeSessions: [1, 3],
  keptOutcomeBytes: [30],
  batchEntries: [1, 3],
  batchBytes: [1, 500],
  unansweredBytes: [300, 3_000],
  listedKeys: [1, 2],
  expiredKeys: [1, 2],
  movedJobs: [1, 2],
  forwardedReads: [1],
  diskRounds: [1, 3],
  rehearsalWork: [1, 5_000],
  feedReadBytes: [1, 500],
  watchAnswerBytes: [1, 200],
};

const OF_REDIS: TinyValues<redis.Thresholds> = {
  sliceBytes: [100, 1_000],
  sliceItems: [1, 5],
  keptSearchBytes: [50],
  freedPages: [0, 2],
  decodedPages: [1, 8],
  parkedPages: [1, 4],
  patchedPages: [1, 16],
  smallLeaves: [1, 4],
  stepsAtOnce: [1, 3],
  burstsInFlight: [1, 3],
  bytesInFlight: [100],
  messagesAtOnce: [1, 2],
  wordsAtOnce: [8],
  heldKeys: [0, 2],
};

/** Makes none, some or most thresholds tiny. Paths meet each other only in a mixture. */
export function drawThresholds(dice: Dice): ThresholdPlan {
  const share = dice.pick([0, 0.2, 0.5, 0.9]);
  const draw = (values: TinyValues<object>): Record<string, number> =>
    Object.fromEntries(
      Object.entries<readonly number[]>(values)
        .filter(() => dice.chance(share))
        .map(([name, tiny]) => [name, dice.pick(tiny)]),
    );
  return { server: draw(OF_SERVER), redis: draw(OF_REDIS) };
}

/** Runs `work` with the thresholds of `plan`. They hold for all nodes of the process. */
export async function withThresholds<T>(plan: ThresholdPlan, work: () => Promise<T>): Promise<T> {
  Object.assign(server.thresholds, plan.server);
  Object.assign(redis.thresholds, plan.redis);
  try {
    return await work();
  } finally {
    Object.assign(server.thresholds, new server.Thresholds());
    Object.assign(redis.thresholds, new redis.Thresholds());
  }
}
