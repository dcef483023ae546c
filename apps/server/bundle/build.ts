/**
 * Bundles the command `dle-server` into `dist/program`. As a thousand modules, it would take 15 MB
 * more memory. Does nothing if the bundle is up to date.
 */
import { join } from 'node:path';
import { bundleApp, SERVER_THREADS } from '../../../scripts/bundle-app.ts';

/** Vitest calls this before the tests. */
export async function setup() {
  await bundleApp({
    folder: join(import.meta.dirname, '..'),
    target: 'dist/program',
    programs: { 'dle-server': 'dist/main.js' },
    inner: SERVER_THREADS,
  });
}

if (import.meta.main) await setup();
