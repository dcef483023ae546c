import { runInNewContext } from 'node:vm';
import { expect, it, vi } from 'vitest';
import { DleError, isDleError, json } from '../src/index.js';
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

it('json() stores objects that are really empty, and those with toJSON', () => {
  const converted = Object.assign(new Map(), { toJSON: () => ({}) });
  const empty = [{}, Object.create(null), runInNewContext('({})'), new (class {})(), converted];
  expect(json().encode([...empty, [], '{}', new Date(0)])).toBe(
    '[{},{},{},{},{},[],"{}","1970-01-01T00:00:00.000Z"]',
  );
});

it('an error of another copy of the module is a DleError, but not one of a subclass', async () => {
  vi.resetModules();
  const copy = await import('../src/errors.js');
  expect(copy.DleError).not.toBe(DleError);
  const error = new copy.DleError('DLE_LOCKED', 'in use');
  class Special extends DleError {}
  expect([error instanceof DleError, isDleError(error, 'DLE_LOCKED')]).toEqual([true, true]);
  expect([error instanceof Special, new Error() instanceof DleError]).toEqual([false, false]);
  expect(new Special('DLE_IO', 'failed')).toBeInstanceOf(Special);
});

it('json stores the fields of a class with a tag, unless it extends a built-in type', () => {
  class Money {
    readonly cents = 5;
    readonly [Symbol.toStringTag] = 'Money';
  }
  class Prices extends Map {
    readonly currency = 'CHF';
    override readonly [Symbol.toStringTag] = 'Prices';
  }
  expect(json().encode(new Money())).toBe('{"cents":5}');
  for (const value of [new Prices(), runInNewContext('new Float32Array(1)')])
    expect(() => json().encode(value)).toThrow('cannot hold');
});

it('json() does not call the toJSON of what toJSON has returned', () => {
  const user = {
    name: 'Ada',
    toJSON(): object {
      return { ...this };
    },
  };
  expect(json().encode(user)).toBe('{"name":"Ada"}');
  // JSON would store this date as {}.
  expect(() => json().encode({ toJSON: () => new Date(0) })).toThrow('cannot hold the Date');
});

it.each(['JSON', 'MessagePack'] as const)('the check for %s does not limit the depth', (format) => {
  let value: unknown = Symbol('deep');
  for (let depth = 0; depth < 50_000; depth++) value = [value];
  expect(() => checkStorable(value, format)).toThrow('cannot hold the symbol');
});
