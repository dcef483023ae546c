import { type DleError, SeededRandom, toBytes } from '@dle/common';
import { prefixEnd } from '@dle/common/internal';
import { FairTurns } from '@dle/net';
import { parseWatchPage, type WatchPage } from '@dle/protocol';
import { onVirtualTime } from '@dle/virtual/testing';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { LongPolls, SWEEP_MS } from '../../src/base/shared/long-polls.js';
import { ChangeFeed } from '../../src/state/feed/change-feed.js';
import { Poll } from '../../src/state/watches/poll.js';
import { Watches } from '../../src/state/watches/watches.js';
import { ManualTurns } from '../coordination/support/manual-turns.js';
import { put, ScriptedNode } from '../coordination/support/scripted-node.js';

onVirtualTime();

/** Well below an election timeout, in milliseconds. */
const LONGEST_TURN_MS = 50;
const { accepts } = Poll.prototype;

let node: ScriptedNode;
let clock: ManualTurns;
let watches: Watches;
/** The watches have a feed of their own, on their clock. */
let applied: () => void;

// Comparing a change with a poll takes 0.5 µs, and an answer 0.1 ms.
beforeEach(async () => {
  node = await ScriptedNode.start();
  clock = new ManualTurns();
  const parts = { clock, turns: new FairTurns({ clock }) };
  const polls = new LongPolls({ ...parts, hasLeader: () => true });
  const feed = new ChangeFeed({ clock });
  feed.source = { store: node.store };
  applied = () => feed.apply(node.store.appliedIndex);
  watches = new Watches({ ...parts, polls, feed, store: node.store, random: new SeededRandom(1) });
  Poll.prototype.accepts = function (this: Poll, revision, entryBytes) {
    clock.spend(0.000_5);
    return accepts.call(this, revision, entryBytes);
  };
});

afterEach(async () => {
  Poll.prototype.accepts = accepts;
  await node.close();
});

interface Answers {
  count: number;
  /** One of the answers. */
  last?: () => WatchPage;
  /** The different sizes and revisions of the answers. */
  readonly kinds: Set<string>;
}

/** Starts 10,000 polls for the keys of `write`. */
function pollAll(after: number, waitMs: number): Answers {
  const answers: Answers = { count: 0, kinds: new Set() };
  const gte = toBytes('key/');
  const query = { range: { gte, lt: prefixEnd(gte) }, after, waitMs };
  for (let at = 0; at < 10_000; at++) {
    watches.poll(
      query,
      () => false,
      (error: DleError | undefined, answer) => {
        if (answer === undefined) throw error;
        const { through, changes } = answer;
        clock.spend(0.1);
        answers.count++;
        answers.kinds.add(`${through} ${changes.map(({ length }) => length)}`);
        answers.last = () => parseWatchPage({ through }, Buffer.concat(changes));
      },
    );
  }
  return answers;
}

/** Writes one revision. */
async function write(keys: number): Promise<number> {
  const puts = Array.from({ length: keys }, (_, at) => put(`key/${at}`, 'x'));
  const { revision } = await node.txn({ do: puts });
  applied();
  return revision;
}

/** Runs turns until no work is left, with the timers that are due. Returns the longest duration. */
function longestTurn(): number {
  let longest = 0;
  for (let passMs = SWEEP_MS; passMs > 0 || clock.hasDeferred;) {
    const [began, stepMs] = [clock.now(), Math.min(passMs, 50)];
    clock.oneTurn();
    clock.pass(stepMs);
    passMs -= stepMs;
    longest = Math.max(longest, clock.now() - began - stepMs);
  }
  return longest;
}

it('one transaction that wakes 10,000 watches takes short turns, and each gets all of it', async () => {
  const answers = pollAll(node.store.appliedIndex, 100);
  clock.endTurn();
  const revision = await write(100);
  // The deadline passes during the scan.
  expect(longestTurn()).toBeLessThan(LONGEST_TURN_MS);
  expect([answers.count, answers.kinds.size]).toEqual([10_000, 1]);
  const { through, changes } = answers.last!();
  expect([through, changes.length]).toEqual([revision, 100]);
});

it('10,000 watches from an old revision take short turns, and get whole revisions', async () => {
  const after = node.store.appliedIndex;
  for (let at = 0; at < 40; at++) await write(30);
  const answers = pollAll(after, 30_000);
  expect(longestTurn()).toBeLessThan(LONGEST_TURN_MS);
  expect([answers.count, answers.kinds.size]).toEqual([10_000, 1]);
  const { through, changes } = answers.last!();
  // The scan has ended early, because the node keeps all answers in memory until then.
  expect(through).toBeLessThan(node.store.appliedIndex);
  expect([changes.length, changes.at(-1)!.revision]).toEqual([30 * (through - after), through]);
});

it('the sweep answers 10,000 watches in short turns', () => {
  const answers = pollAll(node.store.appliedIndex, 100);
  expect(longestTurn()).toBeLessThan(LONGEST_TURN_MS);
  expect(answers.count).toBe(10_000);
});
