import { turns } from '@dle/common/test-support';
import { ManualClock } from '@dle/common/testing';
import type { Control, Waiter } from '@dle/net';
import { describe, expect, it } from 'vitest';
import { PATIENCE_MS, PROBE_EVERY_MS, Probe } from '../../src/cluster/peers/probe.js';

/** A probe of a member that the test plays. */
function probing() {
  const clock = Object.assign(new ManualClock(), { timeOfDay: (): number => 50_000 + clock.now() });
  const asked: Waiter[] = [];
  const results: boolean[] = [];
  const link = { isOpen: true };
  const rpc = { ask: (_: Control, __: unknown, waiter: Waiter) => void asked.push(waiter) };
  const probe: Probe = new Probe({
    clock,
    rpc: () => (link.isOpen ? rpc : undefined),
    probed: () => void results.push(probe.isAnswering),
  });
  const answer = (control: Control = {}) =>
    asked.shift()!.succeed({ control, raw: new Uint8Array() });
  const pass = async (ms: number): Promise<void> => {
    clock.pass(ms);
    await turns(2);
  };
  probe.ask();
  return { clock, probe, asked, results, link, answer, pass };
}

describe('the probe of a member', () => {
  it('reports the round trip, the offset of the clock, the version and the ports', async () => {
    const { clock, probe, answer, pass, results } = probing();
    const ports = { http: 'a:1', redisPort: 2, redisAddress: 'b:3', version: '9.9.9' };
    await pass(10);
    const time = clock.timeOfDay() + 7_000;
    await pass(10);
    answer({ time, ...ports });
    expect(probe.report).toMatchObject({ roundTripMs: 20, clockOffsetMs: 7_000, ...ports });
    expect(results).toEqual([true]);
  });

  it('notices a frozen member within a second, sends it one request, and keeps its ports', async () => {
    const { probe, answer, pass, asked, results } = probing();
    answer({ redisPort: 2 });
    await pass(1_000);
    expect(results).toEqual([true, false]);
    await pass(10 * PROBE_EVERY_MS);
    expect(asked).toHaveLength(1);
    expect(probe.report?.redisPort).toBe(2);
    answer();
    expect(probe.isAnswering).toBe(true);
    // The long round trip does not delay the next notice.
    await pass(1_000);
    expect(probe.isAnswering).toBe(false);
  });

  it('does not take a distant member for a frozen one', async () => {
    const { answer, pass, results } = probing();
    await pass(2 * PATIENCE_MS);
    answer();
    results.length = 0;
    await pass(PROBE_EVERY_MS + 2 * PATIENCE_MS + 100);
    answer();
    expect(results).toEqual([true]);
  });

  it('does not blame the member for a pause of this process', async () => {
    const { clock, answer, results } = probing();
    clock.pause(5_000);
    answer();
    await turns(2);
    expect(results).toEqual([true]);
  });

  it('reports a lost connection at once, and nothing after it is closed', async () => {
    const { clock, probe, answer, link, results } = probing();
    answer();
    link.isOpen = false;
    probe.ask();
    expect(results).toEqual([true, false]);
    link.isOpen = true;
    probe.ask();
    probe.close();
    answer();
    probe.ask();
    expect(results).toEqual([true, false]);
    expect(clock.delays).toEqual([]);
  });
});
