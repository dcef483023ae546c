import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { DleError } from '../src/index.js';

it.each([
  ['another context', runInNewContext("new Error('why')")],
  ['the DOM', new DOMException('why')],
  ['a library', Object.assign(Object.create(Error.prototype), { message: 'why' })],
])('an error of %s keeps its message', (_, thrown) => {
  expect(DleError.from(thrown).message).toBe('why');
});
