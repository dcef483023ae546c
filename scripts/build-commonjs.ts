/**
 * Adds a CommonJS copy of a built package, for loaders that cannot `require` an ES module, such as
 * Jest. Node and bundlers keep using the ES modules, so a program gets each class once. As a
 * command, it builds the package in the working directory: pnpm runs it before it packs.
 */
import { mkdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { readJson } from './workspace.ts';

const RELATIVE_IMPORT = /((?:\bfrom |\bimport |\bimport\()['"])(\.[^'"]*)\.c?js(['"])/g;
const SOURCE_MAP_COMMENT = /^\/\/# sourceMappingURL=.*\n?/gm;

/**
 * Writes the file that the condition `require` names, for each entry of a manifest.
 *
 * @param {string} root the folder of the package
 */
export async function buildCommonJs(root) {
  const entries = entriesOf(root);
  const folder = dirname(join(root, entries[0].require));
  rmSync(folder, { force: true, recursive: true });
  const { build } = await import('rolldown');
  await build({
    cwd: root,
    input: Object.fromEntries(entries.map((one) => [basename(one.require, '.cjs'), one.default])),
    platform: 'node',
    external: /^(?![A-Z]:\\)[\w@]/,
    // Lua is loaded both by `require` and by `import()`, on purpose.
    checks: { ineffectiveDynamicImport: false },
    plugins: [keepModuleUrls(folder)],
    output: {
      dir: folder,
      format: 'cjs',
      strict: true,
      entryFileNames: '[name].cjs',
      chunkFileNames: '[name]-[hash].cjs',
      dynamicImportInCjs: false,
      comments: { legal: true, annotation: false, jsdoc: false },
      keepNames: true,
      minifyInternalExports: false,
    },
  });
}

/** @param {string} root */
function entriesOf(root) {
  const { exports, publishConfig } = readJson(join(root, 'package.json'));
  // If the package has a bundle, the copy is made from that, so that both behave alike.
  return Object.values(publishConfig?.exports ?? exports).filter(
    (entry) => entry.require !== undefined,
  );
}

/**
 * Gives each bundled module the `import.meta.url` of its original file, because modules look for
 * their worker scripts beside that file.
 *
 * @param {string} folder of the copy
 * @returns {import('rolldown').Plugin}
 */
function keepModuleUrls(folder) {
  return {
    name: 'keep-module-urls',
    transform(code, id) {
      if (!code.includes('import.meta.url')) return undefined;
      const path = JSON.stringify(`./${relative(folder, id).replaceAll('\\', '/')}`);
      return code.replaceAll('import.meta.url', `new URL(${path}, import.meta.url).href`);
    },
  };
}

/**
 * Copies the declarations that the entries need. TypeScript decides by the file name whether they
 * belong to CommonJS.
 *
 * @param {string} root
 */
function copyDeclarations(root) {
  const dist = join(root, 'dist');
  const files = new Set(entriesOf(root).map(({ types }) => join(root, types.default)));
  for (const file of files) {
    const text = readFileSync(file, 'utf8')
      .replace(SOURCE_MAP_COMMENT, '')
      .replace(RELATIVE_IMPORT, (_, before, path, after) => {
        files.add(resolve(dirname(file), `${path}.d.ts`));
        return `${before}${path}.cjs${after}`;
      });
    const copy = join(dist, 'cjs/types', relative(dist, file)).replace(/\.ts$/, '.cts');
    mkdirSync(dirname(copy), { recursive: true });
    writeFileSync(copy, text);
  }
}

if (realpathSync(process.argv[1]) === fileURLToPath(import.meta.url)) {
  await buildCommonJs(process.cwd());
  copyDeclarations(process.cwd());
}
