import { randomBytes } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import type { Client } from '@dle/client';
import { DURABILITY } from '../dle-cluster.js';
import { drive, type Operate } from '../drive.js';
import { inTurns, summarizeOutcome } from '../in-turns.js';
import { ofLimit } from '../rows.js';
import { atLeast, below, target } from '../targets.js';
import type { Fleet, Results } from './fleet.js';

const KIB = 1_024;
const MIB = 1_024 * KIB;
const WRITERS = 32;
/** Concurrent puts have different keys. */
const KEYS = 2 * WRITERS;
const COMPILE_MS = 1_000;
/**
 * For how many rounds the large puts run before the small ones start, and for how many both run
 * together.
 */
const LEAD = 0.25;
const BESIDE = 2;

/** Compares the throughput with large values with that of three bare processes. */
export async function measureLargeValues(fleet: Fleet, { rows, targets }: Results): Promise<void> {
  await fleet.writeUntil();
  const probe = await fleet.probe();
  for (const [size, valueBytes] of [
    ['64 KiB', 64 * KIB],
    ['1 MiB', MIB],
  ] as const) {
    const value = randomBytes(valueBytes);
    const row = await fleet.comparer().row({
      operation: `put of ${size}`,
      inFlight: fleet.scaled(WRITERS),
      durability: DURABILITY.put,
      subject: largePuts(fleet.client, value),
      limit: () => probe.put(value),
      compileMs: COMPILE_MS,
    });
    rows.push({ ...row, valueBytes });
    const what = `${row.operation}, relative to the limit`;
    targets.push(target(what, undefined, atLeast(0.5, '×'), ofLimit(row)));
  }
}

/** Measures one small put after the other, with and without large puts of other keys. */
export async function measureBesideLarge(fleet: Fleet, { rows, targets }: Results): Promise<void> {
  const { components, work } = fleet;
  const { operations: count, roundMs, rounds } = fleet.options;
  const { signal } = components;
  const writers = fleet.scaled(WRITERS);
  const value = randomBytes(MIB);
  const small = (maxMs: number) => drive(work.put, { inFlight: 1, count, maxMs, signal });
  const beside = (large: Operate) => async (ms: number) => {
    const load = { inFlight: writers, count, maxMs: (LEAD + BESIDE) * ms, signal };
    const [round] = await Promise.all([
      setTimeout(LEAD * ms).then(() => small(BESIDE * ms)),
      drive(large, load),
    ]);
    return round;
  };
  await fleet.writeUntil();
  await fleet.withClients(1, async ([other]) => {
    for (const [whose, writer] of [
      ['another client', other!],
      ['the same client', fleet.client],
    ] as const) {
      const operation = `put beside ${writers} × 1 MiB of ${whose}`;
      const outcome = await inTurns(components, {
        name: operation,
        subject: beside(largePuts(writer, value)),
        limit: (ms) => small(ms / 2),
        warmUp: roundMs / 3,
        round: roundMs,
        rounds,
      });
      const durability = DURABILITY.put;
      const row = { operation, inFlight: 1, durability, ...summarizeOutcome(outcome) };
      rows.push(row);
      // The writes of one client keep their order, so a small put in the same client has to wait,
      // and has no target.
      if (writer === fleet.client) continue;
      targets.push(target(`${operation}, p99`, undefined, below(50, 'ms'), row.measured.p99Ms));
    }
  });
}

function largePuts(client: Client, value: Uint8Array): Operate {
  let next = 0;
  return () => client.put(`large/${next++ % KEYS}`, value);
}
