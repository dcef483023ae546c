/**
 * Checks the public packages as users get them. Packs them, checks them with publint and
 * are-the-types-wrong, installs them in an empty folder, checks that each stands alone, imports and
 * type-checks them, and uses them with and without the native addon, and under Jest. It also runs
 * the commands of the manual that install tarballs. Does nothing if the packed files have not
 * changed since the last success.
 */
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { packDle, tarballOf } from './release/packing.ts';
import { toolEnvironment } from './setup.mjs';
import { tarballProblems } from './tarball-rules.ts';
import { CommandFailed, NewUser } from './testing/new-user.ts';
import { publishedExports, REPOSITORY, readJson, workspacePackages } from './workspace.ts';

const PASSED_STAMP = join(REPOSITORY, 'node_modules/.cache/dle-packages-checked');
/** The packed files, and the files that determine how they are checked. */
const PACKED = [
  'package.json',
  'README.md',
  'FORMAT.md',
  'LICENSE',
  'bin',
  'dist',
  'native',
  'prebuilds',
  'src',
];
const CHECKED_WITH = [
  'LICENSE',
  'apps/dle/bundle',
  'apps/server/bundle',
  'package.json',
  'pnpm-lock.yaml',
  'scripts/api/declarations.ts',
  'scripts/api/reference.ts',
  'scripts/build-commonjs.ts',
  'scripts/bundle-app.ts',
  'scripts/bundle-package.ts',
  'scripts/bundle-stamp.ts',
  'scripts/bundling.ts',
  'scripts/check-packages.ts',
  'scripts/pack.mjs',
  'scripts/package-dle.ts',
  'scripts/release',
  'scripts/smoke-counter.mjs',
  'scripts/smoke.mjs',
  'scripts/smoke-jest.cjs',
  'scripts/stage-package.ts',
  'scripts/tarball-rules.ts',
  'scripts/testing/new-user.ts',
  'README.md',
  'docs',
];

/** Scripts that npm would run on the machine of a user. The packages must not have any. */
const INSTALL_SCRIPTS = ['preinstall', 'install', 'postinstall'];

/** The packages without a command-line program. They must not install the dependencies of one. */
const LIBRARIES = ['@dle/common', '@dle/net', '@dle/protocol', '@dle/lua', '@dle/redis'];
const ONLY_FOR_COMMANDS = ['yargs', 'csv-parse'];
/**
 * Internal entry points that need yargs, which is an ES module and comes without types. Some checks
 * skip them.
 */
const NEEDS_YARGS = /\/cli$|\/cli-kit/;

/**
 * The most files that importing a package may load. The number stands in for its start time.
 *
 * @type {Record<string, number>}
 */
const MOST_FILES = { '@dle/client': 10, '@dle/storage': 6, dle: 7 };

const JEST = 'jest@30.5.2';

/** @typedef {import('./workspace.ts').WorkspacePackage} WorkspacePackage */

/**
 * @param {readonly WorkspacePackage[]} packages
 * @param {readonly string[]} tarballs
 * @param {Promise<string>} jest the path of Jest's program
 */
async function checkPackages(packages, tarballs, jest) {
  const folder = mkdtempSync(join(tmpdir(), 'dle-packages-'));
  try {
    for (const tarball of tarballs) {
      await run('publint', ['run', tarball, '--strict'], folder);
      await run('attw', [tarball, '--profile', 'node16', '--format', 'ascii'], folder);
    }
    const consumer = join(folder, 'consumer');
    await install(packages, tarballs, consumer);
    const installed = packages.map(({ manifest }) => join(consumer, 'node_modules', manifest.name));
    installed.forEach(refuseInstallScripts);
    const problems = installed.flatMap(tarballProblems);
    if (problems.length > 0) throw new CommandFailed(problems.join('\n'));
    await checkLoading(packages, consumer);
    await run('npx', ['--no', 'dle', '--', '--version'], consumer);
    await run('npx', ['--no', 'dle-server', '--', '--help'], consumer);
    if (packages.includes(whole)) await compilePrograms(consumer);
    else await installLibraries(packages, tarballs, join(folder, 'libraries'));
    for (const mode of nativeModes(consumer)) await useStore(consumer, mode);
    if (packages.includes(whole)) await installAbstractLevel(consumer);
    await importEverything(packages, consumer);
    await runJest(packages, consumer, await jest);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/**
 * Packs the separate packages with the command of the manual, and returns the folder with them.
 *
 * @param {string} project
 */
async function packForProject(project) {
  await run(process.execPath, [join(REPOSITORY, 'scripts/pack.mjs'), 'vendor'], project);
  return join(project, 'vendor');
}

/**
 * Installs the packages as a user would, but from the tarballs instead of the registry.
 *
 * @param {readonly WorkspacePackage[]} packages
 * @param {readonly string[]} tarballs
 * @param {string} consumer
 */
async function install(packages, tarballs, consumer) {
  const names = packages.map(({ manifest }) => manifest.name);
  const dependencies = Object.fromEntries(names.map((name, at) => [name, `file:${tarballs[at]}`]));
  mkdirSync(consumer);
  const manifest = { private: true, type: 'module', dependencies };
  writeFileSync(join(consumer, 'package.json'), JSON.stringify(manifest));
  await run('npm', ['install', '--no-audit', '--no-fund', '--prefer-offline'], consumer);
}

/**
 * Installs what only `dle/level` needs. The checks before this have run without it.
 *
 * @param {string} consumer
 */
async function installAbstractLevel(consumer) {
  if (existsSync(join(consumer, 'node_modules/abstract-level'))) {
    throw new CommandFailed('dle installs abstract-level: make it an optional peer dependency');
  }
  const name = `abstract-level@${whole.manifest.devDependencies['abstract-level']}`;
  await run('npm', ['install', '--no-audit', '--no-fund', '--prefer-offline', name], consumer);
}

/**
 * Installs only the packages without a command, and checks that no command-line code comes along.
 *
 * @param {readonly WorkspacePackage[]} packages
 * @param {readonly string[]} tarballs
 * @param {string} consumer
 */
async function installLibraries(packages, tarballs, consumer) {
  const libraries = packages.filter(({ manifest }) => LIBRARIES.includes(manifest.name));
  await install(
    libraries,
    libraries.map((found) => tarballs[packages.indexOf(found)]),
    consumer,
  );
  const found = ONLY_FOR_COMMANDS.filter((name) =>
    existsSync(join(consumer, 'node_modules', name)),
  );
  if (found.length > 0)
    throw new CommandFailed(`${LIBRARIES.join(', ')} install ${found.join(', ')}`);
}

/** @param {string} installed the folder of a package */
function refuseInstallScripts(installed) {
  const { name, scripts = {} } = readJson(join(installed, 'package.json'));
  const found = INSTALL_SCRIPTS.filter((script) => script in scripts);
  // npm runs node-gyp without being asked if it finds this file.
  if (existsSync(join(installed, 'binding.gyp'))) found.push('binding.gyp');
  if (found.length > 0) throw new CommandFailed(`${name} runs ${found.join(', ')} when installed`);
}

/**
 * Returns the modes of the native addon to test. Without a compiler, the packages do not contain
 * the addon.
 *
 * @param {string} consumer
 */
function nativeModes(consumer) {
  const places = ['node_modules/@dle/storage/prebuilds', 'node_modules/dle/dist/storage/prebuilds'];
  if (places.some((place) => existsSync(join(consumer, place)))) return ['0', 'require'];
  console.log('tried without the native addon, which could not be built');
  return ['0'];
}

/**
 * Runs `smoke.mjs` in the installation, and type-checks all entry points with `skipLibCheck` off.
 *
 * @param {readonly WorkspacePackage[]} packages
 * @param {string} consumer
 */
async function importEverything(packages, consumer) {
  const entries = entriesOf(packages);
  const smoke = readFileSync(join(REPOSITORY, 'scripts/smoke.mjs'));
  writeFileSync(join(consumer, 'smoke.mjs'), smoke);
  for (const mode of nativeModes(consumer)) {
    // The PATH is empty, to show that the packages need no compiler.
    const environment = { PATH: '', DLE_NATIVE: mode };
    await run(process.execPath, ['smoke.mjs', ...entries], consumer, environment);
  }

  const typed = entries.filter((entry) => !NEEDS_YARGS.test(entry));
  const lines = typed.map((entry, index) => `import * as entry${index} from '${entry}';`);
  const typeRoots = join(REPOSITORY, 'node_modules/@types');
  const strict = ['--strict', '--exactOptionalPropertyTypes', '--noUncheckedIndexedAccess'];
  const target = ['--target', 'es2022', '--lib', 'es2023,esnext.disposable'];
  const types = ['--types', 'node', '--typeRoots', typeRoots];
  for (const [file, module] of Object.entries({
    'entries.mts': 'nodenext',
    'entries.cts': 'node16',
  })) {
    writeFileSync(join(consumer, file), lines.join('\n'));
    await run(
      'tsc',
      ['--noEmit', ...strict, '--module', module, ...target, ...types, file],
      consumer,
    );
  }
}

/**
 * Counts the files that Node compiles for an import and for a `require`, as its coverage report
 * lists them.
 *
 * @param {readonly WorkspacePackage[]} packages
 * @param {string} consumer
 */
async function checkLoading(packages, consumer) {
  for (const { name } of packages.map(({ manifest }) => manifest)) {
    if (!(name in MOST_FILES)) continue;
    for (const call of [`import('${name}')`, `require('${name}')`]) {
      const reports = mkdtempSync(join(consumer, 'reports-'));
      await run(process.execPath, ['--eval', call], consumer, { NODE_V8_COVERAGE: reports });
      const { result } = readJson(join(reports, String(readdirSync(reports)[0])));
      const { length } = result.filter((/** @type {any} */ { url }) =>
        url.includes('node_modules'),
      );
      if (length === 0 || length > MOST_FILES[name]) {
        throw new CommandFailed(`${call} loads ${length} files; the limit is ${MOST_FILES[name]}`);
      }
    }
  }
}

/** @param {readonly WorkspacePackage[]} packages */
function entriesOf(packages) {
  return packages.flatMap(({ manifest }) =>
    Object.keys(publishedExports(manifest))
      .filter((entry) => entry !== './package.json')
      .map((entry) => manifest.name + entry.slice(1)),
  );
}

/**
 * Installs Jest. It is not a dependency of the repository, because an installation from git would
 * then fetch it too.
 *
 * @param {string} folder
 * @returns {Promise<string>} the path of Jest's program
 */
async function installJest(folder) {
  writeFileSync(join(folder, 'package.json'), '{ "private": true }');
  const options = ['--no-audit', '--no-fund', '--prefer-offline', '--ignore-scripts'];
  await run('npm', ['install', ...options, JEST], folder);
  return join(folder, 'node_modules/jest/bin/jest.js');
}

/**
 * Runs `smoke-jest.cjs` in the installation.
 *
 * @param {readonly WorkspacePackage[]} packages
 * @param {string} consumer
 * @param {string} jest the path of Jest's program
 */
async function runJest(packages, consumer, jest) {
  const smoke = readFileSync(join(REPOSITORY, 'scripts/smoke-jest.cjs'));
  writeFileSync(join(consumer, 'smoke.test.cjs'), smoke);
  const entries = entriesOf(packages).filter((entry) => !NEEDS_YARGS.test(entry));
  const environment = {
    DLE_ENTRIES: entries.join(' '),
    DLE_NATIVE: String(nativeModes(consumer).at(-1)),
    // smoke.mjs runs with the addon of msgpackr, which is optional.
    MSGPACKR_NATIVE_ACCELERATION_DISABLED: 'true',
  };
  const words = [jest, '--runInBand', '--cacheDirectory', join(consumer, '.jest')];
  await run(process.execPath, words, consumer, environment);
}

/**
 * Compiles a small program that uses the package `dle`: as a module and as CommonJS, with and
 * without `@types/node`.
 *
 * @param {string} consumer
 */
async function compilePrograms(consumer) {
  const program = `
    import { Client, DleError, LogStore, type LogStoreOptions } from 'dle';
    import * as client from 'dle/client';
    import { RaftMember, type RaftMemberOptions } from 'dle/raft';
    import { createNode, type NodeOptions } from 'dle/server';
    import { type NativeStatus, nativeStatus } from 'dle/storage';

    export async function count(options: RaftMemberOptions<number>): Promise<number> {
      return (await RaftMember.start(options)).propose('1');
    }

    export async function use(options: LogStoreOptions & NodeOptions): Promise<NativeStatus> {
      const same: client.Client = new Client({ endpoints: ['127.0.0.1:9001'] });
      const store: LogStore = await LogStore.open('data', options);
      const value: Uint8Array | undefined = await store.get('key');
      if (value === undefined) throw new DleError('DLE_INTERNAL', 'no value');
      await Promise.all([same.close(), store.close(), (await createNode(options)).close()]);
      return nativeStatus();
    }`;
  for (const name of ['program.mts', 'program.cts', 'program.ts']) {
    writeFileSync(join(consumer, name), program);
  }
  const nodeTypes = ['node', '--typeRoots', join(REPOSITORY, 'node_modules/@types')];
  for (const types of [nodeTypes, ['']]) {
    const options = ['--noEmit', '--strict', '--target', 'es2022', '--types', ...types];
    for (const module of ['node16', 'nodenext']) {
      await run('tsc', [...options, '--module', module, 'program.mts', 'program.cts'], consumer);
    }
    const bundled = ['--module', 'preserve', '--moduleResolution', 'bundler', 'program.ts'];
    await run('tsc', [...options, ...bundled], consumer);
  }
}

/**
 * Writes to a store with the installed program, reads it, and restores it from a backup.
 *
 * @param {string} consumer
 * @param {string} mode of the native addon
 */
async function useStore(consumer, mode) {
  /** @param {readonly string[]} words */
  const dleStore = (...words) =>
    run(join(consumer, 'node_modules/.bin/dle-store'), words, consumer, { DLE_NATIVE: mode });
  const [store, backup, restored] = ['store', 'backup', 'restored'].map((name) => name + mode);
  await dleStore(store, 'put', 'city', 'Basel');
  await dleStore(store, 'put', 'river', 'Rhine');
  await dleStore(store, 'verify');
  await dleStore(store, 'backup', backup);
  await dleStore(store, 'put', 'city', 'Bern');
  await dleStore(restored, 'restore', backup);
  const seen = [
    await dleStore(store, 'get', 'city'),
    await dleStore(restored, 'scan'),
    await dleStore(restored, 'verify', '--json'),
  ];
  const expected = ['Bern', 'city\tBasel\nriver\tRhine\n', '"damage":[]'];
  const at = expected.findIndex((part, place) => !seen[place].includes(part));
  if (at >= 0) throw new CommandFailed(`dle-store prints ${seen[at]}, and not ${expected[at]}`);
}

/**
 * @param {string} command
 * @param {readonly string[]} args
 * @param {string} cwd
 * @param {Readonly<Record<string, string>>} [environment] in addition to that of the tools
 * @returns {Promise<string>} the output
 */
async function run(command, args, cwd, environment = {}) {
  const options = { cwd, env: { ...toolEnvironment(), ...environment }, maxBuffer: 2 ** 26 };
  try {
    return (await promisify(execFile)(command, args, options)).stdout;
  } catch (thrown) {
    const { message, stdout = message, stderr = '' } = /** @type {any} */ (thrown);
    throw new CommandFailed(`${stdout}${stderr}\nfailed: ${command} ${args.join(' ')}`);
  }
}

/**
 * Returns a hash of everything that the result depends on.
 *
 * @param {readonly WorkspacePackage[]} packages
 */
function fingerprint(packages) {
  const hash = createHash('sha256').update(process.version);
  const packed = packages.flatMap(({ folder }) => PACKED.map((part) => `${folder}/${part}`));
  for (const path of [...CHECKED_WITH, ...packed].flatMap(filesBelow)) {
    hash.update(path).update(readFileSync(join(REPOSITORY, path)));
  }
  return hash.digest('hex');
}

/**
 * Returns the file itself, or all files in a folder. Returns nothing if the path does not exist.
 *
 * @param {string} path
 * @returns {string[]}
 */
function filesBelow(path) {
  const place = join(REPOSITORY, path);
  if (!existsSync(place)) return [];
  if (!statSync(place).isDirectory()) return path.endsWith('.tsbuildinfo') ? [] : [path];
  return readdirSync(place).flatMap((name) => filesBelow(`${path}/${name}`));
}

const packages = workspacePackages().filter(({ manifest }) => !manifest.private);
/** The package `dle`, which contains all others. */
const whole = { folder: '.', manifest: readJson(join(REPOSITORY, 'package.json')) };
const stamp = fingerprint(workspacePackages());
if (existsSync(PASSED_STAMP) && readFileSync(PASSED_STAMP, 'utf8') === stamp) {
  console.log(`${packages.length} packages have not changed since they passed`);
} else {
  const tools = mkdtempSync(join(tmpdir(), 'dle-jest-'));
  try {
    const jest = installJest(mkdtempSync(join(tools, 'jest-')));
    const packing = process.env.DLE_TEST_TARBALL ?? packDle(tools);
    const [tarball, user] = await Promise.all([packing, NewUser.create(tools), jest]);
    const [vendor] = await Promise.all([
      packForProject(tools),
      checkPackages([whole], [tarball], jest),
    ]);
    const followManual = async () => {
      for (const installer of /** @type {const} */ (['pnpm', 'npm'])) {
        await user.install('a tarball', installer, dirname(tarball));
        await user.install('separate tarballs', installer, vendor);
      }
    };
    const tarballs = packages.map(({ manifest }) => join(vendor, tarballOf(manifest)));
    await Promise.all([checkPackages(packages, tarballs, jest), followManual()]);
    mkdirSync(dirname(PASSED_STAMP), { recursive: true });
    writeFileSync(PASSED_STAMP, stamp);
    console.log(`${packages.length + 1} packages install, import and run`);
  } catch (error) {
    if (!(error instanceof CommandFailed)) throw error;
    console.log(error.message);
    process.exitCode = 1;
  } finally {
    rmSync(tools, { recursive: true, maxRetries: 3 });
  }
}
