import { setImmediate, setTimeout } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { StallMeter } from '../../src/storage/stall-meter.js';

const STALL_MS = 60;

function stall(): void {
  const end = performance.now() + STALL_MS;
  while (performance.now() < end);
}

/** Returns after the timer of the meter has fired. A late `setTimeout` alone can come before it. */
async function tick(): Promise<void> {
  await setTimeout(10);
  await setImmediate();
  await setImmediate();
}

describe('the stall meter', () => {
  it('measures a pause between two turns', async () => {
    const meter = new StallMeter();
    meter.start();
    await setImmediate();
    meter.turn();
    stall();
    expect(meter.turn()).toBeGreaterThanOrEqual(STALL_MS);
    expect(meter.stop().longestMs).toBeGreaterThanOrEqual(STALL_MS);
  });

  it('measures a pause without counted turns', async () => {
    const meter = new StallMeter();
    meter.start();
    await tick();
    stall();
    await tick();
    // The timer may be due during the first millisecond of the stall.
    expect(meter.stop().longestMs).toBeGreaterThan(STALL_MS - 5);
  });
});
