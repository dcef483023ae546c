import { reasonFor } from './reasons.js';
import { SourceFiles } from './source-files.js';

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
  const { Reach } = await import('./reach.js');
  const left = await new Reach(files).search(first, count, print);
  for (const name of left) print(`${name}: ${reasonFor(name) ?? 'NO REASON'}`);
  const unexplained = left.filter((name) => reasonFor(name) === undefined).length;
  print(`${left.length} not run, ${unexplained} without a reason`);
  return unexplained === 0;
}
