/**
 * Adds a CommonJS copy of a built package, for loaders that cannot `require` an ES module, such as
 * Jest. Node and bundlers keep using the ES modules, so a program gets each class once.
 */
import { rmSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import type { Plugin } from 'rolldown';
import { GUARDS } from './node-guard.ts';
import { readJson } from './workspace.ts';

/**
 * Writes the file that the condition `require` names, for each entry of a manifest.
 *
 * @param root the folder of the package
 */
export async function buildCommonJs(root: string) {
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
      // The imported guard may be dropped, or come after other chunks.
      postBanner: ({ isEntry }) => (isEntry ? `'use strict';${GUARDS['guard-import.js']}` : ''),
      entryFileNames: '[name].cjs',
      chunkFileNames: '[name]-[hash].cjs',
      dynamicImportInCjs: false,
      comments: { legal: true, annotation: false, jsdoc: false },
      keepNames: true,
      minifyInternalExports: false,
    },
  });
}

function entriesOf(root: string) {
  const { exports, publishConfig } = readJson(join(root, 'package.json'));
  // If the package has a bundle, the copy is made from that, so that both behave alike.
  return Object.values<{ require: string; default: string }>(
    publishConfig?.exports ?? exports,
  ).filter((entry) => entry.require !== undefined);
}

/**
 * Gives each bundled module the `import.meta.url` of its original file, because modules look for
 * their worker scripts beside that file.
 *
 * @param folder of the copy
 */
function keepModuleUrls(folder: string): Plugin {
  return {
    name: 'keep-module-urls',
    transform(code, id) {
      if (!code.includes('import.meta.url')) return undefined;
      const path = JSON.stringify(`./${relative(folder, id).replaceAll('\\', '/')}`);
      return code.replaceAll('import.meta.url', `new URL(${path}, import.meta.url).href`);
    },
  };
}
