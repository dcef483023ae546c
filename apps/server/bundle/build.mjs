/**
 * Bundles the command `dle-server` into `dist/program`. As a thousand modules, it would take 15 MB
 * more memory. Does nothing if the bundle is up to date.
 */
import { realpathSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { bundleApp, SERVER_THREADS } from '../../../scripts/bundle-app.ts';

/** Vitest calls this before the tests. */
export async function setup() {
  await bundleApp({
    folder: fileURLToPath(new URL('..', import.meta.url)),
    target: 'dist/program',
    programs: { 'dle-server': 'dist/main.js' },
    inner: SERVER_THREADS,
  });
}

if (realpathSync(process.argv[1]) === fileURLToPath(import.meta.url)) await setup();
