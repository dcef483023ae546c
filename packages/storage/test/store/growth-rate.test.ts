import { ManualClock } from '@dle/common/testing';
import { describe, expect, it } from 'vitest';
import { GrowthRate } from '../../src/store/growth-rate.js';

describe('the growth rate', () => {
  it('is measured between two calls', () => {
    const clock = new ManualClock();
    const growth = new GrowthRate(clock, 1_000);
    clock.pass(2_000);
    expect(growth.measure(5_000)).toBe(2_000);
    clock.pass(500);
    expect(growth.measure(5_050)).toBe(100);
    clock.pass(500);
    expect(growth.measure(5_050)).toBe(0);
  });

  it('is not measured in a short time, and is never negative', () => {
    const clock = new ManualClock();
    const growth = new GrowthRate(clock, 0);
    clock.pass(1_000);
    expect(growth.measure(700)).toBe(700);
    clock.pass(1);
    expect(growth.measure(90_000)).toBe(700);
    clock.pass(999);
    expect(growth.measure(90_700)).toBe(90_000);
    clock.pass(1_000);
    expect(growth.measure(100)).toBe(0);
  });
});
