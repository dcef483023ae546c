// @module-tag long

import { toBytes } from '@dle/common';
import { prefixEnd } from '@dle/common/internal';
import { rounds, testSeeds } from '@dle/common/test-support';
import { Dice } from '@dle/common/testing';
import type { Condition } from '@dle/protocol';
import { onVirtualTime } from '@dle/virtual/testing';
import { afterEach, beforeEach, expect, it, type MockInstance, vi } from 'vitest';
import { LongPolls } from '../../src/base/shared/long-polls.js';
import { del, put, type Reply, ScriptedNode } from './support/scripted-node.js';

onVirtualTime();

const MIB = 1024 * 1024;

let node: ScriptedNode;
/** What the node counts for each kind of long poll. */
let counted: MockInstance<LongPolls['usage']>;

beforeEach(async () => {
  counted = vi.spyOn(LongPolls.prototype, 'usage');
  node = await ScriptedNode.start();
});

afterEach(async () => {
  vi.restoreAllMocks();
  await node.close();
});

const total = (): { calls: number; bytes: number } => {
  const all = [...new Set(counted.mock.results.map(({ value }) => value))];
  const sum = (part: 'count' | 'bytes') => all.reduce((result, one) => result + one[part], 0);
  return { calls: sum('count'), bytes: sum('bytes') };
};

function exists(key: string): Condition {
  const gte = toBytes(key);
  return { type: 'some', range: { gte, lt: prefixEnd(gte) } };
}

async function settle(): Promise<void> {
  for (let round = 0; round < 6; round++) {
    node.clock.endTurn();
    await node.commit();
  }
}

it('counts each waiting transaction once, whatever ends it', async () => {
  for (const seed of testSeeds(rounds(10))) {
    const dice = new Dice(seed);
    const waiting = new Map<Reply, number>();
    let session = await node.openSession(600_000);
    for (let step = 0; step < 80; step++) {
      const key = `k${dice.below(3)}`;
      const kind = dice.below(10);
      if (kind < 5) {
        const call = dice.chance(0.5) ? session.call(dice.below(3)) : undefined;
        const value = 'x'.repeat(dice.below(1_000));
        const wish = {
          ...(call && { call }),
          if: [exists(key)],
          do: [del(key), put('taken', value)],
        };
        // Both bounds of the range, the key to delete, and the put.
        const bytes = 3 * key.length + 'taken'.length + value.length + (call?.session.length ?? 0);
        waiting.set(node.wait(wish, 500 + dice.below(5_000)), bytes);
      } else if (kind < 7) node.ask([{ do: [put(key, 'x')] }]);
      else if (kind === 7) {
        const [one] = waiting.keys();
        if (one !== undefined) one.isGone = true;
        await node.live(500);
      } else if (kind === 8) await node.live(dice.below(2_000));
      else if (dice.chance(0.3)) {
        await node.loseLead();
        await node.lead();
        session = await node.openSession(600_000);
      }
      await settle();
      for (const reply of waiting.keys()) if (reply.isSettled) waiting.delete(reply);
      const bytes = [...waiting.values()].reduce((sum, one) => sum + one, 0);
      expect({ step, ...total() }).toEqual({ step, calls: waiting.size, bytes });
    }
    await node.loseLead();
    expect(total()).toEqual({ calls: 0, bytes: 0 });
    await node.lead();
  }
});

it('counts calls for locks until they leave the queue', async () => {
  const dice = new Dice(1);
  const sessions = await Promise.all(Array.from({ length: 4 }, () => node.openSession(600_000)));
  for (let round = 0; round < rounds(3); round++) {
    const replies = Array.from({ length: 40 }, () => {
      const session = sessions[dice.below(sessions.length)]!;
      return node.lock(
        session.call(dice.below(5)),
        `l${dice.below(3)}`,
        'x'.repeat(dice.below(100)),
      );
    });
    await settle();
    const { calls } = total();
    expect(calls).toBeGreaterThanOrEqual(replies.filter(({ isSettled }) => !isSettled).length);
    if (dice.chance(0.3)) {
      await node.loseLead();
      await node.lead();
      for (const [at] of sessions.entries()) sessions[at] = await node.openSession(600_000);
    } else await node.live(26_000);
    expect(total()).toEqual({ calls: 0, bytes: 0 });
  }
});

it('refuses transactions that would need too much memory, and then accepts others', async () => {
  const value = 'x'.repeat(7 * MIB);
  const wish = { if: [exists('k')], do: [put('large', value)] };
  for (let at = 0; at < 9; at++) node.wait(wish, 60_000);
  const overloaded = expect.objectContaining({ code: 'DLE_OVERLOADED', retryable: true });
  expect(() => node.wait(wish, 60_000)).toThrow(overloaded);
  await settle();
  node.ask([{ do: [put('k', 'x')] }]);
  await settle();
  expect(total()).toEqual({ calls: 0, bytes: 0 });
  node.wait({ ...wish, if: [exists('l')] }, 60_000);
});
