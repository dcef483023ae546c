import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { DleError } from '@dle/common';
import { describe, expect, it } from 'vitest';
import { ReadQueue } from '../../src/driver/read-queue.js';
import { recordResults } from './settled-calls.js';

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

describe('ReadQueue', () => {
  it('confirms the reads of one turn together, and answers them when the index is applied', () => {
    const queue = new ReadQueue();
    const { settled, settle } = recordResults();
    queue.push('linearizable', settle('a'));
    queue.push('linearizable', settle('b'));
    const first = queue.take(0)[0]!.id;
    queue.push('linearizable', settle('c'));
    const second = queue.take(0)[0]!.id;
    expect(queue.take(0)).toEqual([]);
    queue.confirmed([first], 4, 0);
    queue.applied(3);
    expect(settled).toEqual({});
    queue.applied(4);
    expect(settled).toEqual({ a: 4, b: 4 });
    queue.refused([second], new DleError('DLE_NOT_LEADER', 'no'));
    expect(settled).toMatchObject({ c: 'DLE_NOT_LEADER' });
  });

  it('leaves answered reads to the collection of the young generation', () => {
    const oldBytes = (): number =>
      getHeapSpaceStatistics().find((space) => space.space_name === 'old_space')!.space_used_size;
    const queue = new ReadQueue();
    // The queue of a node is in the old generation.
    collectGarbage();
    collectGarbage();
    let [promoted, before] = [0, oldBytes()];
    let earlier: number[] = [];
    for (let turn = 0; turn < 4_000; turn++) {
      const request = new Array(4_000).fill(turn);
      queue.push('linearizable', () => request.length);
      const ids = queue.take(0).map(({ id }) => id);
      queue.confirmed(earlier, 1, 0);
      queue.applied(1);
      earlier = ids;
      const now = oldBytes();
      promoted += Math.max(now - before, 0);
      before = now;
    }
    // The requests have 128 MB.
    expect(promoted).toBeLessThan(10e6);
  });

  it('confirms each level separately', () => {
    const queue = new ReadQueue();
    const answered: string[] = [];
    const settle = (name: string) => () => answered.push(name);
    queue.push('lease', settle('a'));
    queue.push('follower', settle('b'));
    queue.push('lease', settle('c'));
    const [lease, follower] = queue.take(0);
    expect([lease?.level, follower?.level]).toEqual(['lease', 'follower']);
    // The lease read has a higher index than the read that is confirmed after it.
    queue.confirmed([lease!.id], 9, 0);
    queue.confirmed([follower!.id], 8, 0);
    queue.applied(8);
    expect(answered).toEqual([]);
    queue.applied(9);
    expect(answered).toEqual(['a', 'c', 'b']);
  });

  it('refuses reads above the limit until others are answered', () => {
    const queue = new ReadQueue();
    for (let i = 0; i < 65_536; i++) expect(queue.push('linearizable', () => {})).toBeUndefined();
    const refusal = { code: 'DLE_OVERLOADED', retryable: true, effect: 'none' };
    expect(queue.push('linearizable', () => {})).toMatchObject(refusal);
    queue.confirmed([queue.take(0)[0]!.id], 1, 0);
    queue.applied(1);
    expect(queue.push('linearizable', () => {})).toBeUndefined();
  });

  it('answers all reads when the node stops', () => {
    const queue = new ReadQueue();
    const { settled, settle } = recordResults();
    queue.push('linearizable', settle('confirmed'));
    queue.confirmed([queue.take(0)[0]!.id], 9, 0);
    queue.push('linearizable', settle('confirming'));
    queue.take(0);
    queue.push('linearizable', settle('gathered'));
    queue.failAll(new DleError('DLE_CLOSED', 'stopping'));
    expect(Object.values(settled)).toEqual(['DLE_CLOSED', 'DLE_CLOSED', 'DLE_CLOSED']);
  });
});
