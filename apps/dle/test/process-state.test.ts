import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { freePorts } from '@dle/server/test-support';
import { expect, it, onTestFinished } from 'vitest';

const APPLICATION = fileURLToPath(new URL('./support/use-everything.mjs', import.meta.url));

it('the library changes nothing in the process of its application', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'dle-process-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const [port] = await freePorts(1);
  // The process must also end by itself.
  const run = promisify(execFile)(process.execPath, [APPLICATION, directory, `${port}`]);
  onTestFinished(() => void run.child.kill());
  const { stdout, stderr } = await run;
  expect(stderr).toBe('');
  const { before, after } = JSON.parse(stdout);
  expect(after).toEqual(before);
}, 120_000);
