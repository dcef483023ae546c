/** Checks that real old versions of Node answer with one sentence. */
import { execFile, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { refusal } from '../old-node.mjs';
import { CommandFailed } from './new-user.ts';

const VERSIONS = ['20.20.2', '22.24.0', '24.24.0'];
const MACHINE = `${process.platform}-${process.arch}`;
const PACKAGE = MACHINE === 'darwin-arm64' ? `node-bin-${MACHINE}` : `node-${MACHINE}`;
/** How Node prints an error without a stack: the place, its line, a caret, and then the error. */
const UNCAUGHT = /^.*\n.*\n\s*\^\s+\[?Error: (.*)\]\s+Node\.js v\S+/;

export class OldNodes {
  readonly #folder: string;

  /** Installs them from the npm registry into `folder`. */
  static async install(folder: string): Promise<OldNodes> {
    const names = VERSIONS.map((version) => `node-${version}@npm:${PACKAGE}@${version}`);
    const options = ['--no-save', '--no-audit', '--no-fund', '--ignore-scripts', '--no-bin-links'];
    await promisify(execFile)('npm', ['install', ...options, '--prefix', folder, ...names]);
    return new OldNodes(folder);
  }

  private constructor(folder: string) {
    this.#folder = folder;
  }

  /** Runs each Node with these arguments, and throws unless it fails with the sentence alone. */
  expectRefusal(cwd: string, ...words: string[]): void {
    for (const version of VERSIONS) {
      const node = join(this.#folder, `node_modules/node-${version}/bin/node`);
      const { status, stdout, stderr } = spawnSync(node, words, { cwd, encoding: 'utf8' });
      const said = `${stdout}${stderr}`.replace(UNCAUGHT, '$1').trim();
      if (status === 1 && said === refusal({ node: version })) continue;
      throw new CommandFailed(
        `Node ${version} answers "${words.join(' ')}" with:\n${said}\nSee scripts/node-guard.ts.`,
      );
    }
  }
}
