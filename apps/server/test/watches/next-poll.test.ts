import { SeededRandom } from '@dle/common';
import { EMPTY_BYTES } from '@dle/common/internal';
import { ManualClock } from '@dle/common/testing';
import { FairTurns } from '@dle/net';
import { expect, it } from 'vitest';
import { LongPolls } from '../../src/base/shared/long-polls.js';
import { ChangeFeed } from '../../src/state/feed/change-feed.js';
import { Watches, type WatchesComponents } from '../../src/state/watches/watches.js';

it('a node does not hang if an answer starts the next poll while a large entry is not applied', () => {
  const clock = new ManualClock();
  // Entry 2 has 4 MB. Each poll after entry 1 is therefore outdated as soon as it begins.
  const log = { firstIndex: 1, lastIndex: 2, bytesFrom: (index: number) => (index > 2 ? 0 : 4e6) };
  const store = { log, appliedIndex: 1 } as WatchesComponents['store'];
  const parts = { clock, turns: new FairTurns({ clock }), random: new SeededRandom(1), store };
  const watches = new Watches({
    ...parts,
    feed: new ChangeFeed({ clock }),
    polls: new LongPolls({ ...parts, hasLeader: () => true }),
  });
  const query = { range: { gte: EMPTY_BYTES, lt: undefined }, after: 1, waitMs: 10_000 };
  let polls = 0;
  const poll = (): void => {
    if (++polls < 100) watches.poll(query, () => false, poll);
  };
  poll();
  clock.pass(500);
  expect(polls).toBe(2);
});
