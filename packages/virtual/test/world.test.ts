import { Socket } from 'node:net';
import { expect, it } from 'vitest';
import { addressOf, World } from '../src/index.js';

function inWorld<T>(test: (world: World) => Promise<T>, seed = 1): Promise<T> {
  const world = new World(seed);
  return world.run(() => test(world));
}

it('jumps over the time in which everything waits, with the time of day', () =>
  inWorld(async (world) => {
    const before = Date.now();
    await world.sleep(600_000);
    expect([world.now, Date.now() - before]).toEqual([600_000, 600_000]);
  }));

it('continues a test in a state that lasts for only one event', () =>
  inWorld(async (world) => {
    let state = 0;
    for (let event = 0; event < 5; event++) world.clock.setTimer(() => state++, 100);
    await world.until('the third event', () => state === 3);
    expect(state).toBe(3);
  }));

it('says what a test has waited for in vain', async () => {
  for (const condition of [() => false, async () => undefined]) {
    const waiting = inWorld((world) => world.until('a leader', condition, 1_000));
    await expect(waiting).rejects.toThrow('timed out while waiting for a leader');
  }
});

it('passes on what a condition throws', async () => {
  const waiting = inWorld((world) =>
    world.until('an error', () => {
      if (world.now > 0) throw new Error('broken');
      return false;
    }),
  );
  await expect(waiting).rejects.toThrow('broken');
});

it('fails a test that hangs, with and without timers', async () => {
  await expect(inWorld(() => new Promise(() => {}))).rejects.toThrow('nothing will ever happen');
  const endless = inWorld(async (world) => {
    for (;;) await world.sleep(1_000);
  });
  await expect(endless).rejects.toThrow('the test hangs');
});

it('fails a test that uses a real timer or socket', async () => {
  await expect(inWorld(async () => setTimeout(() => {}))).rejects.toThrow('real setTimeout');
  await expect(inWorld(async () => new Socket().connect(0))).rejects.toThrow('real connect');
});

it('runs the timers of a paused process late, and those of a killed one never', () =>
  inWorld(async (world) => {
    const [paused, killed] = [world.process(), world.process()];
    const ran: number[] = [];
    for (const { components } of [paused, killed]) {
      components.clock.setTimer(() => ran.push(world.now), 10);
    }
    paused.pause(500);
    killed.kill();
    await world.sleep(1_000);
    expect(ran).toEqual([500]);
  }));

it('has the same latencies for the same seed, and others for another', async () => {
  const refusedAt = (world: World): Promise<number> =>
    new Promise((resolve) => {
      const socket = world.process().components.sockets.connect({ host: addressOf(1), port: 1 });
      socket.on('error', () => resolve(world.now));
    });
  const first = await inWorld(refusedAt, 1);
  expect(await inWorld(refusedAt, 1)).toBe(first);
  expect(await inWorld(refusedAt, 2)).not.toBe(first);
});
