import { runInNewContext } from 'node:vm';
import { describe, expect, it } from 'vitest';
import { bytes, DleError, isDleError, json } from '../src/index.js';
import { checkStorable } from '../src/storable.js';

class Account {
  readonly #balance = 5;
  get balance(): number {
    return this.#balance;
  }
}

it.each([
  ['Map', new Map([[1, 2]])],
  ['Set', new Set()],
  ['Promise', Promise.resolve(1)],
  ['Error', new Error('lost')],
  ['RegExp', /lost/],
  ['ArrayBuffer', new ArrayBuffer(1)],
  ['URLSearchParams', new URLSearchParams('a=1')],
  ['Account', new Account()],
])('json() refuses a %s, which it would store as {}', (type, value) => {
  expect(() => json().encode(value)).toThrow(`cannot hold the ${type}:`);
  expect(() => json().encode([{ inner: value }])).toThrow(`the ${type} in the field "0.inner"`);
});

it('json() stores plain data without a prototype, of another realm, or with hidden notes', () => {
  const noted = Object.defineProperty({}, Symbol('note'), { value: 1 });
  const empty = [{ gone: undefined }, Object.create(null), runInNewContext('[{}]'), noted];
  expect(json().encode([...empty, { constructor: 1 }])).toBe('[{},{},[{}],{},{"constructor":1}]');
});

it('an error of another copy of the module is a DleError, but not one of a subclass', async () => {
  const url = new URL('../src/errors.ts?copy', import.meta.url);
  const copy: typeof import('../src/errors.js') = await import(url.href);
  expect(copy.DleError).not.toBe(DleError);
  const error = new copy.DleError('DLE_LOCKED', 'in use');
  class Special extends DleError {}
  expect([error instanceof DleError, isDleError(error, 'DLE_LOCKED')]).toEqual([true, true]);
  expect([error instanceof Special, new Error() instanceof DleError]).toEqual([false, false]);
  expect(new Special('DLE_IO', 'failed')).toBeInstanceOf(Special);
});

class User {
  readonly name = 'Ada';
  readonly #password = 'secret';
  knows(password: string): boolean {
    return password === this.#password;
  }
}

describe.each(['JSON', 'MessagePack'] as const)('%s does not change the type', (format) => {
  it.each<[string, unknown]>([
    ['the Set', new Set([1])],
    ['the Map', new Map([['a', 1]])],
    ['the User', new User()],
    ['the URL', new URL('file:///a')],
    ['the Rows', new (class Rows extends Array {})()],
    ['the Day', new (class Day extends Date {})()],
    ['the invalid Date', new Date(Number.NaN)],
    ['the Number', Object(1)],
    ['the ArrayBuffer', new ArrayBuffer(1)],
    ['the Uint8ClampedArray', new Uint8ClampedArray(1)],
    ['the key Symbol(id)', { [Symbol('id')]: 1 }],
    ['the inherited field "a"', Object.create({ a: 1 })],
    ['undefined', undefined],
  ])('of %s', (what, value) => {
    expect(() => checkStorable(value, format)).toThrow(`cannot hold ${what}:`);
    expect(() => checkStorable({ a: [value] }, format)).toThrow(`${what} in the field "a.0"`);
  });

  it('of an object with a toJSON', () => {
    expect(() => checkStorable({ toJSON: () => 1 }, format)).toThrow('in the field "toJSON"');
  });
});

it.each([new Date(0), Buffer.of(1), Number.NaN])('only MessagePack holds %o', (value) => {
  expect(() => json().encode({ value })).toThrow('JSON cannot hold');
  expect(() => checkStorable({ value }, 'MessagePack')).not.toThrow();
});

it('the codec bytes does not turn a string into bytes', () => {
  expect(() => bytes.encode('text' as never)).toThrow('use the codec utf8');
});

it.each(['JSON', 'MessagePack'] as const)('the check for %s does not limit the depth', (format) => {
  let value: unknown = Symbol('deep');
  for (let depth = 0; depth < 50_000; depth++) value = [value];
  expect(() => checkStorable(value, format)).toThrow('cannot hold the symbol');
});

it('json() refuses a schema, which it would ignore', () => {
  expect(() => Reflect.apply(json, undefined, [{ parse: String }])).toThrow('takes no argument');
});
