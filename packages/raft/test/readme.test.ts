import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it, onTestFinished } from 'vitest';

const PACKAGE = new URL('..', import.meta.url);

/** Returns a folder with the packages that the README installs. */
function installation(): string {
  const folder = mkdtempSync(join(tmpdir(), 'dle-raft-readme-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  mkdirSync(join(folder, 'node_modules/@dle'), { recursive: true });
  for (const name of ['raft', 'common', 'net', 'storage']) {
    const source = fileURLToPath(new URL(`../${name}`, PACKAGE));
    symlinkSync(source, join(folder, 'node_modules/@dle', name), 'junction');
  }
  return folder;
}

/** Runs the example below a heading, and returns its output. */
async function run(heading: string): Promise<string> {
  const readme = readFileSync(new URL('README.md', PACKAGE), 'utf8');
  const section = readme.slice(readme.indexOf(`\n## ${heading}\n`));
  const program = /```js\n([\s\S]*?)```/.exec(section)![1]!;
  const options = { cwd: installation(), stdio: 'pipe' } as const;
  const child = spawn(process.execPath, ['--input-type=module', '-'], options);
  let printed = '';
  for (const output of [child.stdout, child.stderr]) {
    output.on('data', (chunk) => {
      printed += chunk;
    });
  }
  child.stdin.end(program);
  const [code] = await once(child, 'close');
  expect(code, printed).toBe(0);
  return printed;
}

describe('the examples of the README', () => {
  it('run three cores', async () => {
    const printed = await run('Use of the core');
    expect(printed).toContain('node 1 is leader in term 2\n');
    for (const id of [1, 2, 3]) expect(printed).toContain(`node ${id} applies up to 4\n`);
    expect(printed).toContain('match: 4');
  });

  it('run three nodes that replicate a counter over TCP', async () => {
    const printed = await run('Use of the driver');
    expect(printed).toBe([1, 2, 3].map((id) => `node ${id} has counted to 10\n`).join(''));
  });
});
