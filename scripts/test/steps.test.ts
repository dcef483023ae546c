import { afterEach, expect, test, vi } from 'vitest';
import { runStep, runSteps } from '../testing/steps.ts';

const shell = (name: string, script: string) => ({
  name,
  budget: 1,
  command: ['sh', '-c', script],
});

function printed(): () => string {
  const log = vi.spyOn(console, 'log').mockImplementation(() => {});
  return () => log.mock.calls.join('\n');
}

afterEach(() => vi.restoreAllMocks());

test('a step that passes shows only its warnings, and one that fails all of its output', async () => {
  const output = printed();
  const results = await runSteps([
    shell('good', 'echo chatter; echo a warning'),
    shell('bad', 'echo the reason >&2; exit 3'),
    { name: 'missing', budget: 1, command: ['no-such-program'] },
  ]);
  const outcomes = Object.fromEntries(results.map(({ name, isOk }) => [name, isOk]));
  expect(outcomes).toEqual({ good: true, bad: false, missing: false });
  expect(output()).toMatch(/^ok +good +\d+ s\n +a warning$/m);
  expect(output()).toContain('FAIL  bad\nthe reason');
  expect(output()).toContain('no-such-program ENOENT');
  expect(output()).not.toContain('chatter');
});

test('a step that hangs fails at its timeout, and what it has started ends too', async () => {
  const output = printed();
  const result = await runStep(shell('hangs', 'sleep 1000 & echo "child $!"; wait'), 1);
  expect(result.isOk).toBe(false);
  expect(output()).toContain('It has not ended within 1 s, and was killed.');
  const child = Number(/child (\d+)/.exec(output())?.[1]);
  await vi.waitFor(() => expect(() => process.kill(child, 0)).toThrow('ESRCH'), 30_000);
});
