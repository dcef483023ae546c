// @module-tag long

import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { SITE } from './browser.js';

it('is built by the command in the README', () => {
  const readme = readFileSync(new URL('../README.md', import.meta.url), 'utf8');
  const command = /```sh\n(.*?)\n```/s.exec(readme)![1]!;
  const repository = join(import.meta.dirname, '../../..');
  execFileSync('bash', ['-c', command], { cwd: repository, stdio: 'pipe' });
  expect(existsSync(join(SITE, 'index.html'))).toBe(true);
});
