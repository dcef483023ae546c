/** Runs the commands of docs/install.md as a new user does, with the latest npm and pnpm. */
import { exec } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { REPOSITORY } from '../workspace.ts';

/** A command failed. The message is its output. */
export class CommandFailed extends Error {}

export type Installer = 'npm' | 'pnpm';

const FROM_LOCK_FILE = {
  npm: 'npm ci',
  // pnpm asks for no permission to build a package that its store has.
  pnpm: 'pnpm install --frozen-lockfile --store-dir ../empty-store',
};

/** Returns the commands in a row of the table in docs/install.md. */
export function documentedCommands(source: string, installer: Installer) {
  const rows = readFileSync(join(REPOSITORY, 'docs/install.md'), 'utf8').split('\n');
  const row = rows.find((line) => line.startsWith(`| ${source} | ${installer} |`));
  if (row === undefined) throw new Error(`docs/install.md has no row "${source} | ${installer}"`);
  return Array.from(row.matchAll(/`(.*?)`/g), ([, command]) => command);
}

export class NewUser {
  #home;
  #environment;

  /** @param home a temporary folder for the installers and the projects */
  static async create(home: string) {
    const user = new NewUser(home);
    mkdirSync(join(home, 'installers'));
    const manifest = { private: true, allowScripts: { pnpm: true } };
    writeFileSync(join(home, 'installers/package.json'), JSON.stringify(manifest));
    // `*` is the latest version that supports this Node.
    await user.run(join(home, 'installers'), "npm install 'npm@*' 'pnpm@*'");
    return user;
  }

  constructor(home: string) {
    this.#home = home;
    const kept = Object.entries(process.env).filter(([name]) => !/^(?:npm|DLE|TURBO)_/i.test(name));
    const path = (process.env.PATH ?? '').split(delimiter);
    const withoutTools = path.filter((one) => !one.startsWith(join(REPOSITORY, 'node_modules')));
    this.#environment = {
      ...Object.fromEntries(kept),
      PATH: [join(home, 'installers/node_modules/.bin'), ...withoutTools].join(delimiter),
      // Installers are stricter in continuous integration.
      CI: 'true',
      npm_config_audit: 'false',
    };
  }

  /** @param line for the shell */
  async run(cwd: string, line: string) {
    const options = { cwd, env: this.#environment, maxBuffer: 2 ** 26 };
    try {
      return (await promisify(exec)(line, options)).stdout;
    } catch (thrown) {
      const { message, stdout = '' } = thrown as Error & { stdout?: string };
      throw new CommandFailed(`${stdout}${message}`);
    }
  }

  /**
   * Installs into a new project, and then from the lock file into a copy of it. Uses both.
   *
   * @param path of the clone, or of the folder with the tarballs
   */
  async install(
    source: 'git' | 'a tarball' | 'separate tarballs',
    installer: Installer,
    path: string,
  ) {
    const place = mkdtempSync(join(this.#home, `${installer}-`));
    const [project, copy] = [join(place, 'my project'), join(place, 'its copy')];
    mkdirSync(project);
    writeFileSync(join(project, 'package.json'), '{ "private": true }');
    const name = source === 'separate tarballs' ? '@dle' : 'dle';
    if (name === '@dle') cpSync(path, join(project, 'vendor'), { recursive: true });
    for (const command of documentedCommands(source, installer)) {
      await this.run(project, command.replaceAll('/path/to/dle', `'${path}'`));
    }
    cpSync(project, copy, { recursive: true, filter: (file) => !file.endsWith('node_modules') });
    await this.#use(project, name);
    rmSync(project, { recursive: true });
    await this.run(copy, FROM_LOCK_FILE[installer]);
    await this.#use(copy, name);
    const version = (await this.run(copy, `${installer} --version`)).trim();
    console.log(`${installer} ${version} installs from ${source}, and again from its lock file`);
  }

  async #use(project: string, name: 'dle' | '@dle') {
    cpSync(join(REPOSITORY, 'scripts/smoke-counter.ts'), join(project, 'smoke.mts'));
    const examples = name === 'dle' ? 'dle/dist/examples' : '@dle/raft/examples';
    await this.run(project, `cp node_modules/${examples}/counter.mjs . && node smoke.mts`);
    for (const program of ['dle', 'dle-server', 'dle-store']) {
      await this.run(project, `node_modules/.bin/${program} --help`);
    }
  }
}
