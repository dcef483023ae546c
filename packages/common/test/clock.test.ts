import { describe, expect, it } from 'vitest';
import { countJumps, countSleep, quickNow, systemClock } from '../src/clock.js';

/** Clocks of a machine that can be suspended. Only the monotonic clock stops then. */
function sleepyMachine() {
  const machine = { monotonic: 5_000, wall: 1_700_000_000_000, boot: 90_000, bootReads: 0 };
  const clocks = {
    monotonic: () => machine.monotonic,
    wall: () => machine.wall,
    boot: () => {
      machine.bootReads++;
      // The boot clock of Linux has this precision.
      return Math.floor(machine.boot / 10) * 10;
    },
  };
  const now = countSleep(clocks);
  const pass = (ms: number, isAsleep = false): void => {
    machine.wall += ms;
    machine.boot += ms;
    if (!isAsleep) machine.monotonic += ms;
  };
  return { machine, clocks, now, pass };
}

describe('the count of jumps', () => {
  it.each([
    ['wall', 5],
    ['wall', -5],
    ['boot', 40],
  ] as const)('rises once when the %s clock moves by %d ms', (clock, ms) => {
    const { machine, clocks, pass } = sleepyMachine();
    const jumps = countJumps(clocks);
    const after = (passedMs: number): number => {
      pass(passedMs);
      return jumps();
    };
    expect([after(7), after(60_001)]).toEqual([0, 0]);
    machine[clock] += ms;
    expect([after(1), after(7), after(60_001)]).toEqual([1, 1, 1]);
  });
});

describe('a clock that includes the time while the machine is suspended', () => {
  it('includes each suspension when it is read next', () => {
    const { now, pass } = sleepyMachine();
    const start = now();
    pass(100);
    pass(3_000, true);
    expect(Math.abs(now() - start - 3_100)).toBeLessThanOrEqual(10);
    pass(50);
    pass(400, true);
    expect(Math.abs(now() - start - 3_550)).toBeLessThanOrEqual(10);
  });

  it('ignores changes of the time of day', () => {
    const { machine, now, pass } = sleepyMachine();
    const start = now();
    for (const stepMs of [60_000, -3_600_000]) {
      machine.wall += stepMs;
      expect(now()).toBe(start);
    }
    pass(70);
    expect(now()).toBe(start + 70);
  });

  it('includes a suspension after which the time of day is changed', () => {
    const { machine, now, pass } = sleepyMachine();
    const start = now();
    pass(8_000, true);
    machine.wall -= 700;
    expect(now() - start).toBeGreaterThanOrEqual(7_990);
  });

  it('reads the slow clock only if the difference of the others has changed', () => {
    const { machine, now, pass } = sleepyMachine();
    for (let reads = 0; reads < 1_000; reads++) {
      pass(1);
      now();
    }
    expect(machine.bootReads).toBe(1);
    pass(1_000, true);
    for (let reads = 0; reads < 1_000; reads++) now();
    expect(machine.bootReads).toBe(2);
  });
});

it('quickNow has the time of the clock that it is given', () => {
  expect(quickNow({ now: () => 7 })).toBe(7);
  const times = [systemClock.now(), quickNow(systemClock), systemClock.now()];
  expect(times).toEqual(times.toSorted((one, other) => one - other));
});

describe('the system clock', () => {
  it('does not fire a timer immediately if its delay exceeds the limit of Node', async () => {
    const fired: string[] = [];
    const cancel = systemClock.setTimer(() => fired.push('long'), 2 ** 31);
    // Timers do not keep the process running.
    const alive = setInterval(() => {}, 1_000);
    await new Promise<void>((resolve) => {
      systemClock.setTimer(() => {
        fired.push('short');
        resolve();
      }, 20);
    });
    clearInterval(alive);
    cancel();
    expect(fired).toEqual(['short']);
  });
});
