import { describe, expect, it } from 'vitest';
import {
  foldersOf,
  indentJson,
  jsonProblem,
  keyOfText,
  keyText,
  lineEndIn,
  prefixText,
} from '../page/bytes.js';

const hex = (key: string | Uint8Array): string => Buffer.from(key).toString('hex');

describe('a key', () => {
  it.each([
    ['a b', 'a b'],
    [' a ', '\\x20a\\x20'],
    ['a  b', 'a\\x20\\x20b'],
    ['a\u00a0b', 'a\\u{a0}b'],
    ['a\u3164', 'a\\u{3164}'],
    ['#a@b%2C\\', '#a@b%2C\\\\'],
    [Uint8Array.of(0xff, 0x20), '\\xff\\x20'],
  ])('%j looks like no other one, and can be typed as it is shown', (key, text) => {
    expect(keyText(hex(key))).toBe(text);
    expect(keyOfText(text)).toBe(hex(key));
  });

  it('with an escape that names no character is taken as it is typed', () => {
    expect(keyOfText('\\u{110000}')).toBe(hex('\\u{110000}'));
  });
});

it('JSON keeps long numbers, repeated names and their order', () => {
  expect(indentJson('{"2":248480010225057793,"1":1.0,"1":"007"}')).toBe(
    '{\n  "2": 248480010225057793,\n  "1": 1.0,\n  "1": "007"\n}',
  );
});

it('the link to a folder with a star in its name is no pattern', () => {
  expect(foldersOf(hex('a*/b:c')).map(prefixText)).toEqual(['a\\x2a/', 'a\\x2a/b:']);
});

it('only a value that is meant as JSON gets a warning', () => {
  expect(jsonProblem('{"a":', '')).toBeDefined();
  expect(jsonProblem('a', '{}')).toBeDefined();
  expect(jsonProblem('[section]', '[old section]')).toBeUndefined();
  expect(jsonProblem('none', '12')).toBeUndefined();
});

it('deep JSON does not fill the memory with indents', () => {
  expect(indentJson('['.repeat(3_000) + ']'.repeat(3_000))!.length).toBeLessThan(500_000);
});

it('a text has one kind of line ends, or cannot be edited', () => {
  const texts = ['a', 'a\nb', 'a\r\nb\r\n', 'a\r\nb\n', 'a\rb'];
  expect(texts.map(lineEndIn)).toEqual(['\n', '\n', '\r\n', undefined, undefined]);
});
