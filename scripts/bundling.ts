/**
 * Shared by the bundle of `dle` and the bundles of single packages. Bundles start faster, because
 * Node needs about a millisecond to find, read and link each module. The code is not minified, so
 * stack traces keep their names.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import type { OutputOptions, Plugin } from 'rolldown';

export const READABLE_OUTPUT: OutputOptions = {
  chunkFileNames: '[name].part.js',
  comments: { legal: true, annotation: true, jsdoc: false },
  keepNames: true,
  minifyInternalExports: false,
};

export const LICENCES = 'third-party-licenses.txt';

/** Returns the licences of the bundled libraries. */
export function licencesOf(modules: readonly string[]) {
  const library = /^(?:.*[\\/])?node_modules[\\/](?:@[^\\/]+[\\/])?[^\\/]+/;
  // The checkout itself may lie in a folder node_modules.
  const paths = modules.map((path) => relative(process.cwd(), path));
  const folders = new Set(paths.flatMap((path) => library.exec(path) ?? []));
  const texts = Array.from(folders, (folder) => {
    const { name, version } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
    const file = readdirSync(folder).find((found) => /^licen[cs]e/i.test(found));
    if (file === undefined) throw new Error(`${name} has no licence file, so it cannot be bundled`);
    return `${name} ${version}\n\n${readFileSync(join(folder, file), 'utf8').trim()}\n`;
  });
  return texts.sort().join(`\n${'-'.repeat(80)}\n\n`);
}

/**
 * Bundles msgpackr without its streams, and loads its native addon for strings only after it has
 * decoded some large values. The addon takes as long to load as the whole client, and helps only
 * with large values.
 */
const leanMsgpackr: Plugin = {
  name: 'lean-msgpackr',
  resolveId: {
    filter: { id: /^msgpackr$/ },
    async handler(name, importer) {
      const resolved = await this.resolve(name, importer);
      return resolved && join(dirname(resolved.id), 'lean.js');
    },
  },
  load: {
    filter: { id: /msgpackr[\\/]lean\.js$/ },
    handler: () => `
      import { setExtractor, Unpackr } from './unpack.js';
      export { Packr } from './pack.js';
      export { Unpackr };
      const { unpack } = Unpackr.prototype;
      let largeBytes = 0;
      Unpackr.prototype.unpack = function (source, options) {
        if (source.length > 256 && (largeBytes += source.length) > 256 * 1024) {
          Unpackr.prototype.unpack = unpack;
          if (process.env.MSGPACKR_NATIVE_ACCELERATION_DISABLED?.toLowerCase() !== 'true') {
            try {
              // The bundlers of applications must not follow this.
              const requireAt = process.getBuiltinModule('node:module').createRequire;
              const installed = requireAt(import.meta.url).resolve('msgpackr');
              setExtractor(requireAt(installed)('msgpackr-extract').extractStrings);
            } catch {
              // The addon is optional.
            }
          }
        }
        return unpack.call(this, source, options);
      };`,
  },
};

/**
 * Without its addon, msgpackr reads long strings with a `TextDecoder` that drops a leading byte
 * order mark. It has no option for that.
 */
const keepByteOrderMarks: Plugin = {
  name: 'keep-byte-order-marks',
  transform: {
    filter: { id: /msgpackr[\\/]unpack\.js$/ },
    handler: (code) => ({
      code: code.replace('new TextDecoder()', "new TextDecoder('utf-8', { ignoreBOM: true })"),
      map: null,
    }),
  },
};

/**
 * Turns crc-32 into an ES module, with the switch that it has for that. As CommonJS, it would need
 * the helpers of rolldown, which are one more file to load.
 */
const crc32AsModule: Plugin = {
  name: 'crc-32-as-module',
  transform: {
    filter: { id: /crc-32[\\/]crc32\.js$/ },
    handler: (code) => ({
      code: `const DO_NOT_EXPORT_CRC = true; ${code}\nexport default CRC32;`,
      map: null,
    }),
  },
};

/**
 * Rewrites the finished files so that they load faster. No line moves, so their source maps stay
 * valid.
 */
const cheaperText: Plugin = {
  name: 'cheaper-text',
  generateBundle(_, files) {
    for (const file of Object.values(files)) {
      if (file.type === 'chunk')
        file.code = asAscii(withoutImportsOfNode(withOwnHelper(file.code)));
    }
  },
};

/**
 * Inlines the helper `__name` of rolldown. Most files need no other helper, and the helpers would
 * be one more file to load.
 */
function withOwnHelper(code: string) {
  const rename = 'Object.defineProperty(target, "name", { value, configurable: true })';
  return code.replace(
    /^import (\{ __name \} from )?"\.\/rolldown-runtime\.part\.js";$/m,
    (_, name) => (name ? `const __name = (target, value) => ${rename};` : ''),
  );
}

/**
 * Replaces imports of built-in modules by `process.getBuiltinModule`. An import reads all exports
 * of the module, and so loads the parts that Node would load lazily. Like an import, the
 * replacement does not follow later changes of the module.
 */
export function withoutImportsOfNode(code: string) {
  const load = 'process.getBuiltinModule';
  return code
    .replace(
      /^import (\{.*\}) from (["']node:.*["']);$/gm,
      (_, names, module) => `const ${names.replaceAll(' as ', ': ')} = ${load}(${module});`,
    )
    .replace(
      /^import \* as (\S+) from ("node:(?:fs|net)");$/gm,
      (_, name, module) =>
        `const ${name} = Object.create(null, Object.getOwnPropertyDescriptors(${load}(${module})));`,
    );
}

/**
 * Escapes all characters beyond ASCII. A single character beyond Latin-1 makes V8 store the whole
 * source with two bytes per character, and parse it more slowly.
 */
function asAscii(code: string) {
  return code.replace(
    /[\u0080-\uffff]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/** Lets the source maps of the bundle lead to the TypeScript sources. */
export const withSourceMaps: Plugin = {
  name: 'with-source-maps',
  load: (id) =>
    existsSync(`${id}.map`)
      ? { code: readFileSync(id, 'utf8'), map: readFileSync(`${id}.map`, 'utf8') }
      : null,
};

export const SHARED_PLUGINS = [leanMsgpackr, keepByteOrderMarks, crc32AsModule, cheaperText];
