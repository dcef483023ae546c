/** Sets the version of all packages. CONTRIBUTING.md describes the steps of a release. */
import { ReleaseError } from './release/changelog.ts';
import { amendVersion, nextBuild, nextVersion } from './release/versions.ts';
import { REPOSITORY } from './workspace.ts';

const USAGE = `usage: node scripts/set-version.ts [--amend | --build]
  (no flag)  sets the next version everywhere, and moves the changesets into CHANGELOG.md
  --amend    moves the changesets into the entry of the current version, before it is published
  --build    raises only the number of the build, which nodes report after a "+"`;

const COMMANDS = new Map([
  ['', nextVersion],
  ['--amend', amendVersion],
  ['--build', nextBuild],
]);

const command = COMMANDS.get(process.argv.slice(2).join(' '));
if (command === undefined) {
  console.error(USAGE);
  process.exit(2);
}
try {
  console.log(command(REPOSITORY));
} catch (error) {
  if (!(error instanceof ReleaseError)) throw error;
  console.error(error.message);
  process.exitCode = 1;
}
