import { expect, test } from 'vitest';
import { wordProblems } from '../tidy/word-rules.ts';
import { findings } from './trees.ts';

test.each([
  ['Time-outs and errors', '"Time-outs": write "timeout"'],
  ['a worker carries out the job', '"carries out": write "run"'],
  ['workers carry them out', '"carry them out": write "run"'],
  ['the client sends signs of life', '"signs of life": write "keep-alive"'],
  ['it has a limit of speed', '"limit of speed": write "rate limit"'],
  ['the speed limit applies', '"speed limit": write "rate limit"'],
  ['sets the read level', '"read level": write "consistency level"'],
  ['a lock is not re-entrant', '"re-entrant": write "reentrant"'],
])('"%s" is refused in docs and in code', (text, message) => {
  const files = { 'docs/a.md': `# A\n${text}\n`, 'packages/net/src/a.ts': `// ${text}\n` };
  expect(findings(wordProblems, files).sort()).toEqual([
    `docs/a.md:2: ${message}`,
    `packages/net/src/a.ts:1: ${message}`,
  ]);
});

test.each([
  'the call may time out after its timeout',
  'the frame carries output',
  'the carry out of the lowest byte',
  'each thread levels off',
])('"%s" is accepted', (text) => {
  expect(findings(wordProblems, { 'docs/a.md': text })).toEqual([]);
});
