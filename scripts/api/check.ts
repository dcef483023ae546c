/**
 * Compares the build of each published package with its `api-signatures.txt`. With `--update`, it
 * adds what is new. With `--compatible` as well, it takes changed signatures, and with `--breaking`
 * also breaks. `--since COMMIT` looks for the breaks since that commit, such as the last release.
 * It also compares or updates `docs/api.md`.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPOSITORY, workspacePackages } from '../workspace.ts';
import { breaksBetween, namesGone } from './breaks.ts';
import { entriesOf, FOR_APPLICATIONS, programOf, WHOLE } from './declarations.ts';
import { pageOf } from './page.ts';
import { signaturesOf } from './signatures.ts';

const isBreaking = process.argv.includes('--breaking');
const IF_INTENDED = 'or run "npx pnpm api --breaking" and give the upgrade step in a changeset';
const published = workspacePackages().filter(({ manifest }) => !manifest.private);
const folders = [...published.map(({ folder }) => folder), WHOLE];
const entries = folders.flatMap(entriesOf);
const program = programOf(entries);
const signatures = signaturesOf(program, entries);
const problems = folders.flatMap(checkSignatures);
problems.push(...checkPage());
console.log(
  problems.join('\n') || `${folders.length} lists of signatures and the API page are up to date`,
);
if (problems.length > 0) process.exitCode = 1;

function checkSignatures(folder: string) {
  const path = `${folder}/api-signatures.txt`;
  const own = signatures.filter(({ file }) => join(file).startsWith(join(REPOSITORY, folder, '/')));
  const after = own.map(({ line }) => line).sort();
  const usable = own.filter(({ isUsable }) => isUsable).map(({ line }) => line);
  const earlier = readEarlier(path).match(/.+/g) ?? [];
  const breaks = [...namesGone(earlier, after), ...breaksBetween(earlier, usable.sort())];
  if (breaks.length > 0 && !isBreaking) {
    return [`${folder} breaks programs: keep what they use, ${IF_INTENDED}`, ...breaks];
  }
  const before: string[] = read(path).match(/.+/g) ?? [];
  const changed = before.filter((line) => !after.includes(line));
  const added = after.filter((line) => !before.includes(line));
  if (changed.length > 0 && !isBreaking && !process.argv.includes('--compatible')) {
    return [
      `Signatures of ${folder} have changed. If each program that compiled before still does, ` +
        'run "npx pnpm api --compatible".',
      ...changed.map((line) => `- ${line}`),
      ...added.map((line) => `+ ${line}`),
    ];
  }
  return update(path, after.map((line) => `${line}\n`).join(''));
}

function checkPage() {
  // The entry `dle` comes last, because most of its names belong to the others.
  const shown = entriesOf(WHOLE)
    .filter(({ name }) => name === 'dle' || FOR_APPLICATIONS.test(name))
    .sort((one, other) => Number(one.name === 'dle') - Number(other.name === 'dle'));
  const { text, undescribed } = pageOf(program, shown);
  if (undescribed.length === 0) return update('docs/api.md', text);
  return undescribed.map((name) => `${name} needs a doc comment that begins with a sentence`);
}

function readEarlier(path: string) {
  const at = process.argv.indexOf('--since');
  if (at < 0) return read(path);
  const commit = `${process.argv[at + 1]}`;
  if (git('ls-tree', commit, '--', path) !== '') return git('show', `${commit}:${path}`);
  console.log(`${commit} has no ${path}, so these signatures are not compared with it`);
  return '';
}

function git(...words: string[]) {
  return execFileSync('git', words, { cwd: REPOSITORY, encoding: 'utf8' });
}

function read(path: string) {
  const file = join(REPOSITORY, path);
  return existsSync(file) ? readFileSync(file, 'utf8') : '';
}

function update(path: string, text: string) {
  if (text === read(path)) return [];
  if (!process.argv.includes('--update')) return [`${path} is outdated: run "npx pnpm api"`];
  writeFileSync(join(REPOSITORY, path), text);
  return [];
}
