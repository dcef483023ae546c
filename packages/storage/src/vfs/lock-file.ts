import * as fs from 'node:fs';
import { crc32, toBytes } from '@dle/common';
import { systemCode } from '../shared/errors.js';
import { createFile } from './file-system.js';
import { type Holder, parseHolder } from './lock-holder.js';

/** Higher than all pids, which the names of stale drafts may contain. */
const FIRST_NUMBER = 2 ** 32;

/** The lock file to create. */
export interface LockFile {
  readonly path: string;
  readonly text: string;
  readonly mode: number;
}

/** A lock file whose process has ended. */
interface Stale {
  readonly path: string;
  readonly text: string;
  readonly holder: Holder | undefined;
}

/**
 * Creates the lock file. Replaces files of processes that have ended, and returns those holders.
 * Throws the result of `refuse` if the holder is running, and system errors.
 *
 * A file cannot be replaced on the condition that it has not changed, but only one process can
 * create a given name. So the content of a stale lock file determines a second name. The process
 * that creates that name may replace the stale file. If it ends before that, it leaves a stale file
 * under the second name, which is replaced in the same way.
 */
export async function takeLockFile(
  { path, text, mode }: LockFile,
  {
    isGone,
    refuse,
  }: {
    readonly isGone: (holder: Holder) => Promise<boolean>;
    readonly refuse: (holder: Holder) => Promise<Error>;
  },
): Promise<readonly Holder[]> {
  const draft = `${path}.${numberOf(text)}.old`;
  try {
    const descriptor = createFile(draft, mode);
    try {
      fs.writeFileSync(descriptor, text);
    } finally {
      fs.closeSync(descriptor);
    }
    for (;;) {
      const stale: Stale[] = [];
      let claim = path;
      while (!linked(draft, claim)) {
        const found = readIfThere(claim);
        if (found === undefined) continue;
        const holder = parseHolder(found);
        if (holder !== undefined && !(await isGone(holder))) throw await refuse(holder);
        stale.push({ path: claim, text: found, holder });
        claim = `${path}.${numberOf(`${claim} ${found}`)}`;
      }
      if (stale.length === 0) return [];
      // Another process may have replaced the files before this one created the name.
      const isMine = stale.every((each) => readIfThere(each.path) === each.text);
      if (isMine) fs.renameSync(draft, path);
      for (const each of isMine ? stale.slice(1) : []) fs.rmSync(each.path, { force: true });
      fs.rmSync(claim, { force: true });
      if (isMine) return stale.flatMap(({ holder }) => holder ?? []);
    }
  } finally {
    fs.rmSync(draft, { force: true });
  }
}

/** Removes the lock file at `path` if its content is still `text`. Throws system errors. */
export function removeLockFile(path: string, text: string): void {
  if (readIfThere(path) === text) fs.rmSync(path, { force: true });
}

function numberOf(text: string): number {
  return FIRST_NUMBER + crc32(toBytes(text));
}

/**
 * Links `from` to the name `to`. Returns false if the name exists. The new file is complete at
 * once.
 */
function linked(from: string, to: string): boolean {
  try {
    fs.linkSync(from, to);
    return true;
  } catch (thrown) {
    if (systemCode(thrown) === 'EEXIST') return false;
    throw thrown;
  }
}

/** Returns the holder that the lock file at `path` names, if it can be read. */
export function holderIn(path: string): Holder | undefined {
  try {
    return parseHolder(readIfThere(path) ?? '');
  } catch {
    return undefined;
  }
}

/**
 * A symbolic link without a target, or a named pipe, names no holder, as an empty file does. The
 * link would otherwise seem to be both there and absent, and a read of the pipe would never end.
 */
function readIfThere(path: string): string | undefined {
  try {
    const isLost = fs.lstatSync(path).isSymbolicLink() && !fs.existsSync(path);
    return isLost || !fs.statSync(path).isFile() ? '' : fs.readFileSync(path, 'utf8');
  } catch (thrown) {
    if (systemCode(thrown) === 'ENOENT') return undefined;
    throw thrown;
  }
}
