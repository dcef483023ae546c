/** A copy of some packages of the working tree, in which mutants are applied, compiled and run. */

import { type ExecFileOptions, execFile } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { cp, mkdtemp, readFile, realpath, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import type { Costs } from './shares.ts';

export interface Subject {
  /** the package to copy, with all packages that it depends on */
  folder: string;
  /** the folder that all patches apply to; default: each patch contains it */
  patched?: string;
  /** the simulation, which ends with exit code 0 if it finds nothing */
  program: string;
  argumentsFor: (seeds: number, first: number) => readonly string[];
  costs: Costs;
}

const REPOSITORY = join(import.meta.dirname, '../../');
/** Files that are not copied: caches and source maps. */
const LEFT_OUT = /node_modules\/\.|\.map$|\.tsbuildinfo$/;
const CHANGED_FILE = /^\+\+\+ b\/(?:((?:packages|apps)\/[^/]+)\/)?(src\/\S+)/gm;
/**
 * The timeout of a run. It is far longer than any search, and ends a mutant that causes an endless
 * loop.
 */
const MAX_RUN_MS = 30 * 60 * 1_000;
/** How the watchdog of a simulation reports a seed. A busy machine can cause that too. */
const WATCHDOG = /does not end within .* of real time/;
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
  typeRoots: [join(REPOSITORY, 'node_modules/@types')],
};

export class Workbench {
  readonly folder: string;
  readonly subject: Subject;

  constructor(folder: string, subject: Subject) {
    this.folder = folder;
    this.subject = subject;
  }

  /** Copies the files of the working tree, including uncommitted changes. */
  static async create(subject: Subject) {
    const folder = await mkdtemp(join(tmpdir(), 'dle-mutant-'));
    await symlink(join(REPOSITORY, 'node_modules'), join(folder, 'node_modules'), 'dir');
    for (const packageFolder of await withDependencies(subject.folder)) {
      await copyPackage(folder, packageFolder);
    }
    return new Workbench(folder, subject);
  }

  /**
   * Applies `patch`, or takes it back. Returns the error if it does not apply, otherwise undefined.
   */
  async apply(patch: string, ...mode: ('--check' | '--reverse')[]) {
    const { patched } = this.subject;
    const place = patched === undefined ? [] : [`--directory=${patched}`];
    // Prevents git from using a repository that contains the temporary folder.
    const env = { ...process.env, GIT_CEILING_DIRECTORIES: dirname(this.folder) };
    const options = { cwd: this.folder, env };
    const applied = await run('git', ['apply', '-p1', ...place, ...mode, patch], options);
    return applied.code === 0 ? undefined : applied.output.trim();
  }

  /**
   * Checks the types of the packages that `patches` change. Returns the errors, or undefined if
   * there are none.
   */
  async checkTypes(patches: readonly string[]) {
    for (const packageFolder of this.#changedFiles(patches).keys()) {
      const settings = { compilerOptions: { noEmit: true }, include: ['src'] };
      const problem = await this.#compile(packageFolder, settings);
      if (problem !== undefined) return problem;
    }
    return undefined;
  }

  /** Runs `task` while `patch` is applied and compiled, and then restores the files. */
  async withPatch<T>(patch: string, task: () => Promise<T>) {
    await this.#change(patch);
    try {
      return await task();
    } finally {
      await this.#change(patch, '--reverse');
    }
  }

  /**
   * Runs the simulation with `seeds` seeds from `first` on. Returns the first failing seed, the
   * number of seeds up to it, and the failure, or undefined if there is none. `isTimeout` says that
   * real time has run out before any check failed.
   */
  async simulate(seeds: number, first: number, flags: readonly string[]) {
    const { program, argumentsFor } = this.subject;
    const options = [join(this.folder, program), ...argumentsFor(seeds, first), ...flags];
    const { code, output } = await run(process.execPath, options);
    if (code === 0) return undefined;
    const [, seed, violation] = /^seed (\d+): (.*)$/m.exec(output) ?? [];
    if (seed === undefined) throw new Error(`the simulation ended with ${code}: ${output}`);
    // A simulation that skips seeds says how many it has run.
    const [, ran = Number(seed) - first + 1] =
      /^(\d+) seeds from \d+: \d+ failed/m.exec(output) ?? [];
    return { seed: Number(seed), ran: Number(ran), violation, isTimeout: WATCHDOG.test(violation) };
  }

  /** Compiles only the changed files and checks no types, which takes a tenth of the time. */
  async #change(patch: string, ...mode: '--reverse'[]) {
    let problem = await this.apply(patch, ...mode);
    for (const [packageFolder, changed] of this.#changedFiles([patch])) {
      const files = changed.filter((file) => existsSync(join(this.folder, packageFolder, file)));
      if (files.length === 0) continue;
      const compilerOptions = { noCheck: true, noResolve: true, types: [] };
      problem ??= await this.#compile(packageFolder, { compilerOptions, files });
    }
    if (problem !== undefined) throw new Error(`${patch}: ${problem}`);
  }

  /** Returns the files that `patches` change, by the folders of their packages. */
  #changedFiles(patches: readonly string[]) {
    const changed: Map<string, string[]> = new Map();
    for (const patch of patches) {
      for (const [, prefix, file] of readFileSync(patch, 'utf8').matchAll(CHANGED_FILE)) {
        const packageFolder = this.subject.patched ?? prefix;
        if (packageFolder === undefined) throw new Error(`${patch} names no package`);
        changed.set(packageFolder, [...(changed.get(packageFolder) ?? []), `${file}`]);
      }
    }
    return changed;
  }

  async #compile(
    packageFolder: string,
    settings: { compilerOptions: object; files?: string[]; include?: string[] },
  ) {
    const project = join(this.folder, packageFolder);
    const configuration = {
      ...settings,
      extends: join(REPOSITORY, 'tsconfig.base.json'),
      compilerOptions: { ...COMPILER_OPTIONS, ...settings.compilerOptions },
    };
    await writeFile(join(project, 'tsconfig.json'), JSON.stringify(configuration));
    const compiler = join(REPOSITORY, 'node_modules/typescript');
    const { bin } = JSON.parse(await readFile(join(compiler, 'package.json'), 'utf8'));
    const options = [join(compiler, bin.tsc), '-p', packageFolder];
    const compiled = await run(process.execPath, options, { cwd: this.folder });
    return compiled.code === 0 ? undefined : compiled.output.trim();
  }

  async remove() {
    await rm(this.folder, { recursive: true, force: true });
  }
}

function run(
  program: string,
  args: string[],
  options: ExecFileOptions = {},
): Promise<{ code: number | string; output: string }> {
  const bounds = { timeout: MAX_RUN_MS, maxBuffer: MAX_OUTPUT_BYTES };
  return new Promise((resolve) => {
    execFile(program, args, { ...bounds, ...options }, (failure, stdout, stderr) => {
      const code = failure === null ? 0 : (failure.code ?? failure.signal ?? 'an error');
      resolve({ code, output: `${stdout}${stderr}` });
    });
  });
}

/** Returns the folders of a package and of all packages of this repository that it depends on. */
async function withDependencies(packageFolder: string, found: Set<string> = new Set()) {
  if (found.has(packageFolder)) return found;
  found.add(packageFolder);
  const place = join(REPOSITORY, packageFolder);
  const { dependencies = {} } = JSON.parse(await readFile(join(place, 'package.json'), 'utf8'));
  for (const [name, version] of Object.entries<string>(dependencies)) {
    if (!version.startsWith('workspace:')) continue;
    const dependency = await realpath(join(place, 'node_modules', name));
    await withDependencies(relative(await realpath(REPOSITORY), dependency), found);
  }
  return found;
}

async function copyPackage(folder: string, packageFolder: string) {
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
}
