/**
 * Makes published code answer an old Node with one sentence. Each entry point first imports a
 * guard. But Node parses and links all modules before it runs one, so the build also removes what
 * would fail by then: it lowers `using`, and replaces named imports of built-in modules.
 *
 * One rule is left for the sources: no other syntax that Node 20 cannot parse, and no default or
 * namespace import of a module that it lacks. check-packages.ts tries that with real versions.
 */
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { withoutImportsOfNode, withSourceMaps } from './bundling.ts';
import { refusal } from './old-node.mjs';
import type { Manifest } from './workspace.ts';

/** The option `transform` of rolldown. */
export const OLD_SYNTAX = { target: 'node20' };

const guard = (refuse: string) => `{
const sentence = (${refusal})(globalThis.process?.versions);
if (sentence) {
${refuse}
}
}
`;

/** The code of the guards, by their file names. An application can catch the error of an import. */
export const GUARDS = {
  'guard-command.js': guard('console.error(sentence);\nprocess.exit(1);'),
  'guard-import.js': guard(
    'const error = new Error(sentence);\nerror.stack = String(error);\nthrow error;',
  ),
};

export function writeGuards(folder: string): void {
  for (const [name, code] of Object.entries(GUARDS)) writeFileSync(join(folder, name), code);
}

/** Guards the copy of a separate package in `root`. No line moves without its source map. */
export async function guardPackage(
  root: string,
  { bin = {}, exports }: Pick<Manifest, 'bin' | 'exports'>,
): Promise<void> {
  const dist = join(root, 'dist');
  const names = readdirSync(dist, { recursive: true, encoding: 'utf8' });
  for (const file of names.filter((name) => name.endsWith('.js')).map((name) => join(dist, name))) {
    if (/^\s*(?:for (?:await )?\()?(?:await )?using \S+ (?:=|of) /m.test(read(file))) {
      await lowerSyntax(file);
    }
    writeFileSync(file, withoutImportsOfNode(read(file)));
  }
  writeGuards(dist);
  const importFirst = (entry: string, name: keyof typeof GUARDS) => {
    const path = posix.relative(posix.dirname(entry), `dist/${name}`).replace(/^(?!\.)/, './');
    const file = join(root, entry);
    writeFileSync(file, read(file).replace(/^(?:#!.*\n)?/, `$&import '${path}';`));
  };
  for (const program of Object.values(bin)) importFirst(program, 'guard-command.js');
  for (const [name, { default: entry }] of Object.entries(exports)) {
    if (entry && !name.startsWith('./internal')) importFirst(entry, 'guard-import.js');
  }
}

const read = (file: string) => readFileSync(file, 'utf8');

async function lowerSyntax(file: string): Promise<void> {
  const { build } = await import('rolldown');
  await build({
    cwd: dirname(file),
    input: file,
    platform: 'node',
    // Only the helper for `using` is added.
    external: (id) => !id.includes('@oxc-project'),
    makeAbsoluteExternalsRelative: false,
    treeshake: false,
    transform: OLD_SYNTAX,
    plugins: [withSourceMaps],
    output: { file, sourcemap: existsSync(`${file}.map`), sourcemapExcludeSources: true },
  });
}
