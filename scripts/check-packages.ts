/**
 * Checks the public packages as users get them. Packs them, checks them with publint, installs them
 * in an empty folder, checks that each stands alone, imports and type-checks them, and uses them
 * with and without the native addon, under Jest, and on old versions of Node. It also runs the
 * commands of the manual that install tarballs.
 */
import { execFile } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempDisposableSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { toolEnvironment } from './checkout.ts';
import { packDle, tarballOf } from './release/packing.ts';
import { tarballProblems } from './tarball-rules.ts';
import { CommandFailed, NewUser } from './testing/new-user.ts';
import { OldNodes } from './testing/old-nodes.ts';
import {
  publishedExports,
  REPOSITORY,
  readJson,
  type WorkspacePackage,
  workspacePackages,
} from './workspace.ts';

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

/** The most files that importing a package may load. The number stands in for its start time. */
const MOST_FILES: Record<string, number> = { '@dle/client': 14, '@dle/storage': 8, dle: 8 };

const JEST = 'jest@30.5.2';

interface Tools {
  /** The path of Jest's program. */
  readonly jest: string;
  readonly oldNodes: OldNodes;
}

async function checkPackages(
  packages: readonly WorkspacePackage[],
  tarballs: readonly string[],
  { jest, oldNodes }: Tools,
) {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'dle-packages-'));
  for (const tarball of tarballs) await run('publint', ['run', tarball, '--strict'], folder.path);
  const consumer = join(folder.path, 'consumer');
  await install(packages, tarballs, consumer);
  const installed = packages.map(({ manifest }) => join(consumer, 'node_modules', manifest.name));
  installed.forEach(refuseInstallScripts);
  const problems = installed.flatMap(tarballProblems);
  if (problems.length > 0) throw new CommandFailed(problems.join('\n'));
  await checkLoading(packages, consumer);
  await run('npx', ['--no', 'dle', '--', '--version'], consumer);
  if (packages.includes(whole)) await compilePrograms(consumer);
  else await installLibraries(packages, tarballs, join(folder.path, 'libraries'));
  for (const mode of nativeModes(consumer)) await useStore(consumer, mode);
  if (packages.includes(whole)) await installAbstractLevel(consumer);
  await importEverything(packages, consumer);
  await runJest(packages, consumer, jest);
  for (const program of ['dle', 'dle-server', 'dle-store']) {
    oldNodes.expectRefusal(consumer, `node_modules/.bin/${program}`, '--help');
  }
  for (const entry of entriesOf(packages).filter((name) => !name.includes('/internal'))) {
    oldNodes.expectRefusal(consumer, '--input-type=module', '--eval', `import '${entry}'`);
    oldNodes.expectRefusal(consumer, '--eval', `require('${entry}')`);
  }
}

/** Packs the separate packages with the command of the manual, and returns the folder with them. */
async function packForProject(project: string) {
  await run(process.execPath, [join(REPOSITORY, 'scripts/pack.mjs'), 'vendor'], project);
  return join(project, 'vendor');
}

/** Installs the packages as a user would, but from the tarballs instead of the registry. */
async function install(
  packages: readonly WorkspacePackage[],
  tarballs: readonly string[],
  consumer: string,
) {
  const names = packages.map(({ manifest }) => manifest.name);
  const dependencies = Object.fromEntries(names.map((name, at) => [name, `file:${tarballs[at]}`]));
  mkdirSync(consumer);
  const manifest = { private: true, type: 'module', dependencies };
  writeFileSync(join(consumer, 'package.json'), JSON.stringify(manifest));
  await run('npm', ['install', '--no-audit', '--no-fund', '--prefer-offline'], consumer);
}

/** Installs what only `dle/level` needs. The checks before this have run without it. */
async function installAbstractLevel(consumer: string) {
  if (existsSync(join(consumer, 'node_modules/abstract-level'))) {
    throw new CommandFailed('dle installs abstract-level: make it an optional peer dependency');
  }
  const name = `abstract-level@${whole.manifest.devDependencies['abstract-level']}`;
  await run('npm', ['install', '--no-audit', '--no-fund', '--prefer-offline', name], consumer);
}

/**
 * Installs only the packages without a command, and checks that no command-line code comes along.
 */
async function installLibraries(
  packages: readonly WorkspacePackage[],
  tarballs: readonly string[],
  consumer: string,
) {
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

/** @param installed the folder of a package */
function refuseInstallScripts(installed: string) {
  const { name, scripts = {} } = readJson(join(installed, 'package.json'));
  const found = INSTALL_SCRIPTS.filter((script) => script in scripts);
  // npm runs node-gyp without being asked if it finds this file.
  if (existsSync(join(installed, 'binding.gyp'))) found.push('binding.gyp');
  if (found.length > 0) throw new CommandFailed(`${name} runs ${found.join(', ')} when installed`);
}

/**
 * Returns the modes of the native addon to test. Without a compiler, the packages do not contain
 * the addon.
 */
function nativeModes(consumer: string) {
  const places = ['node_modules/@dle/storage/prebuilds', 'node_modules/dle/dist/storage/prebuilds'];
  if (places.some((place) => existsSync(join(consumer, place)))) return ['0', 'require'];
  console.log('tried without the native addon, which could not be built');
  return ['0'];
}

/**
 * Runs `smoke.ts` in the installation, and type-checks all entry points with `skipLibCheck` off.
 */
async function importEverything(packages: readonly WorkspacePackage[], consumer: string) {
  const entries = entriesOf(packages);
  const smoke = readFileSync(join(REPOSITORY, 'scripts/smoke.ts'));
  writeFileSync(join(consumer, 'smoke.ts'), smoke);
  for (const mode of nativeModes(consumer)) {
    // The PATH is empty, to show that the packages need no compiler.
    const environment = { PATH: '', DLE_NATIVE: mode };
    await run(process.execPath, ['smoke.ts', ...entries], consumer, environment);
  }

  const typed = entries.filter((entry) => !NEEDS_YARGS.test(entry));
  const lines = typed.map((entry, index) => `import * as entry${index} from '${entry}';`);
  const typeRoots = join(REPOSITORY, 'node_modules/@types');
  const strict = ['--strict', '--exactOptionalPropertyTypes', '--noUncheckedIndexedAccess'];
  const target = ['--target', 'es2022', '--lib', 'es2023,esnext.disposable'];
  const types = ['--types', 'node', '--typeRoots', typeRoots];
  for (const [file, module] of Object.entries({
    'entries.mts': 'nodenext',
    'entries.cts': 'node20',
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
 */
async function checkLoading(packages: readonly WorkspacePackage[], consumer: string) {
  for (const { name } of packages.map(({ manifest }) => manifest)) {
    if (!(name in MOST_FILES)) continue;
    for (const call of [`import('${name}')`, `require('${name}')`]) {
      const reports = mkdtempSync(join(consumer, 'reports-'));
      await run(process.execPath, ['--eval', call], consumer, { NODE_V8_COVERAGE: reports });
      const { result } = readJson(join(reports, String(readdirSync(reports)[0])));
      const { length } = result.filter(({ url }: { url: string }) => url.includes('node_modules'));
      if (length === 0 || length > MOST_FILES[name]) {
        throw new CommandFailed(`${call} loads ${length} files; the limit is ${MOST_FILES[name]}`);
      }
    }
  }
}

function entriesOf(packages: readonly WorkspacePackage[]) {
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
 * @returns the path of Jest's program
 */
async function installJest(folder: string): Promise<string> {
  writeFileSync(join(folder, 'package.json'), '{ "private": true }');
  const options = ['--no-audit', '--no-fund', '--prefer-offline', '--ignore-scripts'];
  await run('npm', ['install', ...options, JEST], folder);
  return join(folder, 'node_modules/jest/bin/jest.js');
}

/**
 * Runs `smoke-jest.cjs` in the installation.
 *
 * @param jest the path of Jest's program
 */
async function runJest(packages: readonly WorkspacePackage[], consumer: string, jest: string) {
  const smoke = readFileSync(join(REPOSITORY, 'scripts/smoke-jest.cjs'));
  writeFileSync(join(consumer, 'smoke.test.cjs'), smoke);
  const entries = entriesOf(packages).filter((entry) => !NEEDS_YARGS.test(entry));
  const environment = {
    DLE_ENTRIES: entries.join(' '),
    DLE_NATIVE: String(nativeModes(consumer).at(-1)),
    // smoke.ts runs with the addon of msgpackr, which is optional.
    MSGPACKR_NATIVE_ACCELERATION_DISABLED: 'true',
  };
  const words = [jest, '--runInBand', '--cacheDirectory', join(consumer, '.jest')];
  await run(process.execPath, words, consumer, environment);
}

/**
 * Compiles a small program that uses the package `dle`: as a module and as CommonJS, with and
 * without `@types/node`.
 */
async function compilePrograms(consumer: string) {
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
    await run('tsc', [...options, '--module', 'node16', 'program.mts'], consumer);
    for (const module of ['node20', 'nodenext']) {
      await run('tsc', [...options, '--module', module, 'program.mts', 'program.cts'], consumer);
    }
    await run('tsc', [...options, '--module', 'commonjs', 'program.cts'], consumer);
    const bundled = ['--module', 'preserve', '--moduleResolution', 'bundler', 'program.ts'];
    await run('tsc', [...options, ...bundled], consumer);
  }
}

/**
 * Writes to a store with the installed program, reads it, and restores it from a backup.
 *
 * @param mode of the native addon
 */
async function useStore(consumer: string, mode: string) {
  const dleStore = (...words: readonly string[]) =>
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
 * @param environment in addition to that of the tools
 * @returns the output
 */
async function run(
  command: string,
  args: readonly string[],
  cwd: string,
  environment: Readonly<Record<string, string>> = {},
): Promise<string> {
  const options = { cwd, env: { ...toolEnvironment(), ...environment }, maxBuffer: 2 ** 26 };
  try {
    return (await promisify(execFile)(command, args, options)).stdout;
  } catch (thrown) {
    const {
      message,
      stdout = message,
      stderr = '',
    } = thrown as Error & { stdout?: string; stderr?: string };
    throw new CommandFailed(`${stdout}${stderr}\nfailed: ${command} ${args.join(' ')}`);
  }
}

const packages = workspacePackages().filter(({ manifest }) => !manifest.private);
/** The package `dle`, which contains all others. */
const whole = { folder: '.', manifest: readJson(join(REPOSITORY, 'package.json')) };

/** Waits for all, so that no command still works in a folder that a failure removes. */
async function all<const Work extends readonly unknown[]>(work: Work) {
  await Promise.allSettled(work);
  return Promise.all(work);
}

using scratch = mkdtempDisposableSync(join(tmpdir(), 'dle-tools-'));
try {
  const [tarball, user, jest, oldNodes] = await all([
    process.env.DLE_TEST_TARBALL ?? packDle(scratch.path),
    NewUser.create(scratch.path),
    installJest(mkdtempSync(join(scratch.path, 'jest-'))),
    OldNodes.install(mkdtempSync(join(scratch.path, 'nodes-'))),
  ]);
  for (const script of ['setup', 'pack', 'before-prepare']) {
    oldNodes.expectRefusal(REPOSITORY, `scripts/${script}.mjs`);
  }
  const [vendor] = await all([
    packForProject(scratch.path),
    checkPackages([whole], [tarball], { jest, oldNodes }),
  ]);
  const followManual = async () => {
    for (const installer of ['pnpm', 'npm'] as const) {
      await user.install('a tarball', installer, dirname(tarball));
      await user.install('separate tarballs', installer, vendor);
    }
  };
  const tarballs = packages.map(({ manifest }) => join(vendor, tarballOf(manifest)));
  await all([checkPackages(packages, tarballs, { jest, oldNodes }), followManual()]);
  console.log(`${packages.length + 1} packages install, import and run`);
} catch (error) {
  if (!(error instanceof CommandFailed)) throw error;
  console.log(error.message);
  process.exitCode = 1;
}
