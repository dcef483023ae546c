import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { DURABILITY } from '../dle-cluster.js';
import { drive } from '../drive.js';
import { inTurns, summarizeOutcome } from '../in-turns.js';
import { DLE_COMMAND } from '../programs.js';
import { atMost, target } from '../targets.js';
import type { Fleet, Results } from './fleet.js';

/** The build from which the package `dle` is made. */
const ENTRY = join(import.meta.dirname, '../../../dle/dist/index.js');
const STARTS_A_ROUND = 3;

/** Compares processes that use dle with an empty one, from their start to their end. */
export async function measureStart(fleet: Fleet, { rows, targets }: Results): Promise<void> {
  const { components, cluster, client, options } = fleet;
  const { signal } = components;
  // These variables are removed, because they would add the same time to each start and so flatter
  // the ratio.
  const env = { ...process.env, NODE_EXTRA_CA_CERTS: undefined, NODE_OPTIONS: undefined };
  const starts = (words: readonly string[]) => (count: number) => {
    const start = () => promisify(execFile)(process.execPath, words, { env, signal });
    return drive(start, { inFlight: 1, count, signal });
  };
  await client.put('greeting', 'hello');
  const get = [DLE_COMMAND, 'get', 'greeting', '--endpoints', cluster.endpoints.join()];
  for (const [operation, words, durability, most] of [
    ["import 'dle'", [ENTRY], '', 2.5],
    ['dle get', get, DURABILITY.get, 3],
  ] as const) {
    const outcome = await inTurns(components, {
      name: operation,
      subject: starts(words),
      limit: starts(['--eval', '']),
      warmUp: 1,
      round: Math.ceil(STARTS_A_ROUND * fleet.share),
      rounds: options.rounds,
    });
    const row = { operation, inFlight: 1, durability, ...summarizeOutcome(outcome) };
    rows.push(row);
    const asLong = row.measured.medianMs / row.limit.medianMs;
    const what = `time of ${operation} relative to an empty Node`;
    targets.push(target(what, undefined, atMost(most, '×'), asLong));
  }
}
