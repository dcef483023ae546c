import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';

it('a program runs until every call that it awaits has settled, also if the call pauses', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'dle-awaiting-'));
  try {
    const program = join(import.meta.dirname, '../support/awaiting.mjs');
    // Rejects if the program ends with exit code 13, in the middle of a call.
    const { stdout } = await promisify(execFile)(process.execPath, [program, directory]);
    expect(stdout.trim().split('\n')).toHaveLength(11);
  } finally {
    await rm(directory, { recursive: true });
  }
});
