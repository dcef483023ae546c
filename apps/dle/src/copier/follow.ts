import { setTimeout } from 'node:timers/promises';
import type { Connection } from './connection.js';
import type { Copy } from './copy.js';
import type { Batch } from './entry.js';
import type { Report } from './report.js';
import type { Changed, RunningSource } from './running-source.js';

const PAUSE_MS = 50;
/** The source must be without writes for so long before the end. */
const QUIET_MS = 500;
const LAST_STEPS = 4;

/**
 * Gives the target all that was written to the source before the call. Returns the number of writes
 * that it has met, without deletions: keys also expire.
 */
export type Step = (isLast: boolean) => Promise<number>;

/** Keeps the target in step until `finish`, and then waits for the writers to be quiet. */
export async function follow(
  step: Step,
  { finish, say }: { readonly finish: AbortSignal; readonly say: (text: string) => void },
  report: Report,
): Promise<void> {
  const timed = async (isLast: boolean): Promise<number> => {
    const begunAt = performance.now();
    const writes = await step(isLast);
    report.inStepAt = begunAt;
    return writes;
  };
  // The copy is from some time after the start of this process.
  report.inStepAt = 0;
  for (let hasSaid = false; !finish.aborted; await setTimeout(PAUSE_MS)) {
    await timed(false);
    if (hasSaid || performance.now() - report.inStepAt > 1_000) continue;
    say('in step with the source: stop its writers, and then end this with Ctrl-C or SIGTERM');
    hasSaid = true;
  }
  await timed(true);
  for (let left = LAST_STEPS; left > 0; left--) {
    await setTimeout(QUIET_MS);
    if ((await timed(true)) === 0) return;
  }
  report.problems.add(
    'The source is still being written: stop all its writers, and run this again',
  );
}

/** Follows without replication: it copies each key again that has changed. */
export function stepByTracking(
  source: RunningSource,
  [server, listener]: readonly [Connection, Connection],
  copy: Copy,
  report: Report,
): Step {
  return async (isLast) => {
    const changed = await listener.retry(async (isRepeated): Promise<Changed> => {
      if (!isRepeated) return await source.takeChanged(isLast);
      await source.listen();
      return 'all';
    });
    if (changed.length === 0) return 0;
    let writes = 0;
    async function* counted(batches: AsyncIterable<Batch>): AsyncGenerator<Batch> {
      for await (const batch of batches) {
        writes += batch.entries.filter(({ value }) => value !== undefined).length;
        yield batch;
      }
    }
    await server.retry(async () => {
      if (changed === 'all') await copy.all(counted(source.all()), true);
      else await copy.again(counted(source.some(changed, await copy.databases())));
    });
    report.changes += writes;
    return writes;
  };
}
