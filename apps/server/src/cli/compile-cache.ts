import { lstatSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { enableCompileCache, flushCompileCache } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** About twice the size of the cache of the bundle. */
const CACHE_BYTES = 4 * 1024 * 1024;

/** Loads modules through Node's compile cache. */
export async function withCompileCache<Loaded>(load: () => Promise<Loaded>): Promise<Loaded> {
  if (process.env.NODE_DISABLE_COMPILE_CACHE) return load();
  const folder = process.env.NODE_COMPILE_CACHE || privateFolder();
  if (folder === undefined || !hasRoom(folder)) return load();
  enableCompileCache(folder);
  const loaded = await load();
  // Node would write the cache when the process exits, which a killed server never does.
  flushCompileCache();
  return loaded;
}

/**
 * Node leaks a descriptor and an empty file for each module that it fails to cache. Only a write
 * shows whether there is room, because a quota can apply as well.
 */
function hasRoom(folder: string): boolean {
  const probe = join(folder, `probe-${process.pid}`);
  try {
    try {
      writeFileSync(probe, new Uint8Array(CACHE_BYTES), { flag: 'wx' });
    } finally {
      rmSync(probe, { force: true });
    }
    return true;
  } catch {
    return false;
  }
}

/**
 * Returns a folder that only this user can write to, if there can be one. Node's default folder
 * can belong to another user of the machine, and the server would run what is in it.
 */
function privateFolder(): string | undefined {
  // Windows has no user ids, but a temporary directory for each user.
  const user = process.geteuid?.();
  const folder = join(tmpdir(), `dle-compile-cache-${user ?? 0}`);
  try {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    const { uid, mode } = lstatSync(folder);
    return user === undefined || (uid === user && (mode & 0o022) === 0) ? folder : undefined;
  } catch {
    return undefined;
  }
}
