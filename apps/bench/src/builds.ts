import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { buildCommit } from '@dle/harness';
import { fromWhereTyped } from './data-directory.js';

export const CHECKOUT: string = join(import.meta.dirname, '../../..');

/** Returns the folder of a built checkout. `name` is such a folder, or a commit to build. */
export async function findBuild(name: string): Promise<string> {
  const folder = fromWhereTyped(name);
  return existsSync(join(folder, 'apps/server/dist')) ? folder : await buildCommit(name);
}
