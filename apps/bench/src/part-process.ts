/** The process of one benchmark of `bench all`. It gets a `PartOrder`, and sends `PartMessage`s. */
import { once } from 'node:events';
import type { PartMessage, PartOrder } from './all.js';
import { runBench } from './benches.js';
import { withDataDirectory } from './data-directory.js';
import { interruptible } from './interruption.js';
import type { Report } from './report.js';
import { messageOf } from './steps.js';

function send(message: PartMessage): Promise<unknown> {
  return new Promise((resolve) => process.send!(message, resolve));
}

// Clean up if the parent was killed.
process.on('disconnect', () => process.kill(process.pid, 'SIGTERM'));
const [{ bench, settings, parent }] = (await once(process, 'message')) as [PartOrder];
const progress = (what: string): void => void send({ progress: what });
const keep = (report: Report): void => void send({ report });
try {
  const report = await interruptible((signal) =>
    withDataDirectory(parent, (directory) =>
      runBench(bench, { signal, progress, keep }, { ...settings, directory }),
    ),
  );
  await send({ report });
  process.exit(0);
} catch (thrown) {
  await send({ error: messageOf(thrown) });
  process.exit(1);
}
