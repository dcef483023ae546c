import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { MESSAGE_KINDS } from '../src/reach/message-kinds.js';
import { REASONS } from '../src/reach/reasons.js';
import { sourcePaths } from '../src/reach/source-files.js';

const SERVER = new URL('../../../apps/server/src/', import.meta.url);
const PROTOCOL = new URL('../../protocol/src/message.ts', import.meta.url);

it('each reason names a kind of message, a file or a folder that exists', () => {
  const paths = sourcePaths();
  const names = [...MESSAGE_KINDS, ...paths, ...paths.map((path) => path.replace(/[^/]*$/, ''))];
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
