import { expect, it } from 'vitest';
import { integerReply } from '../src/protocol/replies.js';

it('writes the integers around each power of two and ten', () => {
  const powers = [2, 10].flatMap((base) => Array.from({ length: 53 }, (_, at) => base ** at));
  const values = powers.flatMap((power) => [power - 1, power, -power]).filter(Number.isSafeInteger);
  for (const value of [...values, -0, 0n, 2n ** 63n - 1n]) {
    expect(Buffer.from(integerReply(value)).toString()).toBe(`:${value}\r\n`);
  }
});
