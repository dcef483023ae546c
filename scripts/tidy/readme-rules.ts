/** Checks that the commands in the README exist. */
import { accessSync, constants, existsSync } from 'node:fs';
import { join } from 'node:path';
import { readJson } from '../workspace.ts';
import type { Problem, Tree } from './tree.ts';

const README = 'README.md';
const HERE = 'scripts/tidy/readme-rules.ts';
/** Programs and shell commands that every supported machine has. */
const ORDINARY = new Set([
  ...['cat', 'cd', 'cp', 'curl', 'echo', 'export', 'git', 'head', 'kill', 'mkdir', 'node', 'npm'],
  ...['printf', 'rm', 'seq', 'sleep', 'tail', 'time', 'wc'],
]);
const PNPM_COMMANDS = new Set(['add', 'exec', 'install', 'pack', 'publish', 'run', 'test']);

/** Finds unknown commands in the `sh` blocks of the README at the top. */
export function* readmeProblems(tree: Tree): Generator<Problem> {
  const lines = tree.files.find(({ path }) => path === README)?.lines ?? [];
  let isInShell = false;
  let continues = false;
  for (const [index, text] of lines.entries()) {
    if (/^\s*```/.test(text)) isInShell = /^\s*```sh\s*$/.test(text);
    else if (isInShell && !continues) {
      const message = commandProblem(tree, text);
      if (message) yield { file: README, line: index + 1, message };
    }
    continues = text.endsWith('\\');
  }
}

/** @param text one line of a shell block */
function commandProblem(tree: Tree, text: string): string | undefined {
  const words = text
    .replace(/^\s*\$ /, '')
    .split(/\s+/)
    .filter((word) => word !== '' && !word.startsWith('-'));
  while (/^[A-Z_]+=/.test(words[0] ?? '')) words.shift();
  // `npx pnpm@10 bench` is `pnpm bench`.
  if (words[0] === 'npx' && words[1]?.startsWith('pnpm')) words.splice(0, 2, 'pnpm');
  const [command, argument = ''] = words;
  if (command === undefined || command.startsWith('#')) return undefined;
  if (/^(?:\.|scripts)\//.test(command)) {
    return isExecutable(join(tree.root, command)) ? undefined : `there is no program ${command}`;
  }
  if (command === 'npx') {
    return isProgram(tree, argument) ? undefined : `no package here has a program ${argument}`;
  }
  if (command === 'pnpm') {
    return isScript(tree, argument) ? undefined : `package.json has no script ${argument}`;
  }
  if (command === 'node' && argument.includes('/')) {
    return existsSync(join(tree.root, argument)) ? undefined : `there is no file ${argument}`;
  }
  if (ORDINARY.has(command)) return undefined;
  return `${command} is not known: correct it, or add it to ORDINARY in ${HERE}`;
}

/** Whether `name` is a program of a package here, or of a development dependency. */
function isProgram(tree: Tree, name: string) {
  const { devDependencies = {} } = readJson(join(tree.root, 'package.json'));
  return (
    name in devDependencies || tree.packages.some(({ manifest }) => name in (manifest.bin ?? {}))
  );
}

function isScript(tree: Tree, name: string) {
  const { scripts = {} } = readJson(join(tree.root, 'package.json'));
  return PNPM_COMMANDS.has(name) || name in scripts;
}

function isExecutable(file: string) {
  try {
    accessSync(file, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
