import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { documentedCommands } from '../testing/new-user.ts';
import { REPOSITORY } from '../workspace.ts';

it('the README has the install commands that check-git-install.ts runs', () => {
  const commands = [...documentedCommands('git', 'npm'), ...documentedCommands('git', 'pnpm')];
  const readme = readFileSync(join(REPOSITORY, 'README.md'), 'utf8');
  expect(readme.match(/^p?npm [^#\n]*[^#\s]/gm)).toEqual(
    commands.map((command) => command.replaceAll('file:///path/to/dle', 'URL')),
  );
});
