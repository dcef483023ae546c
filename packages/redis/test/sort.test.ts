import { expect, test } from 'vitest';
import { SORT_COMMANDS } from '../src/testing/random-sort.js';
import { send, startPort } from './support.js';
import { compareWithRedis } from './type-comparison.js';

compareWithRedis('SORT', SORT_COMMANDS);

test('with BY and ALPHA, elements without a value come first', async () => {
  const client = await (await startPort()).connect();
  await send(client, 'SADD ids 1 2 3 4', 'MSET name:1 b name:2 a name:4 10');
  expect(await send(client, 'SORT ids BY name:* ALPHA', 'SORT ids BY name:* ALPHA DESC')).toEqual([
    '3 4 2 1',
    '1 2 4 3',
  ]);
});
