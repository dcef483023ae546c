/**
 * Checks the rules of this repository that linters do not know. Prints each problem as `file:line:
 * what is wrong, and what to do`, and exits with 1 if there is any. Long files only get a warning:
 * `node scripts/tidy.mjs` counts them, and `node scripts/tidy.mjs --warnings` lists them.
 */
import { cCycleProblems } from './tidy/c-cycle-rules.mjs';
import { layerProblems } from './tidy/layer-rules.mjs';
import { linkProblems } from './tidy/link-rules.mjs';
import { packageProblems } from './tidy/package-rules.mjs';
import { portProblems } from './tidy/port-rules.mjs';
import { readmeProblems } from './tidy/readme-rules.mjs';
import { longFiles, textProblems } from './tidy/text-rules.mjs';
import { readTree } from './tidy/tree.mjs';
import { versionProblems } from './tidy/version-rules.mjs';
import { wordProblems } from './tidy/word-rules.mjs';
import { REPOSITORY } from './workspace.mjs';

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
