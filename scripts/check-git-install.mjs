/**
 * Installs the package `dle` as a user does from a git URL, with npm and with pnpm, from a plain
 * clone of the committed files. Takes a minute, and needs the npm registry.
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { REPOSITORY } from './workspace.mjs';

/**
 * Returns the command for a version of pnpm, because users have other versions than this
 * repository.
 */
const pnpm = (/** @type {number} */ version) => [
  ...['npx', '--yes', `pnpm@${version}`, 'add'],
  // pnpm builds a package from git only with this permission.
  '--config.dangerouslyAllowAllBuilds=true',
];
const INSTALLERS = {
  npm: ['npm', 'install', '--no-audit', '--no-fund'],
  'pnpm 10': pnpm(10),
  'pnpm 12': pnpm(12),
};

const PROGRAM = `
import { Client, createNode, LogStore, nativeStatus } from 'dle';
const store = await LogStore.open('./store');
await store.put('greeting', 'hello');
console.log(Buffer.from(store.getSync('greeting')).toString(), nativeStatus().loaded);
await store.close();
`;

/** The environment of a user, without the tools of this repository. */
const environment = Object.fromEntries(
  Object.entries(process.env).filter(([name]) => !/^(?:npm_|DLE_|TURBO_)/i.test(name)),
);
// Installers are stricter in continuous integration.
environment.CI = 'true';
environment.PATH = (environment.PATH ?? '')
  .split(delimiter)
  .filter((folder) => !folder.startsWith(REPOSITORY))
  .join(delimiter);

/**
 * @param {string} cwd
 * @param {readonly string[]} words
 */
function run(cwd, [command = '', ...words]) {
  const options = { cwd, env: environment, encoding: /** @type {const} */ ('utf8') };
  const { status, stdout, stderr } = spawnSync(command, words, options);
  if (status === 0) return stdout;
  throw new Error(`${stdout}${stderr}\nfailed: ${command} ${words.join(' ')}`);
}

const folder = mkdtempSync(join(tmpdir(), 'dle-git-'));
try {
  const clone = join(folder, 'dle.git');
  run(folder, ['git', 'clone', '--quiet', '--no-local', REPOSITORY, clone]);
  for (const [name, install] of Object.entries(INSTALLERS)) {
    const user = join(folder, name);
    mkdirSync(user);
    writeFileSync(join(user, 'package.json'), '{"private":true,"type":"module"}');
    writeFileSync(join(user, 'first.js'), PROGRAM);
    run(user, [...install, `git+file://${clone}`]);
    const said = run(user, [process.execPath, 'first.js']);
    if (!/^hello (?:true|false)\n$/.test(said)) throw new Error(`${name}: it printed ${said}`);
    for (const program of ['dle', 'dle-server', 'dle-store']) run(user, ['npx', program, '--help']);
    console.log(`${name} installs dle from git`);
  }
} catch (error) {
  console.log(error instanceof Error ? error.message : error);
  process.exitCode = 1;
} finally {
  rmSync(folder, { recursive: true, force: true });
}
