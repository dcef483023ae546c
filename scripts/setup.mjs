/**
 * Prepares a checkout: installs the dependencies, and builds what has changed. Needs only Node and
 * npm, and takes a second if nothing has changed. Usage: `node scripts/setup.mjs`.
 */
import { exitOnOldNode } from './old-node.mjs';

exitOnOldNode();
// An old Node would fail at a static import of TypeScript, before the check.
const { SetupError, setUp } = await import('./checkout.ts');
try {
  setUp();
} catch (error) {
  if (!(error instanceof SetupError)) throw error;
  console.error(error.message);
  process.exitCode = 1;
}
