/**
 * Compares the build of each published package with its `api-report.txt`. With `--update`, it adds
 * new names to the reports. It never takes a name out, because programs may use it.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPOSITORY, workspacePackages } from '../workspace.mjs';
import { entriesOf, programOf, WHOLE } from './declarations.mjs';
import { namesGone, reportOf } from './report.mjs';

const published = workspacePackages().filter(({ manifest }) => !manifest.private);
const folders = [...published.map(({ folder }) => folder), WHOLE];
const program = programOf(folders.flatMap(entriesOf));
const problems = folders.flatMap((folder) => {
  const path = `${folder}/api-report.txt`;
  const file = join(REPOSITORY, path);
  const before = existsSync(file) ? readFileSync(file, 'utf8') : '';
  const after = reportOf(program, entriesOf(folder));
  const gone = namesGone(before, after);
  if (gone.length > 0) {
    return gone.map(
      (name) => `${name} is gone: bring it back, or delete it from ${path} if no release has it`,
    );
  }
  if (after === before) return [];
  if (!process.argv.includes('--update')) return `${path} lacks new names: run "npx pnpm api"`;
  writeFileSync(file, after);
  return [];
});
console.log(problems.join('\n') || `${folders.length} API reports are up to date`);
if (problems.length > 0) process.exitCode = 1;
