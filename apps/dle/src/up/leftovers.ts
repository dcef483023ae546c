/** Takes back what a failed start has written. */
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { hasLayout, layoutFile, type Member } from './layout.js';

/** Creates a folder. Returns a function that removes the new folders again, if they are empty. */
export function makeFolder(path: string): () => void {
  const missing: string[] = [];
  for (let each = path; !existsSync(each) && each !== dirname(each); each = dirname(each)) {
    missing.push(each);
  }
  mkdirSync(path, { recursive: true });
  return () => {
    try {
      for (const each of missing) rmdirSync(each);
    } catch {
      // The folder is in use.
    }
  };
}

/** Whether a node has come far enough to keep data in `dataDir`. */
export function hasNodeFolders(dataDir: string): boolean {
  return readdirSync(dataDir).some((name) => /^node-\d+$/.test(name));
}

/** Remembers the state of a data directory before its nodes are started. */
export class Leftovers {
  readonly #dataDir: string;
  readonly #layout: Buffer | undefined;
  readonly #newLogs: readonly string[];

  constructor(dataDir: string, members: readonly Member[]) {
    this.#dataDir = dataDir;
    this.#layout = hasLayout(dataDir) ? readFileSync(layoutFile(dataDir)) : undefined;
    this.#newLogs = members.map(({ logFile }) => logFile).filter((path) => !existsSync(path));
  }

  /**
   * Call it when the nodes have ended. The next start must not inherit the settings that have
   * failed. But a first layout stays once a node has data, which holds the addresses of the others.
   */
  remove(): void {
    const file = layoutFile(this.#dataDir);
    if (this.#layout !== undefined) writeFileSync(file, this.#layout);
    if (hasNodeFolders(this.#dataDir)) return;
    if (this.#layout === undefined) rmSync(file, { force: true });
    for (const log of this.#newLogs) rmSync(log, { force: true });
  }
}
