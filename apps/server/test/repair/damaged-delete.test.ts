import { toText } from '@dle/common';
import { onVirtualTime } from '@dle/virtual/testing';
import { afterEach, expect, it } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

const NEEDLE = 'needle in a haystack';

onVirtualTime();

let cluster: VirtualCluster;

afterEach(() => cluster.close());

it('a delete reports an unknown result if the old record is damaged', async () => {
  // A single node cannot be repaired by others and continues with its data.
  cluster = await VirtualCluster.start(1);
  const { client } = cluster;
  await client.put(NEEDLE, 'a value');
  await client.put('other', 'another one');
  cluster.damage(1, NEEDLE);
  await expect(client.del(NEEDLE)).rejects.toMatchObject({
    code: 'DLE_RESULT_LOST',
    effect: 'unknown',
    message: expect.stringContaining('damaged'),
  });
  expect(await client.del('nobody')).toMatchObject({ existed: false });
  expect(toText((await client.get('other'))!)).toBe('another one');
  expect(await client.del('other')).toMatchObject({ existed: true });
});
