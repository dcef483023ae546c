import { expect, test } from 'vitest';
import { DeferredAnswer } from '../../src/index.js';

const answer = { control: { index: 1 } };

test('a deferred answer reaches its listener synchronously', () => {
  const deferred = new DeferredAnswer();
  const seen: unknown[] = [];
  deferred.onSettled((error, settled) => seen.push(error, settled));
  expect(seen).toEqual([]);
  deferred.answer(answer);
  expect(seen).toEqual([undefined, answer]);
});

test('a listener that is added later still gets the answer or the error', () => {
  for (const [settle, outcome] of [
    [(deferred: DeferredAnswer) => deferred.answer(answer), [undefined, answer]],
    [(deferred: DeferredAnswer) => deferred.fail('no'), ['no', undefined]],
  ] as const) {
    const deferred = new DeferredAnswer();
    settle(deferred);
    const seen: unknown[] = [];
    deferred.onSettled((error, settled) => seen.push(error, settled));
    expect(seen).toEqual(outcome);
  }
});

test('a deferred answer can be settled only once', () => {
  const deferred = new DeferredAnswer();
  const seen: unknown[] = [];
  deferred.onSettled((error) => seen.push(error));
  deferred.fail('first');
  deferred.fail('second');
  deferred.answer(answer);
  expect(seen).toEqual(['first']);
});
