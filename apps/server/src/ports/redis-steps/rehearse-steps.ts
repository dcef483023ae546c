import { SeededRandom } from '@dle/common';
import type { Protocol, Step } from '@dle/redis';
import { isFlush, keysToRead } from '@dle/redis/internal';
import { REHEARSED } from '../../state/keyspace/rehearsal.js';
import type { RequestKeys } from '../../state/keyspace/request-keys.js';
import { databaseKey } from '../../state/records/system-keys.js';
import { type LeaderParts, RedisKeyspace, type RedisKeyspaceComponents } from './redis-keyspace.js';

/** The rehearsals of one Redis call that has met a cold record. */
export class StepsRehearsal {
  readonly #components: RedisKeyspaceComponents;
  readonly #seed: number;

  constructor(components: RedisKeyspaceComponents) {
    this.#components = components;
    this.#seed = components.random.nextUint32();
  }

  /**
   * Returns components with the same random seed for each run of the call, so that `SPOP` picks the
   * members whose pages were prefetched.
   */
  components(): RedisKeyspaceComponents {
    const { logger, redisVersion } = this.#components;
    return { random: new SeededRandom(this.#seed), logger, redisVersion };
  }

  run(
    keys: RequestKeys,
    { steps, protocol }: { readonly steps: readonly Step[]; readonly protocol: Protocol },
    leader?: LeaderParts,
  ): void {
    for (const step of steps) {
      for (const key of keysToRead(step)) keys.expect(databaseKey(step.database ?? 0, key), true);
    }
    const components = { ...this.components(), logger: undefined };
    const keyspace = new RedisKeyspace(keys, undefined, components, leader);
    const [first] = steps;
    if (first?.isTransaction === false && isFlush(first.commands[0]![0]!)) {
      // A flush is rehearsed without the limit for work: it needs the records of all keys at once,
      // and treating cold keys as absent cannot mislead it.
      keys.beginStep();
      keys.work.whenLong = undefined;
      keyspace.run(first, protocol);
      return;
    }
    for (const step of steps) {
      try {
        keyspace.run(step, protocol);
      } catch (thrown) {
        if (thrown === REHEARSED) return;
      }
    }
  }
}
