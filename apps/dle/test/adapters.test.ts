// @module-tag long

/** Runs the suites of better-auth and Keyv for adapters on those of examples/. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as suites from '@better-auth/test-utils/adapter';
import keyvSuite, { keyvIteratorTests } from '@keyv/test-suite';
import Keyv from 'keyv';
import * as vitest from 'vitest';
import { open } from '../dist/index.js';
import { EXAMPLES } from './support/example-run.js';

const { dleAdapter } = await import(join(EXAMPLES, 'better-auth.ts'));
const { DleStore, keyvTable } = await import(join(EXAMPLES, 'keyv.ts'));
const directory = mkdtempSync(join(tmpdir(), 'dle-adapters-'));
const db = await open(directory);
vitest.afterAll(async () => {
  await db.close();
  rmSync(directory, { recursive: true });
});

/** The newest suite is for Keyv 5. These two tests use calls that Keyv 6 has changed. */
const FOR_KEYV_5 = /^\.deleteMany\(\[keys\]\) with nonexistent|BigInt using other serializer/;
const it = (title: string, test: vitest.TestFunction): void =>
  (FOR_KEYV_5.test(title) ? vitest.it.fails : vitest.it)(title, test);
const items = await keyvTable(db);
vitest.describe('Keyv', () => {
  for (const suite of [keyvSuite, keyvIteratorTests]) {
    suite({ ...vitest, it } as never, Keyv as never, () => new DleStore(items));
  }
});

const { execute } = await suites.testAdapter({
  adapter: () => dleAdapter(db),
  runMigrations: async () => void (await db.deleteRange({ prefix: 'table/' })),
  tests: [
    suites.normalTestSuite(),
    suites.authFlowTestSuite(),
    suites.caseInsensitiveTestSuite(),
    // These two repeat the normal suite with other options.
    ...(vitest.TestRunner.matchesTags(['release'])
      ? [suites.joinsTestSuite(), suites.uuidTestSuite()]
      : []),
  ],
});
execute();
