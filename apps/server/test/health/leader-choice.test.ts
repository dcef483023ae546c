import { expect, it } from 'vitest';
import { LeaderChoice, type LeaderChoiceComponents } from '../../src/consensus/leader-choice.js';

it('a node that keeps losing the leadership backs off for at most two minutes', () => {
  let second = (): void => {};
  const choice = new LeaderChoice({
    clock: { now: () => 0 },
    waits: { answerMs: 1_500 },
    health: { onJudged: (listener: () => void) => (second = listener) },
    transport: { peers: [] },
    raft: () => undefined,
    sentinel: () => undefined,
  } as unknown as LeaderChoiceComponents);
  const backoffs = [1, 2, 3, 4, 5].map((term) => {
    choice.roleChanged(term);
    choice.roleChanged(undefined);
    let seconds = 0;
    for (; choice.isBackingOff; seconds++) second();
    return seconds;
  });
  expect(backoffs).toEqual([30, 60, 120, 120, 120]);
});
