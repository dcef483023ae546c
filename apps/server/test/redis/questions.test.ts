import { questionRequest } from '@dle/protocol';
import { encodeWords } from '@dle/redis/internal';
import { onVirtualTime, world } from '@dle/virtual/testing';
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

it('a message on a connection that has broken does not arrive after later ones', async () => {
  const { connect, redis } = await startRedisCluster(3);
  const heard: string[] = [];
  await connect(2)
    .on('message', (_, text) => heard.push(text))
    .subscribe('news');
  world.network.holdRules.add((packet, from) => {
    if (!packet.includes('earlier') || from.host !== 1 || from.remoteHost !== 2) return 0;
    void world.sleep(1).then(() => from.destroy(new Error('the connection has timed out')));
    return 300;
  });
  expect(await redis.publish('news', 'earlier')).toBe(0);
  await world.sleep(200);
  expect(await redis.publish('news', 'later')).toBe(1);
  await world.sleep(500);
  expect(heard).toEqual(['later']);
});
