/**
 * Checks the rules of this repository that linters do not know. Prints each problem as `file:line:
 * what is wrong, and what to do`, and exits with 1 if there is any. Long files only get a warning:
 * `node scripts/tidy.ts` counts them, and `node scripts/tidy.ts --warnings` lists them.
 */
import { cCycleProblems } from './tidy/c-cycle-rules.ts';
import { layerProblems } from './tidy/layer-rules.ts';
import { linkProblems } from './tidy/link-rules.ts';
import { packageProblems } from './tidy/package-rules.ts';
import { portProblems } from './tidy/port-rules.ts';
import { readmeProblems } from './tidy/readme-rules.ts';
import { longFiles, textProblems } from './tidy/text-rules.ts';
import { readTree } from './tidy/tree.ts';
import { versionProblems } from './tidy/version-rules.ts';
import { wordProblems } from './tidy/word-rules.ts';
import { REPOSITORY } from './workspace.ts';

const RULES = [
  layerProblems,
  cCycleProblems,
  portProblems,
  textProblems,
  wordProblems,
  packageProblems,
  versionProblems,
  linkProblems,
  readmeProblems,
];

const tree = readTree(REPOSITORY);
const problems = RULES.flatMap((rule) => [...rule(tree)]);
for (const { file, line, message } of problems) console.log(`${file}:${line}: ${message}`);
const warnings = [...longFiles(tree)];
const listsWarnings = process.argv.includes('--warnings');
for (const { file, line, message } of listsWarnings ? warnings : []) {
  console.log(`${file}:${line}: warning: ${message}`);
}
const long =
  warnings.length === 0 || listsWarnings
    ? ''
    : `; warning: ${warnings.length} are long (see --warnings)`;
console.log(
  problems.length === 0
    ? `${tree.files.length} files are tidy${long}`
    : `${problems.length} problems in ${tree.files.length} files`,
);
process.exitCode = problems.length === 0 ? 0 : 1;
