/**
 * Builds the npm package `dle`, which contains all packages, into `dist` at the top. npm and pnpm
 * run this script as `prepare`: before they pack the package, and when a user installs it from git.
 * In the second case there is only a clone and the dependencies of the package.json at the top.
 */
import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { buildCommonJs } from './build-commonjs.ts';
import { STALE_CHECK } from './bundle-stamp.mjs';
import { install } from './checkout.ts';
import { type Manifest, REPOSITORY, readJson, workspacePackages } from './workspace.ts';

const DESTINATION = join(REPOSITORY, 'dist');
/**
 * The folders of the native addon. Its sources are included for systems without a prebuilt binary.
 */
const ADDON = ['native', 'prebuilds'];
/** The files to copy from `apps/dle/dist`: the bundle, and the licences of the libraries in it. */
const BUNDLE = /^[^.].*\.(?:c?js|txt)$/;
/** Of the `dist` of all packages, only the types are included, without those of test helpers. */
const DECLARATIONS = /^(?!(?:testing|test-support)[\\/]).*\.d\.ts$/;
const SISTER_IMPORT = /(\bfrom |\bimport |\bimport\()'(@dle\/[^']+)'/g;
const SOURCE_MAP_COMMENT = /^\/\/# sourceMappingURL=.*\n?/gm;

interface Part {
  /** such as `@dle/storage` */
  name: string;
  /** in the repository */
  folder: string;
  /** in `dist` */
  place: string;
  exports: Manifest['exports'];
}

/** Returns `@dle/dle` and all packages that it depends on. */
function parts() {
  const packages = new Map(workspacePackages().map((found) => [found.manifest.name, found]));
  const found: Map<string, Part> = new Map();
  const add = (name: string) => {
    if (found.has(name)) return;
    const { folder, manifest } = packages.get(name)!;
    const place = join(DESTINATION, name.slice('@dle/'.length));
    found.set(name, { name, folder, place, exports: manifest.exports });
    Object.keys(manifest.dependencies ?? {})
      .filter((dependency) => packages.has(dependency))
      .forEach(add);
  };
  add('@dle/dle');
  return found;
}

/**
 * Links the packages to each other if npm has installed only the dependencies at the top. pnpm
 * creates these links itself.
 */
function linkPackages(linked: Iterable<Part>) {
  if (existsSync(join(REPOSITORY, 'packages/storage/node_modules'))) return;
  const scope = join(REPOSITORY, 'node_modules/@dle');
  mkdirSync(scope, { recursive: true });
  for (const { name, folder } of linked) {
    const link = join(REPOSITORY, 'node_modules', name);
    rmSync(link, { force: true, recursive: true });
    symlinkSync(join(REPOSITORY, folder), link, 'junction');
  }
}

function runNode(...words: readonly string[]) {
  const { status } = spawnSync(process.execPath, [...process.execArgv, ...words], {
    cwd: REPOSITORY,
    stdio: 'inherit',
  });
  if (status !== 0) process.exit(status ?? 1);
}

function copy(all: ReadonlyMap<string, Part>) {
  rmSync(DESTINATION, { force: true, recursive: true });
  for (const { folder, place } of all.values()) {
    const built = join(REPOSITORY, folder, 'dist');
    const names = readdirSync(built, { recursive: true, encoding: 'utf8' });
    for (const name of names.filter((found) => DECLARATIONS.test(found))) {
      cpSync(join(built, name), join(place, 'dist', name));
      rewrite(join(place, 'dist', name), all);
    }
    for (const part of ADDON.filter((name) => existsSync(join(REPOSITORY, folder, name)))) {
      cpSync(join(REPOSITORY, folder, part), join(place, part), { recursive: true });
    }
  }
  const bundle = join(REPOSITORY, 'apps/dle/dist');
  for (const name of readdirSync(bundle).filter((found) => BUNDLE.test(found))) {
    const text = readFileSync(join(bundle, name), 'latin1');
    writeFileSync(join(DESTINATION, 'dle/dist', name), text.replace(STALE_CHECK, ''), 'latin1');
  }
}

/**
 * Replaces imports of the other packages by relative paths, because all are parts of one package.
 *
 * @param file with declarations
 */
function rewrite(file: string, all: ReadonlyMap<string, Part>) {
  const text = readFileSync(file, 'utf8');
  const rewritten = text
    .replace(SOURCE_MAP_COMMENT, '')
    .replace(SISTER_IMPORT, (_, before, specifier) => {
      const [scope, name, ...entry] = specifier.split('/');
      const imported = all.get(`${scope}/${name}`) as Part;
      const target = imported.exports[['.', ...entry].join('/')].default;
      const path = relative(dirname(file), join(imported.place, target)).replaceAll('\\', '/');
      return `${before}'${path.startsWith('.') ? path : `./${path}`}'`;
    });
  if (rewritten !== text) writeFileSync(file, rewritten);
}

/** Adds the examples of `@dle/raft`, with the import that works in the package `dle`. */
function copyRaftExamples() {
  const [from, to] = [join(REPOSITORY, 'packages/raft/examples'), join(DESTINATION, 'examples')];
  mkdirSync(to);
  for (const name of readdirSync(from).filter((found) => found.endsWith('.mjs'))) {
    const text = readFileSync(join(from, name), 'utf8');
    writeFileSync(join(to, name), text.replaceAll("'@dle/raft'", "'dle/raft'"));
  }
}

// At the top of a checkout, `npx dle` links the checkout into the cache of npm and prepares it.
// Then it runs the program that setup.mjs linked, so there is nothing to build.
if (process.env.npm_command === 'exec') process.exit();

// The dependencies are missing if `npm pack` runs in a fresh clone.
if (!existsSync(join(REPOSITORY, 'node_modules/typescript'))) install();
const all = parts();
linkPackages(all.values());
const typescript = fileURLToPath(import.meta.resolve('typescript/package.json'));
runNode(join(dirname(typescript), readJson(typescript).bin.tsc), '-b', 'apps/dle');
runNode('packages/storage/native/build.mjs', '--if-possible');
const vite = fileURLToPath(import.meta.resolve('vite/package.json'));
// The console includes the playground.
for (const name of ['playground', 'console']) {
  const config = `packages/${name}/vite.config.ts`;
  runNode(join(dirname(vite), readJson(vite).bin.vite), 'build', '--config', config);
}
runNode('apps/dle/bundle/build.ts');
copy(all);
copyRaftExamples();
// When npm installs dle from git, it installs only the tools at the top.
if (existsSync(join(REPOSITORY, 'scripts/api/node_modules'))) {
  runNode('scripts/api/reference.ts', 'apps/dle', 'dist/api');
}
await buildCommonJs(REPOSITORY);
for (const program of Object.values<string>(readJson(join(REPOSITORY, 'package.json')).bin)) {
  chmodSync(join(REPOSITORY, program), 0o755);
}
