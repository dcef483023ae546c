// @module-tag long

import { rounds } from '@dle/common/test-support';
import { expect, it } from 'vitest';
import { faultRun } from './fault-run.js';
import type { Fault } from './nemesis.js';

/** The first five changes have different kinds. */
const CHANGES: readonly (readonly [Fault['kind'], Fault['victim']])[] = [
  ['grow', 'any'],
  ['transfer', 'follower'],
  ['wipe', 'follower'],
  ['replace', 'leader'],
  ['shrink', 'leader'],
  ['grow', 'any'],
  ['grow', 'any'],
  ['transfer', 'follower'],
  ['shrink', 'follower'],
  ['wipe', 'leader'],
  ['shrink', 'leader'],
  ['transfer', 'follower'],
];

/** Schedules the changes one after the other without pauses. */
function scheduleOf(changes: typeof CHANGES): Fault[] {
  const rest = { lastsMs: 0, how: 'hold', delayMs: 0, dice: 1 } as const;
  return changes.map(([kind, victim], at) => ({ kind, victim, at: at * 100, ...rest }));
}

it('a cluster under load adds, removes and replaces members and leaders', async () => {
  const schedule = scheduleOf(CHANGES.slice(0, rounds(5)));
  const options = { seed: 1, durationMs: 0, schedule, coordinates: false, changeTimeoutMs: 60_000 };
  const { problems, hits, outcomes } = await faultRun(options);
  expect(problems, `${hits.join('\n')}\n${problems.join('\n')}`).toEqual([]);
  expect(outcomes.ok).toBeGreaterThan(100);
  for (const hit of hits.filter((one) => !one.includes('transfer'))) expect(hit).toMatch(/: ok$/);
}, 600_000);
