import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/**
 * Returns a new folder, which a hook such as `onTestFinished` removes. Unlike with `using`, that
 * happens after the later hooks, which close what is open in the folder.
 */
export function temporaryFolder(hook: (remove: () => void) => void): string {
  const { path, remove } = mkdtempDisposableSync(join(tmpdir(), 'dle-test-'));
  hook(() => remove());
  return path;
}
