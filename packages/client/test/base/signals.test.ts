import { expect, it } from 'vitest';
import { checkSignal } from '../../src/base/client-options.js';

/** As the signals of jsdom, which replaces those of Node in tests of web applications. */
class SignalOfDom {
  readonly aborted = false;
  addEventListener(): void {}
}

it('signals of a DOM are accepted, and nothing else that is not a signal', () => {
  const signal = new SignalOfDom() as unknown as AbortSignal;
  expect(checkSignal(signal)).toBe(signal);
  for (const other of [null, 1, {}, new AbortController()]) {
    expect(() => checkSignal(other as AbortSignal)).toThrow('signal must be an AbortSignal');
  }
});
