import { DleError, isDleError } from '@dle/common';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parseMessage } from '../../src/core/message-validation.js';

describe('parseMessage', () => {
  const heartbeat = { type: 'heartbeat', from: 1, to: 2, term: 3, commit: 4, round: 5 };

  it('accepts a valid message', () => {
    expect(parseMessage(heartbeat)).toEqual(heartbeat);
  });

  it.each([
    { ...heartbeat, term: -1 },
    { ...heartbeat, term: 1.5 },
    { ...heartbeat, commit: undefined },
    { ...heartbeat, type: 'toString' },
    { type: 'voteResponse', from: 1, to: 2, term: 1, granted: 1 },
  ])('refuses %j', (control) => {
    expect(() => parseMessage(control)).toThrow(DleError);
  });

  it('throws only DLE_FORMAT for any input', async () => {
    await fc.assert(
      fc.property(fc.dictionary(fc.string(), fc.anything()), (control) => {
        try {
          parseMessage(control);
        } catch (thrown) {
          expect(isDleError(thrown, 'DLE_FORMAT')).toBe(true);
        }
      }),
    );
  });
});
