import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { temporaryFolder } from '@dle/common/test-support';
import { onTestFinished } from 'vitest';

export const PACKAGE = new URL('..', import.meta.url);

/** Returns a folder with the packages that the README installs. */
export function installation(): string {
  const folder = temporaryFolder(onTestFinished);
  mkdirSync(join(folder, 'node_modules/@dle'), { recursive: true });
  for (const name of ['raft', 'common', 'net', 'storage']) {
    const source = fileURLToPath(new URL(`../${name}`, PACKAGE));
    symlinkSync(source, join(folder, 'node_modules/@dle', name), 'junction');
  }
  return folder;
}
