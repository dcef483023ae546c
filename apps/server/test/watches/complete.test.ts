import type { KeyRange } from '@dle/client';
import { SeededRandom } from '@dle/common';
import { rounds, testSeeds } from '@dle/common/test-support';
import { onVirtualTime } from '@dle/virtual/testing';
import { expect, it, onTestFinished } from 'vitest';
import { comparedWatch } from '../support/compared-watch.js';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

const KEYS = 20;
const WRITES = 150;

interface Written {
  readonly revision: number;
  readonly key: string;
  readonly value: string | undefined;
}

function isIn(range: KeyRange, key: string): boolean {
  if ('key' in range) return key === range.key;
  if ('prefix' in range) return key.startsWith(`${range.prefix}`);
  const { gte = '', lt } = range;
  return key >= `${gte}` && (lt === undefined || key < `${lt}`);
}

const SEEDS = testSeeds(rounds(1));

it.each(SEEDS)(
  'a watch returns the same changes as a scan of the whole history, seed %i',
  async (seed) => {
    const cluster = await VirtualCluster.start(1);
    onTestFinished(() => cluster.close());
    const { client } = cluster;
    const written: Written[] = [];
    const random = new SeededRandom(seed);
    const draw = (count: number): number => random.nextUint32() % count;
    const draws = (): string => `${seed}/${draw(KEYS)}`;
    const put = async (keys: Iterable<string>, value: string): Promise<void> => {
      const puts = [...new Set(keys)].map((key) => ({ put: key, value }));
      const { revision } = await client.txn({ do: puts });
      for (const { put: key } of puts) written.push({ revision, key, value });
    };
    const follow = async (range: KeyRange, after: number): Promise<Written[]> => {
      const found: Written[] = [];
      for await (const { changes } of comparedWatch(client, range, { after })) {
        for (const { revision, key, value } of changes) {
          found.push({ revision, key: `${key}`, value: value && `${value}` });
        }
        if (changes.some(({ value }) => `${value}` === `end ${seed}`)) break;
      }
      return found;
    };
    const followed: { range: KeyRange; after: number; found: Promise<Written[]> }[] = [];
    for (let at = 0; at < WRITES; at++) {
      // The log is long enough that some polls need several scans.
      await put([draws(), draws(), draws()], `${at} `.padEnd([5, 500, 20_000][draw(3)]!, 'x'));
      const key = draws();
      const { revision, existed } = await client.del(key);
      if (existed) written.push({ revision, key, value: undefined });
      if (at % 5 > 0) continue;
      const range = [{ key }, { prefix: key }, { gte: key }, { lt: `${seed}/~` }, {}][draw(5)]!;
      const after = written[draw(written.length)]!.revision - draw(3);
      followed.push({ range, after, found: follow(range, after) });
    }
    const all = Array.from({ length: KEYS }, (_, at) => `${seed}/${at}`);
    await put(all, `end ${seed}`);
    for (const { range, after, found } of followed) {
      const expected = written.filter(({ revision, key }) => revision > after && isIn(range, key));
      const what = `seed ${seed}, ${JSON.stringify(range)} after ${after}`;
      expect(digest(await found), what).toEqual(digest(expected));
    }
  },
);

/** Shortens the list, so that a failure can be read. */
function digest(changes: readonly Written[]): string[] {
  return changes.map(({ revision, key, value }) => `${revision} ${key}=${value?.slice(0, 5)}`);
}
