import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { temporaryFolder } from '@dle/common/test-support';
import { freePorts } from '@dle/server/test-support';
import { expect, it, onTestFinished } from 'vitest';

const APPLICATION = join(import.meta.dirname, 'support/use-everything.mjs');

it('the library changes nothing in the process of its application', async () => {
  const directory = temporaryFolder(onTestFinished);
  const [port] = await freePorts(1);
  // The process must also end by itself.
  const run = promisify(execFile)(process.execPath, [APPLICATION, directory, `${port}`]);
  onTestFinished(() => void run.child.kill());
  const { stdout, stderr } = await run;
  expect(stderr).toBe('');
  const { before, after } = JSON.parse(stdout);
  expect(after).toEqual(before);
}, 120_000);
