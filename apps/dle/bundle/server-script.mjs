/**
 * Joins the files of the bundle that `dle-server` needs into one script with a code cache. Node 20
 * has no such cache for ES modules.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { asAscii, READABLE_OUTPUT } from '../../../scripts/bundling.mjs';

const PROGRAM = 'program.part.js';
const SCRIPT = 'server-script.cjs';
const TRAINING_MS = 30_000;

/** @type {import('rolldown').Plugin} */
const asScript = {
  name: 'as-script',
  transform: (code) =>
    code
      // A later `require` would load a second copy of the errors.
      .replace(
        'import loadLua from "./load-lua.cjs";',
        'import * as luaExports from "./lua.js"; const loadLua = () => luaExports;',
      )
      .replaceAll('import.meta.resolve', 'require.resolve')
      // Threads start only beside a module.
      .replaceAll('import.meta.url', 'new URL("./dle-server.js", import.meta.url).href'),
};

/**
 * @param {string} dist with the bundle
 * @param {string[]} installed the libraries that stay outside
 */
export async function buildServerScript(dist, installed) {
  const { build } = await import('rolldown');
  const { output } = await build({
    cwd: dist,
    input: PROGRAM,
    platform: 'node',
    external: installed,
    plugins: [asScript],
    write: false,
    output: { ...READABLE_OUTPUT, format: 'cjs', strict: true, dynamicImportInCjs: false },
  });
  writeFileSync(join(dist, SCRIPT), asAscii(output[0].code));
  rmSync(join(dist, PROGRAM));
  const main = join(dist, 'dle-server.js');
  const path = `process.getBuiltinModule("node:url").fileURLToPath(new URL("./${SCRIPT}", import.meta.url))`;
  const load = `(await import("./code-cache.js")).runWithCache(${path})`;
  writeFileSync(main, readFileSync(main, 'utf8').replace(`await import("./${PROGRAM}")`, load));
  // This process may have other flags of V8 than a node.
  const writer = [
    fileURLToPath(new URL('write-code-cache.mjs', import.meta.url)),
    join(dist, SCRIPT),
  ];
  const dataDir = mkdtempSync(join(tmpdir(), 'dle-code-cache-'));
  try {
    execFileSync(process.execPath, [...writer, dataDir], {
      timeout: TRAINING_MS,
      killSignal: 'SIGKILL',
    });
  } catch {
    console.warn(
      'No cluster could run on 127.0.0.1, so the code cache of dle-server is incomplete.',
    );
    execFileSync(process.execPath, writer);
  } finally {
    rmSync(dataDir, { recursive: true, force: true });
  }
}
