import { expect, it } from 'vitest';
import { type SnapshotPhase, SnapshotTurns } from '../../src/member/snapshot-turns.js';

function leader(connected: number[] = []) {
  let now = 0;
  const turns = new SnapshotTurns({ now: () => now }, 1_000);
  return (atMs: number, node: number, phase: SnapshotPhase) => {
    now = atMs;
    return turns.claim(node, phase, connected);
  };
}

it('a member that is always due does not pass one that waits', () => {
  const claim = leader();
  expect([1, 2, 1, 2].map((node, ms) => claim(ms, node, 'due'))).toEqual([
    true,
    false,
    false,
    true,
  ]);
});

it('an endless snapshot holds up the others for ten minutes', () => {
  const claim = leader();
  for (let ms = 0; ms <= 600_000; ms += 10_000) {
    claim(ms, 1, 'paused');
    expect(claim(ms, 2, 'due')).toBe(ms === 600_000);
  }
});

it('a member that never reports holds up a new leader for 20 election timeouts', () => {
  const claim = leader([1, 2]);
  expect([19_000, 20_000].map((ms) => claim(ms, 1, 'due'))).toEqual([false, true]);
});
