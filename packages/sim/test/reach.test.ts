import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { MESSAGE_KINDS } from '../src/reach/message-kinds.js';
import { REASONS } from '../src/reach/reasons.js';
import { sourcePaths } from '../src/reach/source-files.js';

const CLI = fileURLToPath(new URL('../dist/cli.js', import.meta.url));
const SERVER = new URL('../../../apps/server/src/', import.meta.url);
const PROTOCOL = new URL('../../protocol/src/message.ts', import.meta.url);

it('each kind of message and each file of the server is run by a seed, or has a reason', {
  tags: 'long',
  timeout: 1_800_000,
}, async () => {
  // V8 lists only the functions of modules that are loaded after the command has begun.
  const output = await new Promise<string>((resolve) => {
    const flags = ['--unreached', '--seeds', '300'];
    execFile(process.execPath, [CLI, ...flags], (_, stdout, stderr) => resolve(stderr + stdout));
  });
  expect(output).toMatch(/ not run, 0 without a reason\n$/);
});

it('each reason names a kind of message, a file or a folder that exists', () => {
  const paths = sourcePaths();
  const names = [...MESSAGE_KINDS, ...paths, ...paths.map((path) => path.replace(/\/.*/, '/'))];
  expect(Object.keys(REASONS).filter((name) => !names.includes(name))).toEqual([]);
});

it('the list of messages has each request that the server sends', () => {
  const text = [...sourcePaths().map((path) => new URL(path, SERVER)), PROTOCOL]
    .map((file) => readFileSync(file, 'utf8'))
    .join('\n');
  const sent = [...text.matchAll(/\bop: (?:'(\w+)'|([A-Z_]{2,})\b)/g)].map(
    ([, name, constant]) => name ?? new RegExp(`const ${constant} = '(\\w+)'`).exec(text)![1]!,
  );
  expect(sent).toContain('putPart');
  expect(sent.filter((name) => !MESSAGE_KINDS.includes(name))).toEqual([]);
});
