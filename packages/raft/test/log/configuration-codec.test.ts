import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Configuration } from '../../src/core/types.js';
import { decodeConfiguration, encodeConfiguration } from '../../src/log/configuration-codec.js';

const sets = fc
  .uniqueArray(fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER }), { minLength: 1, maxLength: 9 })
  .map((ids) => ids.sort((a, b) => a - b));
const members = fc.oneof(fc.string(), fc.array(fc.record({ id: fc.nat(), at: fc.string() })));

describe('encodeConfiguration', () => {
  it('can be decoded to the same configuration', async () => {
    await fc.assert(
      fc.property(sets, fc.nat(9), fc.nat(9), fc.option(members), (ids, a, b, details) => {
        const voters = ids.slice(0, Math.max(1, a));
        const learners = ids.slice(Math.max(1, a));
        const outgoing = ids.slice(0, b);
        const configuration: Configuration = {
          voters,
          ...(outgoing.length > 0 && { outgoing }),
          ...(learners.length > 0 && { learners }),
          ...(details !== null && { members: details }),
        };
        expect(decodeConfiguration(encodeConfiguration(configuration))).toEqual(configuration);
      }),
    );
  });

  it('writes the format of apps/server/FORMAT.md', () => {
    const configuration = { voters: [1, 2], outgoing: [1], learners: [3], members: 'x' };
    const ids = [1, 2, 1, 3].flatMap((id) => [id, 0, 0, 0, 0, 0, 0, 0]);
    const expected = [1, 0, 2, 0, 1, 0, 1, 0, ...ids, 0xa1, 'x'.charCodeAt(0)];
    expect([...encodeConfiguration(configuration)]).toEqual(expected);
  });

  const bytes = encodeConfiguration({ voters: [1, 2], learners: [3], members: ['x'] });
  const altered = (at: number, value: number): Uint8Array => bytes.with(at, value);
  it.each<[string, Uint8Array]>([
    ['an empty value', bytes.subarray(0, 0)],
    ['a short header', bytes.subarray(0, 7)],
    ['an unknown version', altered(0, 2)],
    ['a reserved field', altered(1, 1)],
    ['missing ids', altered(2, 9)],
    ['too many members', altered(3, 9)],
    ['no voters', encodeConfiguration({ voters: [] })],
    ['a duplicate id', encodeConfiguration({ voters: [2, 2] })],
    ['an unsafe integer', altered(15, 1)],
    ['member data that is not msgpack', altered(bytes.length - 2, 0xc1)],
  ])('decodeConfiguration refuses %s', (_, wrong) => {
    expect(() => decodeConfiguration(wrong)).toThrow(
      expect.objectContaining({ code: 'DLE_FORMAT' }),
    );
  });

  it('decodeConfiguration refuses every truncated value', () => {
    const whole = encodeConfiguration({ voters: [1, 2], learners: [3] });
    for (let length = 0; length < whole.length; length++) {
      expect(() => decodeConfiguration(whole.subarray(0, length))).toThrow();
    }
  });
});
