import { reasonFor } from './reasons.js';
import { SourceFiles } from './source-files.js';

/** The lists are compared after each round of so many seeds. */
const ROUND = 6;

/**
 * Runs seeds until each kind of message and each source file of the server has run or has a reason,
 * or `count` seeds are over. Prints what is left. Returns whether all of that has a reason.
 */
export async function listUnreached(
  first: number,
  count: number,
  print: (line: string) => void,
): Promise<boolean> {
  const files = new SourceFiles();
  await files.begin();
  const { MESSAGE_KINDS, noteKinds } = await import('./message-kinds.js');
  const { runSeed } = await import('../seed-report.js');
  const { runQueue } = await import('../workloads/queue-run.js');
  const kinds = new Set<string>();
  const onConnect: Parameters<typeof runSeed>[1]['onConnect'] = (socket) =>
    noteKinds(socket, kinds);
  await runQueue(first);
  let left: string[] = [];
  let seed = first;
  while (seed < first + count) {
    const { failure } = await runSeed(seed, { onConnect, redis: seed % 2 === 0 });
    if (failure !== undefined) throw new Error(failure.message);
    if ((++seed - first) % ROUND !== 0 && seed < first + count) continue;
    left = [...MESSAGE_KINDS.filter((kind) => !kinds.has(kind)), ...(await files.unreached())];
    const sought = left.filter((name) => reasonFor(name) === undefined);
    if (sought.length === 0) break;
    process.stderr.write(`${seed - first} seeds have not run: ${sought.join(', ')}\n`);
  }
  for (const name of left) print(`${name}: ${reasonFor(name) ?? 'NO REASON'}`);
  const unexplained = left.filter((name) => reasonFor(name) === undefined).length;
  print(
    `${seed - first} seeds from ${first}: ${left.length} not run, ${unexplained} without a reason`,
  );
  return unexplained === 0;
}
