import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { temporaryFolder } from '@dle/common/test-support';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { flushFiles } from '../../src/storage/flush-files.js';

const FILES = 50;
const REPLACED = 20;

describe('flushFiles', () => {
  let directory: string;

  beforeEach(() => {
    directory = temporaryFolder(onTestFinished);
  });

  it('ignores files that were removed after the listing', async () => {
    const write = () => {
      for (let at = 0; at < FILES; at++) writeFileSync(join(directory, `${at}.tmp`), 'new');
    };
    const replace = () => {
      for (let at = 0; at < FILES; at++) {
        renameSync(join(directory, `${at}.tmp`), join(directory, `${at}`));
      }
    };
    let flushed = 0;
    for (let times = 0; times < REPLACED; times++) {
      write();
      const flushing = flushFiles(directory).then(() => flushed++);
      for (let turn = 0; turn < times; turn++) await setImmediate();
      replace();
      await flushing;
    }
    expect(flushed).toBe(REPLACED);
  });

  it('rejects for a missing directory', async () => {
    await expect(flushFiles(join(directory, 'none'))).rejects.toThrow('ENOENT');
  });
});
