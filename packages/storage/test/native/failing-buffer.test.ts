import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { nativeStatus } from '../../src/index.js';
import { DISK } from '../support/disk.js';

it.runIf(nativeStatus().loaded && process.platform === 'linux')(
  'memory is freed once if Node cannot create its buffer',
  () => {
    const headers = createRequire(import.meta.url)('node-api-headers').include_dir;
    // A file system in memory may not run programs.
    const directory = mkdtempSync(join(DISK, 'dle-buffer-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const program = join(directory, 'program');
    const sources = ['test/support/failing-buffer.c', 'native/slab.c', 'native/dle.c'];
    // The linker drops the functions that call other parts of Node.
    const flags = ['-Inative', `-I${headers}`, '-ffunction-sections', '-Wl,--gc-sections'];
    const replaced = '-Wl,--wrap=munmap,--wrap=napi_create_external_arraybuffer';
    const options = { cwd: join(import.meta.dirname, '../..'), env: { PATH: process.env.PATH } };
    execFileSync(process.env.CC || 'cc', [...flags, replaced, ...sources, '-o', program], options);
    expect(String(execFileSync(program, options))).toBe('1 1');
  },
);
