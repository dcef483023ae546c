import { expect, it, onTestFinished } from 'vitest';
import { json } from '../../src/index.js';
import { Machine } from '../support/logs.js';
import { openStore } from '../support/stores.js';

const UNDECODABLE = { code: 'DLE_FORMAT', details: { key: 'c' } };
const DONE = { done: true, value: undefined };

async function openSpace() {
  const store = await openStore(new Machine());
  onTestFinished(() => store.close());
  const values = { a: '0', 'ü/a': '1', 'ü/b': '2', 'ü/c': 'no JSON', 'ü/d': '4', ü0: '5' };
  await Promise.all(Object.entries(values).map(([key, value]) => store.put(key, value)));
  return store.space('ü/', json<number>());
}

it('the iterator of a space seeks its own keys, also after its end', async () => {
  await using keys = (await openSpace()).keys({ reverse: true });
  keys.seek('bb');
  expect(keys.nextvSync(9)).toEqual(['b', 'a']);
  expect(await keys.next()).toEqual(DONE);
  keys.seek('z');
  expect(await keys.nextv(2)).toEqual(['d', 'c']);
  expect(() => keys.seek(1 as never)).toThrow('must be a string');
});

it('an error of the codec comes at its own item, and only a seek passes it', async () => {
  await using values = (await openSpace()).values();
  expect(await values.nextv(9)).toEqual([1, 2]);
  await expect(values.nextv(9)).rejects.toMatchObject(UNDECODABLE);
  expect(() => values.nextvSync(9)).toThrow('"c" cannot be decoded');
  values.seek('d');
  expect(await values.all()).toEqual([4]);
});

it('a value that nobody takes is not decoded', async () => {
  const space = await openSpace();
  for await (const value of space.values({ gte: 'b' })) if (value === 2) break;
  await expect(space.values().all()).rejects.toMatchObject(UNDECODABLE);
});

it('an iterator that has closed itself is at its end', async () => {
  const space = await openSpace();
  const [failed, looped] = [space.values({ gte: 'c' }), space.keys()];
  await expect(failed[Symbol.asyncIterator]().next()).rejects.toMatchObject(UNDECODABLE);
  for await (const _ of looped);
  expect([await failed.next(), await looped.next(), await looped.all()]).toEqual([DONE, DONE, []]);
});
