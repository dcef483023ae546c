import { expect, it, vi } from 'vitest';
import { OrderedMap } from '../src/port/ordered-map.js';

it('a map keeps its iterator during evictions, and drops it when they end', () => {
  const map = new OrderedMap<number, true>();
  const keys = vi.spyOn(map, 'keys');
  const replace = (key: number): void => {
    map.delete(key);
    map.set(key + 100, true);
  };
  for (let key = 0; key < 100; key++) map.set(key, true);
  for (let key = 0; key < 1_000; key++) {
    expect(map.oldestKey()).toBe(key);
    replace(key);
  }
  expect(keys).toHaveBeenCalledTimes(1);
  for (let key = 1_000; key < 1_100; key++) replace(key);
  expect(map.oldestKey()).toBe(1_100);
  expect(keys).toHaveBeenCalledTimes(2);
});
