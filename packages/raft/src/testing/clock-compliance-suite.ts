import assert from 'node:assert/strict';
import type { Clock } from '@dle/common';
import type { TestFunction } from '@dle/storage/testing';

/** A clock, and a way to let time pass. */
export interface ClockUnderTest {
  readonly clock: Clock;
  /**
   * Resolves when at least this many milliseconds have passed on the clock, and all timers and
   * deferred calls that are due by then have run.
   */
  pass(milliseconds: number): Promise<void>;
}

/** Real timers may fire this much too early, in milliseconds. */
const EARLY_MS = 1;

/** Tests a clock. `create` is called once per test. */
export function clockComplianceSuite(test: TestFunction, create: () => ClockUnderTest): void {
  const check = (name: string, body: (subject: ClockUnderTest) => Promise<void>): void => {
    test(name, () => body(create()));
  };

  check('is monotonic', async ({ clock, pass }) => {
    const start = clock.now();
    let last = start;
    for (let round = 0; round < 5; round++) {
      await pass(3);
      const now = clock.now();
      assert.ok(Number.isFinite(now) && now >= last, `${now} after ${last}`);
      last = now;
    }
    assert.ok(last >= start + 15, `${last} after 15 ms from ${start}`);
  });

  check('fires a timer once, when it is due', async ({ clock, pass }) => {
    const due = clock.now() + 10;
    const fired: number[] = [];
    clock.setTimer(() => fired.push(clock.now()), 10);
    assert.deepEqual(fired, []);
    await pass(30);
    assert.equal(fired.length, 1);
    assert.ok(fired[0]! >= due - EARLY_MS, `${fired[0]} instead of ${due}`);
  });

  check('fires a timer without delay at once, but not within the call', async ({ clock, pass }) => {
    let isSet = false;
    const fired: boolean[] = [];
    clock.setTimer(() => fired.push(isSet), 0);
    isSet = true;
    await pass(5);
    assert.deepEqual(fired, [true]);
  });

  check('does not fire a cancelled timer', async ({ clock, pass }) => {
    const fired: string[] = [];
    const cancel = clock.setTimer(() => fired.push('cancelled'), 5);
    const cancelLater = clock.setTimer(() => fired.push('kept'), 5);
    cancel();
    cancel();
    await pass(20);
    cancelLater();
    await pass(5);
    assert.deepEqual(fired, ['kept']);
  });

  check('accepts a new timer from within a timer', async ({ clock, pass }) => {
    const fired: number[] = [];
    const again = (): void => {
      if (fired.push(clock.now()) < 3) clock.setTimer(again, 2);
    };
    clock.setTimer(again, 2);
    for (let round = 0; round < 100 && fired.length < 3; round++) await pass(2);
    await pass(10);
    assert.equal(fired.length, 3);
  });

  check('runs deferred calls at the end of the turn, in order', async ({ clock, pass }) => {
    const calls: string[] = [];
    clock.defer(() => calls.push('first'));
    clock.defer(() => calls.push('second'));
    calls.push('same turn');
    await Promise.resolve();
    calls.push('promises');
    await pass(1);
    assert.deepEqual(calls, ['same turn', 'promises', 'first', 'second']);
  });

  check('runs calls that are deferred by a deferred call', async ({ clock, pass }) => {
    const calls: string[] = [];
    clock.defer(() => {
      clock.defer(() => calls.push('inner'));
      calls.push('outer');
    });
    await pass(1);
    await pass(1);
    assert.deepEqual(calls, ['outer', 'inner']);
  });
}
