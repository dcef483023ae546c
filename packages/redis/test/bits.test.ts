import { expect, test } from 'vitest';
import { BIT_COMMANDS } from '../src/testing/random-bits.js';
import { send, startPort } from './support.js';
import { compareWithRedis } from './type-comparison.js';

compareWithRedis('bits', BIT_COMMANDS);

test('a bitmap has up to 2^32 bits, and its holes take no room', async () => {
  const client = await (await startPort()).connect();
  const bits = 2 ** 32;
  const tooLong = '-ERR string exceeds maximum allowed size (proto-max-bulk-len)';
  const dialogue = [
    [`SETBIT k ${bits} 1`, '-ERR bit offset is not an integer or out of range'],
    [`BITFIELD k SET u8 0 1 SET u2 ${bits - 1} 1`, tooLong],
    ['EXISTS k', ':0'],
    [`SETBIT k ${bits - 1} 1`, ':0'],
    [`BITFIELD k GET u2 ${bits - 1}`, ':2'],
    ['BITPOS k 1', `:${bits - 1}`],
    [`BITPOS k 0 ${bits - 9} -1 BIT`, `:${bits - 9}`],
    [`SETBIT other ${2 ** 31 + 5} 1`, ':0'],
    ['BITOP OR both k other', `:${bits / 8}`],
    ['BITOP AND k other both', `:${bits / 8}`],
    ['COPY both copy', ':1'],
    ['BITCOUNT copy', ':2'],
    ['BITPOS k 1', `:${2 ** 31 + 5}`],
    ['APPEND k x', tooLong],
    ['INCR k', '-ERR value is not an integer or out of range'],
  ] as const;
  const replies = await send(client, ...dialogue.map(([command]) => command));
  expect(replies).toEqual(dialogue.map(([, reply]) => reply));
  const [usage] = await send(client, 'MEMORY USAGE copy');
  expect(Number(usage!.slice(1))).toBeLessThan(200);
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
