import { setImmediate } from 'node:timers/promises';
import { CrashFailure } from './crash-failure.js';
import { type CrashRunOptions, type CrashRunResult, runCrashes } from './crash-run.js';

/** Runs `count` seeds from `first` on. Throws the `CrashFailure` of the first seed that fails. */
export async function runSeeds(
  first: number,
  count: number,
  options: CrashRunOptions,
  done: (result: CrashRunResult) => void,
): Promise<void> {
  const rejections: unknown[] = [];
  const listen = (thrown: unknown): void => {
    rejections.push(thrown);
  };
  process.on('unhandledRejection', listen);
  try {
    for (let seed = first; seed < first + count; seed++) {
      done(await runCrashes(seed, options));
      // Runs do not use the event loop. Let it run here, so that other code can continue and
      // unhandled rejections are reported.
      await setImmediate();
      if (rejections.length === 0) continue;
      const cause = new Error(`unhandled rejection: ${rejections[0]}`, { cause: rejections[0] });
      throw new CrashFailure(seed, [], cause);
    }
  } finally {
    process.off('unhandledRejection', listen);
  }
}
