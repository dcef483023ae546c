// @module-tag long

import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { temporaryFolder } from '@dle/common/test-support';
import { expect, it, onTestFinished } from 'vitest';

const SCRIPT = join(import.meta.dirname, '../support/collecting-views.mjs');

it.each(['main', 'worker'])(
  'V8 does not abort when it collects views, or when the %s thread ends with some',
  async (thread) => {
    const directory = temporaryFolder(onTestFinished);
    const words = ['--expose-gc', SCRIPT, directory, thread];
    const ended = spawnSync(process.execPath, words, { encoding: 'utf8', timeout: 60_000 });
    expect(ended).toMatchObject({ status: 0, stdout: 'alive\n', stderr: '' });
  },
);
