// @module-tag long

import { spawnSync } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it, onTestFinished } from 'vitest';

const SCRIPT = fileURLToPath(new URL('../support/collecting-views.mjs', import.meta.url));

it.each(['main', 'worker'])(
  'V8 does not abort when it collects views, or when the %s thread ends with some',
  async (thread) => {
    const directory = await mkdtemp(join(tmpdir(), 'dle-views-'));
    onTestFinished(() => rm(directory, { recursive: true }));
    const words = ['--expose-gc', SCRIPT, directory, thread];
    const ended = spawnSync(process.execPath, words, { encoding: 'utf8', timeout: 60_000 });
    expect(ended).toMatchObject({ status: 0, stdout: 'alive\n', stderr: '' });
  },
);
