import { SeededRandom } from '@dle/common';
import { expect, it } from 'vitest';
import { DEFAULT_CORE_OPTIONS, type Message, RaftCore } from '../../src/index.js';

const TIMEOUT_MS = DEFAULT_CORE_OPTIONS.electionTimeoutMs;
const QUESTION: Message = {
  type: 'preVoteRequest',
  from: 2,
  to: 1,
  term: 2,
  lastIndex: 1,
  lastTerm: 1,
};

/** Returns a restarted node 1 of three, whose log took `silentMs` to open. */
function restarted(silentMs: number): RaftCore {
  const configuration = { voters: [1, 2, 3] };
  const first = {
    firstIndex: 1,
    count: 1,
    termAt: () => 1,
    bytesAt: () => 100,
    configurations: [{ index: 1, configuration }],
  };
  const recovered = {
    term: 1,
    vote: 0,
    commit: 1,
    restarted: true,
    silentMs,
    lostData: false,
    base: { index: 0, term: 0, configuration: undefined },
    batches: [first],
  };
  const options = { ...DEFAULT_CORE_OPTIONS, id: 1 };
  return new RaftCore({ random: new SeededRandom(1) }, options, recovered, 0);
}

function votes(core: RaftCore, now: number): boolean {
  const effects = core.step({ type: 'message', now, message: QUESTION });
  return effects.some((effect) => effect.type === 'send' || effect.type === 'saveVote');
}

it('the time to open the log shortens the time in which a restarted node withholds its vote', () => {
  expect(votes(restarted(0), 2 * TIMEOUT_MS - 1)).toBe(false);
  expect(votes(restarted(0), 2 * TIMEOUT_MS)).toBe(true);
  expect(votes(restarted(1.5 * TIMEOUT_MS), TIMEOUT_MS / 2 - 1)).toBe(false);
  expect(votes(restarted(1.5 * TIMEOUT_MS), TIMEOUT_MS / 2)).toBe(true);
  expect(votes(restarted(10 * TIMEOUT_MS), 0)).toBe(true);
});
