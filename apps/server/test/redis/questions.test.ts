import { questionRequest } from '@dle/protocol';
import { encodeWords } from '@dle/redis';
import { onVirtualTime } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { startRedisCluster } from './redis-cluster.js';

onVirtualTime();

it('a client cannot publish by asking a question as members do', async () => {
  const { cluster } = await startRedisCluster(1);
  const rpc = await cluster.connect(1);
  const words = ['publish', 'news', 'forged'].map((word) => Buffer.from(word));
  const { control, raw } = questionRequest(encodeWords(words));
  await expect(rpc.request(control, raw)).rejects.toThrow('for members of the cluster only');
});
