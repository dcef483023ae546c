import { expect, it } from 'vitest';
import { run, runAll, type ScanTask, type ScanWait } from '../../src/scan/task.js';

it('the start of a scan over many files pauses after a few, and waits for many at once', async () => {
  let [unpaused, mostUnpaused, waiting, mostWaiting, ended] = [0, 0, 0, 0, 0];
  const waitFor = (run: () => Promise<void>): ScanWait => ({ run, runSync: () => undefined });
  const pause = waitFor(async () => {
    unpaused = 0;
  });
  const read = waitFor(async () => {
    mostWaiting = Math.max(mostWaiting, ++waiting);
    await Promise.resolve();
    waiting--;
  });
  function* prepare(isCold: boolean): ScanTask<void> {
    mostUnpaused = Math.max(mostUnpaused, ++unpaused);
    if (isCold) yield read;
    ended++;
  }
  const works = Array.from({ length: 200 }, (_, file) => prepare(file >= 100));
  await run(runAll(works, pause));
  expect({ ended, mostUnpaused, mostWaiting }).toEqual({
    ended: 200,
    mostUnpaused: 8,
    mostWaiting: 32,
  });
});
