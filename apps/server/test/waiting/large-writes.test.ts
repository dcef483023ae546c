import type { DleError } from '@dle/common';
import { FairTurns } from '@dle/net';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { LargeWrites } from '../../src/state/writes/large-writes.js';

onVirtualTime();

const KIB = 1024;
const MIB = 1024 * KIB;

/** A log that takes one write after the other, and whose answers then travel for `distanceMs`. */
function logWith(msPerMib: number, distanceMs: number) {
  const { clock } = world;
  const writes = new LargeWrites({ clock, patientClock: clock, turns: new FairTurns({ clock }) });
  let freeAt = 0;
  /** Resolves with the duration of the write. */
  const write = (bytes: number, connection: object = {}): Promise<number> =>
    new Promise((resolve, refuse) => {
      const askedAt = world.now;
      const start = (leave: (hasSucceeded: boolean) => void): void => {
        freeAt = Math.max(freeAt, world.now) + (bytes / MIB) * msPerMib;
        const end = (): void => {
          leave(true);
          resolve(world.now - askedAt);
        };
        clock.setTimer(end, freeAt + distanceMs - world.now);
      };
      if (writes.concerns(bytes, connection)) writes.add({ bytes, start, refuse }, connection);
      else start(() => {});
    });
  /** Writes for `ms` milliseconds, and returns the durations. */
  const writer = async (bytes: number, ms: number): Promise<number[]> => {
    const [connection, endsAt] = [{}, world.now + ms];
    const durations: number[] = [];
    while (world.now < endsAt) durations.push(await write(bytes, connection));
    return durations;
  };
  const writers = async (count: number, bytes: number, ms: number): Promise<number[]> =>
    (await Promise.all(Array.from({ length: count }, () => writer(bytes, ms)))).flat();
  return { writes, write, writer, writers };
}

it('a small write waits for two large ones at most, for as long as they go on', async () => {
  const log = logWith(15, 1);
  const [large, small] = await Promise.all([log.writers(32, MIB, 95_000), log.writer(100, 95_000)]);
  expect(Math.max(...small)).toBeLessThan(2 * 15 + 2);
  expect(large.length).toBeGreaterThan(0.9 * (95_000 / 15));
  expect(Math.max(...large)).toBeLessThan(1.1 * 32 * 16);
});

it('the window grows between distant nodes, so that the throughput stays', async () => {
  const large = await logWith(10, 80).writers(32, MIB, 30_000);
  expect(large.length).toBeGreaterThan(0.85 * (30_000 / 10));
});

it('a write of 50 KiB does not wait for all larger ones, and many do not starve those', async () => {
  const log = logWith(15, 1);
  const larger = log.writers(16, MIB, 9_000);
  await world.sleep(1_000);
  const alone = await log.writer(50 * KIB, 2_000);
  expect(alone.reduce((sum, ms) => sum + ms) / alone.length).toBeLessThan(50);
  await log.writers(16, 50 * KIB, 5_000);
  expect(Math.max(...(await larger))).toBeLessThan(1_000);
});

it('refuses large writes above 64 MiB, but no small one', async () => {
  const log = logWith(15, 1);
  const connection = {};
  const accepted = Array.from({ length: 8 }, () => log.write(8 * MIB, connection));
  await expect(log.write(MIB)).rejects.toMatchObject({ code: 'DLE_OVERLOADED', effect: 'none' });
  await Promise.all([...accepted, log.write(100, connection)]);
  await log.write(8 * MIB);
});

it('writes wait as long as others succeed, and fail after five seconds if none does', async () => {
  const slow = logWith(1_000, 1);
  await Promise.all(Array.from({ length: 20 }, () => slow.write(MIB)));

  const stalled = logWith(60_000, 1);
  const [connection, startedAt] = [{}, world.now];
  const first = stalled.write(MIB);
  const errors = await Promise.all(
    [MIB, 100].map((bytes) => stalled.write(bytes, connection).catch((error: DleError) => error)),
  );
  expect(errors).toMatchObject(Array(2).fill({ code: 'DLE_OVERLOADED', effect: 'none' }));
  expect(world.now - startedAt).toBeCloseTo(5_000, -1);
  expect(stalled.writes.concerns(100, connection)).toBe(false);
  await first;
});
