import type { Durability } from '../../src/shared/types.js';
import type { LogStoreOptions } from '../../src/store/types.js';
import type { World } from './world.js';

/** The options of the store and of its writes during one life. */
export interface LifeOptions {
  readonly store: LogStoreOptions & {
    readonly segmentSize: number;
    readonly durability: Durability;
    readonly idleFlushMs: number;
  };
  /** Durability of the next write. Undefined for the default of the store. */
  durabilityOfWrite(): Durability | undefined;
}

/** Small segments of odd sizes, so that there are many of them. */
export function drawOptions({ dice, workload }: World): LifeOptions {
  const byItself = workload.compacts === 'by itself';
  const segmentSize = dice.chance(0.5) ? 4_096 : Math.min(65_536, 4_095 + dice.magnitude(61_441));
  const mixture = dice.pick<readonly (Durability | undefined)[]>([
    [undefined],
    [undefined],
    ['flush'],
    ['none'],
    ['none', 'none', 'none', 'none', 'none', 'flush'],
    ['none', 'flush', undefined],
  ]);
  return {
    store: {
      segmentSize,
      // Most lives compress, and so most stores have files of both versions.
      compression: segmentSize % 3 !== 0,
      durability: dice.pick<Durability>(['flush', 'flush', 'none']),
      idleFlushMs: dice.pick([1, 10, 100]),
      tailCacheBytes: dice.pick([0, 2_000, 1_000_000]),
      // An automatic scrub would wait for an hour of virtual time. The steps call it instead.
      scrub: { automatic: false },
      compaction: {
        automatic: byItself || dice.chance(0.75),
        bytesPerSecond: byItself ? 0 : dice.pick([0, 0, 0, 20_000, 1_000_000]),
      },
    },
    durabilityOfWrite: () => dice.pick(mixture),
  };
}
