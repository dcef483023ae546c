/** The tests of all packages as one run, which shares its workers. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { loadConfigFromFile } from 'vite';
import { workspacePackages } from './scripts/workspace.ts';
import { packageTests } from './vitest.shared.ts';

/** Vitest does not nest projects, so a package that has several is replaced by them. */
async function projectsOf(file: string) {
  const loaded = await loadConfigFromFile({ command: 'serve', mode: 'test' }, file);
  return loaded?.config.test?.projects ?? [file];
}

const files = ['scripts', ...workspacePackages().map(({ folder }) => folder)]
  .map((folder) => join(import.meta.dirname, folder, 'vitest.config.ts'))
  .filter((file) => existsSync(file));

export default packageTests({ projects: (await Promise.all(files.map(projectsOf))).flat() });
