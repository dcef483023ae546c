import { expect, it } from 'vitest';
import { isZero } from '../src/bytes.js';

it('isZero finds a single byte at any place, and looks only at its view', () => {
  for (let length = 0; length <= 130; length++) {
    const bytes = new Uint8Array(length + 2).fill(1).subarray(1, -1).fill(0);
    expect(isZero(bytes), `${length} zeros`).toBe(true);
    const missed = [...bytes.keys()].filter((at) =>
      isZero(bytes.map((_, other) => +(other === at))),
    );
    expect(missed, `${length} bytes`).toEqual([]);
  }
});
