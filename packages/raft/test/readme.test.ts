import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { installation, PACKAGE } from './installation.js';
import { freeAddresses } from './member/addresses.js';

/** Runs the example below a heading, and returns its output. */
async function run(heading: string): Promise<string> {
  const readme = readFileSync(new URL('DRIVER.md', PACKAGE), 'utf8');
  const section = readme.slice(readme.indexOf(`\n## ${heading}\n`));
  const program = /```js\n([\s\S]*?)```/.exec(section)![1]!;
  const addresses = await freeAddresses(3);
  const options = { cwd: installation(), stdio: 'pipe' } as const;
  const child = spawn(process.execPath, ['--input-type=module', '-'], options);
  let printed = '';
  for (const output of [child.stdout, child.stderr]) {
    output.on('data', (chunk) => {
      printed += chunk;
    });
  }
  child.stdin.end(program.replace(/127\.0\.0\.1:700(\d)/g, (_, id) => addresses[id - 1]!));
  const [code] = await once(child, 'close');
  expect(code, printed).toBe(0);
  return printed;
}

describe('the examples of DRIVER.md', () => {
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
