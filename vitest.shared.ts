import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { defineConfig, type ViteUserConfig } from 'vitest/config';

/**
 * Many tests wait for a good part of their time, so two cores have work for four files at once.
 * Test clusters have separate ports for 16 workers.
 */
const WORKERS = Math.min(16, Math.max(4, availableParallelism() - 1));

/** The timeout leaves room for a busy machine. A timeout in the test itself takes precedence. */
const LONG = { name: 'long', description: 'Only test.sh --all runs it.', timeout: 600_000 };
const RELEASE = { ...LONG, name: 'release', description: 'Only test.sh --release runs it.' };
const SOAK = { ...LONG, name: 'soak', description: 'No tier runs it: it takes hours.' };

const BEFORE_EACH_FILE = join(import.meta.dirname, 'scripts/testing/before-file.ts');

/** With this variable, Node reads all root certificates at its start, which takes 0.1 s. */
const WITHOUT_EXTRA_CERTIFICATES = {
  NODE_EXTRA_CA_CERTS: '',
  // For the tests that use the registry.
  DLE_TEST_EXTRA_CA_CERTS: process.env.NODE_EXTRA_CA_CERTS ?? '',
};

/** With it, workers and the programs that tests start need not compile the same modules again. */
const NODE_COMPILE_CACHE = join(import.meta.dirname, '.cache/compiled');

/** The settings that the tests of all packages share. */
export function packageTests(overrides: ViteUserConfig['test'] = {}): ViteUserConfig {
  return defineConfig({
    test: {
      include: ['test/**/*.test.ts'],
      tags: [LONG, RELEASE, SOAK],
      // Node loads all modules itself. Through Vite, each use of an import is a call of a getter,
      // and tests on virtual time take nearly twice as long.
      experimental: { viteModuleRunner: false, nodeLoader: false },
      // On a busy machine, a test can take ten times its usual time.
      testTimeout: 180_000,
      hookTimeout: 60_000,
      maxWorkers: WORKERS,
      // Loading the sources takes longer than many a test, so files share the process of a worker.
      isolate: false,
      ...overrides,
      env: { NODE_COMPILE_CACHE, ...WITHOUT_EXTRA_CERTIFICATES, ...overrides.env },
      setupFiles: [BEFORE_EACH_FILE, overrides.setupFiles ?? []].flat(),
    },
  });
}

/** One of the projects of a package. If it inherited `include`, it would run all files. */
export function projectTests(overrides: ViteUserConfig['test']) {
  return { ...packageTests(overrides), extends: false };
}
