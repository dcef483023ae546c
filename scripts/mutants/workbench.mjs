/** A copy of some packages of the working tree, in which mutants are applied, compiled and run. */

import { execFile } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { cp, mkdtemp, readFile, realpath, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';

/**
 * @typedef {object} Subject
 * @property {string} folder the package to copy, with all packages that it depends on
 * @property {string} [patched] the folder that all patches apply to; default: each patch contains
 *   it
 * @property {string} program the simulation, which ends with exit code 0 if it finds nothing
 * @property {(name: string) => string | undefined} [workloadOf] the workload that finds a mutant
 * @property {(seeds: number, first: number, workload?: string) => readonly string[]} argumentsFor
 */

const REPOSITORY = fileURLToPath(new URL('../..', import.meta.url));
/** Files that are not copied: caches and source maps. */
const LEFT_OUT = /node_modules\/\.|\.map$|\.tsbuildinfo$/;
/**
 * The timeout of a run. It is several hundred times the normal duration, because a mutant may cause
 * an endless loop.
 */
const MAX_RUN_MS = 30 * 60 * 1_000;
const MAX_OUTPUT_BYTES = 64 * 1024 * 1024;

/**
 * Changed compiler options: compile each package separately, and allow unused code, which a mutant
 * may leave.
 */
const COMPILER_OPTIONS = {
  rootDir: 'src',
  outDir: 'dist',
  composite: false,
  incremental: false,
  declaration: false,
  declarationMap: false,
  sourceMap: false,
  isolatedDeclarations: false,
  noUnusedLocals: false,
  noUnusedParameters: false,
};

export class Workbench {
  /**
   * @param {string} folder
   * @param {Subject} subject
   */
  constructor(folder, subject) {
    this.folder = folder;
    this.subject = subject;
  }

  /**
   * Copies the files of the working tree, including uncommitted changes.
   *
   * @param {Subject} subject
   */
  static async create(subject) {
    const folder = await mkdtemp(join(tmpdir(), 'dle-mutant-'));
    await symlink(join(REPOSITORY, 'node_modules'), join(folder, 'node_modules'), 'dir');
    for (const packageFolder of await withDependencies(subject.folder)) {
      await copyPackage(folder, packageFolder);
    }
    return new Workbench(folder, subject);
  }

  /**
   * Returns the folder of the package that a patch changes.
   *
   * @param {string} patch
   */
  packageFolderOf(patch) {
    if (this.subject.patched !== undefined) return this.subject.patched;
    const [, packageFolder] =
      /^\+\+\+ b\/((?:packages|apps)\/[^/]+)\//m.exec(readFileSync(patch, 'utf8')) ?? [];
    if (packageFolder === undefined) throw new Error(`${patch} changes no package that is copied`);
    return packageFolder;
  }

  /**
   * Applies `patch`, or only tests whether it applies if `isTrial`. Returns the error if it does
   * not apply, otherwise undefined.
   *
   * @param {string} patch
   * @param {{ isTrial?: boolean }} [options]
   */
  async apply(patch, { isTrial = false } = {}) {
    const { patched } = this.subject;
    const mode = isTrial ? ['--check'] : [];
    const place = patched === undefined ? [] : [`--directory=${patched}`];
    // Prevents git from using a repository that contains the temporary folder.
    const env = { ...process.env, GIT_CEILING_DIRECTORIES: dirname(this.folder) };
    const options = { cwd: this.folder, env };
    const applied = await run('git', ['apply', '-p1', ...place, ...mode, patch], options);
    return applied.code === 0 ? undefined : applied.output.trim();
  }

  /**
   * Compiles a package. Returns the errors, or undefined if there are none.
   *
   * @param {string} packageFolder
   */
  async compile(packageFolder) {
    const compiler = join(REPOSITORY, 'node_modules/typescript');
    const { bin } = JSON.parse(await readFile(join(compiler, 'package.json'), 'utf8'));
    const project = join(this.folder, packageFolder);
    const compiled = await run(process.execPath, [join(compiler, bin.tsc), '-p', project]);
    return compiled.code === 0 ? undefined : compiled.output.trim();
  }

  /**
   * Runs the simulation with `seeds` seeds from `first` on. Returns the first failing seed and the
   * failure, or undefined if there is none.
   *
   * @param {number} seeds
   * @param {number} first
   * @param {string} [workload]
   */
  async simulate(seeds, first, workload) {
    const { program, argumentsFor } = this.subject;
    const options = [join(this.folder, program), ...argumentsFor(seeds, first, workload)];
    const { code, output } = await run(process.execPath, options);
    if (code === 0) return undefined;
    const [, seed, violation] = /^seed (\d+): (.*)$/m.exec(output) ?? [];
    if (seed === undefined) throw new Error(`the simulation ended with ${code}: ${output}`);
    return { seed: Number(seed), violation };
  }

  async remove() {
    await rm(this.folder, { recursive: true, force: true });
  }
}

/**
 * @param {string} program
 * @param {string[]} args
 * @param {import('node:child_process').ExecFileOptions} [options]
 * @returns {Promise<{ code: number | string, output: string }>}
 */
function run(program, args, options = {}) {
  const bounds = { timeout: MAX_RUN_MS, maxBuffer: MAX_OUTPUT_BYTES };
  return new Promise((resolve) => {
    execFile(program, args, { ...bounds, ...options }, (failure, stdout, stderr) => {
      const code = failure === null ? 0 : (failure.code ?? failure.signal ?? 'an error');
      resolve({ code, output: `${stdout}${stderr}` });
    });
  });
}

/**
 * Returns the folders of a package and of all packages of this repository that it depends on.
 *
 * @param {string} packageFolder
 * @param {Set<string>} [found]
 */
async function withDependencies(packageFolder, found = new Set()) {
  if (found.has(packageFolder)) return found;
  found.add(packageFolder);
  const place = join(REPOSITORY, packageFolder);
  const { dependencies = {} } = JSON.parse(await readFile(join(place, 'package.json'), 'utf8'));
  for (const [name, version] of Object.entries(dependencies)) {
    if (!version.startsWith('workspace:')) continue;
    const dependency = await realpath(join(place, 'node_modules', name));
    await withDependencies(relative(await realpath(REPOSITORY), dependency), found);
  }
  return found;
}

/**
 * @param {string} folder
 * @param {string} packageFolder
 */
async function copyPackage(folder, packageFolder) {
  const from = join(REPOSITORY, packageFolder);
  const to = join(folder, packageFolder);
  for (const part of ['src', 'dist', 'node_modules', 'package.json']) {
    // A package without dependencies has no node_modules.
    if (part === 'node_modules' && !existsSync(join(from, part))) continue;
    await cp(join(from, part), join(to, part), {
      recursive: true,
      // Keep relative links, so that they refer to the copies.
      verbatimSymlinks: true,
      filter: (path) => !LEFT_OUT.test(path.slice(from.length)),
    });
  }
  const configuration = {
    extends: join(REPOSITORY, 'tsconfig.base.json'),
    compilerOptions: {
      ...COMPILER_OPTIONS,
      typeRoots: [join(REPOSITORY, 'node_modules/@types')],
    },
    include: ['src'],
  };
  await writeFile(join(to, 'tsconfig.json'), JSON.stringify(configuration));
}
