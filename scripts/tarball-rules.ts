/** Checks that a package, as it is installed from its tarball, makes sense without the repository. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { linkProblems } from './tidy/link-rules.ts';
import { readJson } from './workspace.ts';

const EXAMPLE = /^```\w*\n.*?^```/gms;
const INTERNAL_IMPORT = /['"](@dle\/[^'"]+\/internal[^'"]*)['"]/g;
const RELATIVE_IMPORT = /\b(?:from |import |import\()'(\.[^']*)\.js'/g;
const LINK = /\[[^\]]*\]\([^)]*\)/g;
const PAGE = /[\w/-]+\.md\b/g;
const HELPER = /(?:^|\/)testing\//;
const HARNESS = /(?:^|\/)(?:test|test-support|testdata|mutants)\/|\.test\.|vitest/;
/** The endings of a source file and of what the compiler makes of it. */
const ENDING = /(?:\.d)?\.c?[jt]s(?:\.map)?$/;

/** @param root the folder of an installed package */
export function tarballProblems(root: string): string[] {
  const { name, keywords, exports } = readJson(join(root, 'package.json'));
  const paths = readdirSync(root, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => posix.relative(root, join(entry.parentPath, entry.name)))
    .filter((path) => !path.startsWith('node_modules/'));
  const read = (path: string) => readFileSync(join(root, path), 'utf8');
  const pages = paths.filter((path) => path.endsWith('.md'));
  const files = pages.map((path) => ({
    path,
    lines: read(path).split('\n'),
    code: '',
    imports: [],
  }));

  const problems = Array.from(
    linkProblems({ root, files, packages: [] }),
    ({ file, line, message }) => `${file}:${line}: ${message}`,
  );
  if (!(keywords?.length > 0)) problems.push('package.json has no "keywords": add some');
  if (!pages.includes('README.md')) problems.push('there is no README.md');
  if (!paths.includes('LICENSE')) problems.push('there is no LICENSE: copy the one at the top');
  if (!pages.some((page) => page.endsWith('api/README.md')))
    problems.push('there is no API reference');
  for (const page of pages) {
    const examples = read(page).match(EXAMPLE)?.join('') ?? '';
    for (const [, entry] of examples.matchAll(INTERNAL_IMPORT)) {
      problems.push(`an example in ${page} imports ${entry}: export what it needs`);
    }
  }
  const entry = exports?.['./testing']?.types;
  const readme = pages.includes('README.md') ? read('README.md') : '';
  if (entry !== undefined && !readme.includes(`${name}/testing`)) {
    problems.push(`README.md does not mention ${name}/testing: say what it offers`);
  }
  for (const [page] of readme.replace(EXAMPLE, '').replace(LINK, '').matchAll(PAGE)) {
    if (!pages.includes(page))
      problems.push(`README.md names ${page}, which is not packed: link it`);
  }
  const offered = entry === undefined ? new Set() : importedBy(root, entry);
  for (const path of paths) {
    const module = path.replace(/^src\//, 'dist/').replace(ENDING, '');
    if (HARNESS.test(path) || (HELPER.test(path) && !offered.has(module))) {
      problems.push(
        `${path} is for tests, and no part of ${name}/testing: leave it out of "files"`,
      );
    }
  }
  return problems.map((problem) => `${name}: ${problem}`);
}

/** Returns `entry` and the modules that it or its types import, all without their ending. */
function importedBy(root: string, entry: string) {
  const modules = new Set([posix.normalize(entry).replace(ENDING, '')]);
  for (const module of modules) {
    const files = [`${module}.js`, `${module.replace(/^dist\//, 'src/')}.ts`];
    for (const file of files.map((path) => join(root, path)).filter(existsSync)) {
      for (const [, path = ''] of readFileSync(file, 'utf8').matchAll(RELATIVE_IMPORT)) {
        modules.add(posix.join(posix.dirname(module), path));
      }
    }
  }
  return modules;
}
