/**
 * Installs the package `dle` from a plain clone of the committed files, with the commands of the
 * manual. It needs the npm registry, and takes some minutes, because each installation builds dle.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CommandFailed, NewUser } from './testing/new-user.ts';
import { REPOSITORY } from './workspace.ts';

using folder = mkdtempDisposableSync(join(tmpdir(), 'dle-git-'));
try {
  const clone = join(folder.path, 'dle.git');
  execFileSync('git', ['clone', '--quiet', '--bare', '--no-local', '--depth=1', REPOSITORY, clone]);
  const user = await NewUser.create(folder.path);
  await user.install('git', 'pnpm', clone);
  await user.install('git', 'npm', clone);
} catch (error) {
  if (!(error instanceof CommandFailed)) throw error;
  console.log(error.message);
  process.exitCode = 1;
}
