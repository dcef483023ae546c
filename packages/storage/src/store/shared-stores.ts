/**
 * The stores that this thread has opened with `shared`. Frameworks evaluate a module several times
 * in one thread, so the list is a global. It exists only while such a store is open. Copies of
 * other releases read it too: `Entry` must keep its fields.
 */
import { existsSync, realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { DleError } from '@dle/common';
import type { LogStoreOptions } from './types.js';

const ENTRIES: unique symbol = Symbol.for('dle.sharedStores');
const scope = globalThis as { [ENTRIES]?: Set<Entry> };

interface Entry {
  readonly path: string;
  /** Undefined for the file system of this machine. */
  readonly vfs: object | undefined;
  readonly readOnly: boolean;
  readonly durability: string;
  readonly opened: Promise<unknown>;
  users: number;
  /** Set by the last `close`. Resolves when the directory is free. */
  gone: Promise<void> | undefined;
}

/** The calls with which a shared store reports its closing to the list of shared stores. */
export interface Share {
  /** Counts a `close`. Returns whether it is the last one. */
  leave(): boolean;
  closing(closed: Promise<void>): void;
}

/** Throws `DLE_INVALID_ARGUMENT`. */
export function isShared({ shared = false, replicated = false }: LogStoreOptions): boolean {
  if (typeof shared !== 'boolean') throw invalid(`shared must be true or false, not ${shared}`);
  if (shared && replicated) throw invalid('a replicated store cannot be shared');
  return shared;
}

/** Returns the store that is open or opening in `directory`, or else the result of `create`. */
export async function openShared<Store>(
  { directory, vfs }: { readonly directory: string; readonly vfs: object | undefined },
  { readOnly = false, durability = 'flush' }: LogStoreOptions,
  create: (share: Share) => Promise<Store>,
): Promise<Store> {
  const path = vfs === undefined ? withoutLinks(directory) : directory;
  const find = (): Entry | undefined =>
    [...(scope[ENTRIES] ?? [])].find(
      (each) => each.path === path && each.vfs === vfs && each.readOnly === readOnly,
    );
  let found = find();
  for (; found?.gone !== undefined; found = find()) await found.gone;
  if (found !== undefined) {
    if (found.durability !== durability) {
      throw invalid(
        `${path} is shared with the durability '${found.durability}', not '${durability}'`,
      );
    }
    found.users++;
    return found.opened as Promise<Store>;
  }
  const remove = (): void => {
    scope[ENTRIES]?.delete(entry);
    if (scope[ENTRIES]?.size === 0) delete scope[ENTRIES];
  };
  const opened = create({
    leave: () => --entry.users === 0,
    closing: (closed) => {
      entry.gone = closed.then(remove, remove);
    },
  });
  const entry: Entry = { path, vfs, readOnly, durability, opened, users: 1, gone: undefined };
  scope[ENTRIES] ??= new Set();
  scope[ENTRIES].add(entry);
  opened.catch(remove);
  return opened;
}

/** Resolves the symbolic links in `path`, whose last parts may not exist yet. */
function withoutLinks(path: string): string {
  if (existsSync(path)) return realpathSync(path);
  const parent = dirname(path);
  return parent === path ? path : join(withoutLinks(parent), basename(path));
}

function invalid(message: string): DleError {
  return new DleError('DLE_INVALID_ARGUMENT', `open: ${message}`);
}
