import { expect, test } from 'vitest';
import { bytesOf } from '../src/bytes.js';
import { guardedCheck } from '../src/check-options.js';
import { checkOptions, type OptionNames } from '../src/index.js';

interface Options {
  readonly limit?: number;
  readonly reverse?: boolean;
}
const NAMES: OptionNames<Options> = { limit: true, reverse: true };
const check = (options: unknown) => checkOptions(options as Options, NAMES, 'keys');

test('accepts known options, and no options', () => {
  check(undefined);
  check(null);
  check({});
  check({ limit: 1, reverse: undefined });
});

test('names an unknown option, even if its value is undefined', () => {
  const refused = { code: 'DLE_INVALID_ARGUMENT', message: expect.stringContaining('"limt"') };
  expect(() => check({ limt: 1 })).toThrow(expect.objectContaining(refused));
  expect(() => check({ limt: undefined })).toThrow(expect.objectContaining(refused));
  // Inherited property names are not options.
  expect(() => check({ toString: 1 })).toThrow('"toString"');
});

test('refuses a guard that is undefined, and no other option', () => {
  const names = { limit: true, signal: true, timeoutMs: true };
  const write = (options: object) =>
    guardedCheck(['limit'])(options as { limit: 1 }, names, 'clear');
  write({});
  write({ limit: 0, signal: undefined, timeoutMs: undefined });
  expect(() => write({ limit: undefined })).toThrow('clear: limit is undefined');
});

const OTHERS = ['limit', 5, [], new Uint8Array(0), new Map(), Promise.resolve({ limit: 1 })];
test.each(OTHERS)('refuses %o as options', (options) => {
  expect(() => check(options)).toThrow(expect.objectContaining({ code: 'DLE_INVALID_ARGUMENT' }));
});

test('names the type of a value that is not an options object', () => {
  expect(() => check('limit')).toThrow(
    'keys: options must be an object such as { limit: … }, not of type String',
  );
});

test.each([
  [5, 'it is of type number; convert it with String()'],
  [{ state: 'done' }, 'it is of type object; convert it with JSON.stringify()'],
  [undefined, 'it is undefined'],
  [null, 'it is null'],
  ['\ud800', 'it holds half a surrogate pair'],
])('says why %o cannot be stored', (value, why) => {
  expect(() => bytesOf(value as string, 'value')).toThrow(
    `value must be a string or a Uint8Array: ${why}`,
  );
});
