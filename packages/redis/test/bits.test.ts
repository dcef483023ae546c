import { MAX_VALUE_BYTES } from '@dle/common';
import { expect, test } from 'vitest';
import { BIT_COMMANDS } from '../src/testing/random-bits.js';
import { send, startPort } from './support.js';
import { compareWithRedis } from './type-comparison.js';

compareWithRedis('bits', BIT_COMMANDS);

test('bits behind the longest value can be read, but not written', async () => {
  const client = await (await startPort()).connect();
  const bits = MAX_VALUE_BYTES * 8;
  const tooLong = '-ERR string exceeds maximum allowed size (proto-max-bulk-len)';
  expect(
    await send(
      client,
      `SETBIT k ${bits} 1`,
      `BITFIELD k SET u8 0 1 SET u2 ${bits - 1} 1`,
      'EXISTS k',
      `SETBIT k ${bits - 1} 1`,
      `BITFIELD k GET u2 ${bits - 1}`,
      'BITPOS k 1',
    ),
  ).toEqual([tooLong, tooLong, ':0', ':0', ':2', `:${bits - 1}`]);
});

test('a command that changes no bit does not abort a transaction', async () => {
  const client = await (await startPort()).connect();
  await send(client, 'SETBIT k 7 1', 'WATCH k', 'SETBIT k 7 1', 'BITFIELD k SET u8 0 1');
  expect(await send(client, 'MULTI', 'BITCOUNT k', 'EXEC')).toEqual(['+OK', '+QUEUED', ':1']);
});

test('LCS refuses long strings before it compares them', async () => {
  const client = await (await startPort()).connect();
  const replies = await send(client, 'SETRANGE k 100000 x', 'LCS k k');
  expect(replies[1]).toMatch(/^-ERR Insufficient memory/);
});
