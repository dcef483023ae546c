import {
  chmodSync,
  linkSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { temporaryFolder } from '@dle/common/test-support';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { openOutput } from '../src/index.js';

let directory: string;
let file: string;

beforeEach(() => {
  directory = temporaryFolder(onTestFinished);
  file = join(directory, 'file');
});

async function write(path: string, ...parts: readonly Uint8Array[]): Promise<void> {
  const output = await openOutput(path);
  for (const part of parts) await output.write(part);
  await output.finish();
}

const modeOf = (path: string) => (statSync(path).mode & 0o777).toString(8);

describe('an existing file', () => {
  it('keeps its links, and is no longer readable by others', async () => {
    writeFileSync(file, 'a longer text than the new one');
    chmodSync(file, 0o644);
    linkSync(file, join(directory, 'hard'));
    symlinkSync('file', join(directory, 'soft'));
    const { ino } = statSync(file);
    await write(join(directory, 'soft'), Buffer.from('new'));
    expect(readFileSync(join(directory, 'hard'), 'utf8')).toBe('new');
    expect(statSync(file)).toMatchObject({ ino, nlink: 2 });
    expect(modeOf(file)).toBe('600');
    expect(readdirSync(directory).sort()).toEqual(['file', 'hard', 'soft']);
  });

  it('keeps its content and its mode until the new content is complete', async () => {
    writeFileSync(file, 'old');
    chmodSync(file, 0o644);
    const output = await openOutput(file);
    await output.write(Buffer.alloc(3_000_000, 'x'));
    expect(readFileSync(file, 'utf8')).toBe('old');
    await output.abandon();
    expect(readFileSync(file, 'utf8')).toBe('old');
    expect(modeOf(file)).toBe('644');
    expect(readdirSync(directory)).toEqual(['file']);
  });

  it('receives all bytes of large content', async () => {
    writeFileSync(file, 'old');
    const parts = Array.from({ length: 35 }, (_, n) => Buffer.alloc(100_003, n + 1));
    await write(file, ...parts);
    expect(readFileSync(file).equals(Buffer.concat(parts))).toBe(true);
  });
});

describe('a new file', () => {
  it('is not readable by others, and appears when it is complete', async () => {
    const output = await openOutput(file);
    await output.write(Buffer.from('new'));
    expect(readdirSync(directory)).not.toContain('file');
    await output.finish();
    expect(readFileSync(file, 'utf8')).toBe('new');
    expect(modeOf(file)).toBe('600');
  });

  it('is created at the target of a dangling link', async () => {
    mkdirSync(join(directory, 'below'));
    symlinkSync('below/target', file);
    await write(file, Buffer.from('new'));
    expect(readFileSync(join(directory, 'below', 'target'), 'utf8')).toBe('new');
  });
});

it('an output can be a device', async () => {
  await write('/dev/null', Buffer.from('new'));
  expect(statSync('/dev/null').isCharacterDevice()).toBe(true);
});
