import { crc32 } from '@dle/common';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { EntryBatchBuilder } from '../../src/log/entry-batch-builder.js';

const bytes = fc.uint8Array({ maxLength: 400 });

it('putChecked writes the same bytes as put, for any position of key and value', async () => {
  await fc.assert(
    fc.property(bytes, bytes, bytes, (before, key, value) => {
      const checksum = crc32(value, crc32(key));
      const expected = new EntryBatchBuilder(7, 3);
      expected.put(key, value, checksum);
      expected.endEntry();
      const source = Buffer.concat([before, key, value, before]);
      // Reused memory: the padding between records must still be zero.
      const builder = new EntryBatchBuilder(7, 3, new Uint8Array(100).fill(255));
      builder.putChecked(source, before.length, key.length, value.length, checksum);
      builder.endEntry();
      expect(Buffer.from(builder.finish().bytes)).toEqual(Buffer.from(expected.finish().bytes));
    }),
  );
});

it('a put that has changed since its check is refused', () => {
  const source = Uint8Array.of(1, 2, 3);
  const checksum = crc32(source);
  source[1]! ^= 4;
  const build = () => {
    const builder = new EntryBatchBuilder(1, 1);
    builder.putChecked(source, 0, 1, 2, checksum);
    builder.endEntry();
    return builder.finish();
  };
  expect(build).toThrow(/as they were placed|has changed/);
});
