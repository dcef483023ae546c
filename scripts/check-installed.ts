/**
 * Installs the packed package `dle`, and wears in a store and a cluster with default settings.
 * Usage: `node scripts/check-installed.ts [store] [cluster]`.
 * `DLE_TEST_TARBALL` names the tarball. Without it, this script packs one.
 */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { packDle } from './release/packing.ts';
import { REPOSITORY, readJson } from './workspace.ts';

/** A program that takes this long hangs, even on a slow machine. */
const TIMEOUT_MS = 600_000;

using project = mkdtempDisposableSync(join(tmpdir(), 'dle-wear-in-'));

/** Runs a command, prints a line, and returns whether it passed. */
function passes(title: string, command: string, ...words: string[]): boolean {
  const began = Date.now();
  const options = { cwd: project.path, timeout: TIMEOUT_MS };
  const { status, signal, stdout, stderr } = spawnSync(command, words, options);
  if (status === 0) console.log(`ok    ${title}, ${Math.round((Date.now() - began) / 1_000)} s`);
  else {
    console.log(`FAIL  ${title} has ended with ${signal ?? status}\n${stdout}${stderr}`);
    process.exitCode = 1;
  }
  return status === 0;
}

const { ioredis } = readJson(join(REPOSITORY, 'apps/server/package.json')).devDependencies;
const tarball = resolve(process.env.DLE_TEST_TARBALL ?? (await packDle(project.path)));
writeFileSync(join(project.path, 'package.json'), '{ "private": true, "type": "module" }');
cpSync(join(REPOSITORY, 'scripts/wear-in'), project.path, { recursive: true });
const options = ['--no-audit', '--no-fund', '--prefer-offline'];
if (passes('installing', 'npm', 'install', ...options, tarball, `ioredis@${ioredis}`)) {
  for (const name of process.argv.length > 2 ? process.argv.slice(2) : ['store', 'cluster']) {
    using data = mkdtempDisposableSync(join(project.path, 'data-'));
    passes(`the ${name}`, process.execPath, `${name}.ts`, data.path);
  }
}
