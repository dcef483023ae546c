import { OF_REDIS } from '../checks/system-records.js';
import type { Machine } from '../cluster/machine.js';
import { Connection, type Reply, type Words } from '../redis/connection.js';
import type { ScriptedCluster } from './scripted-cluster.js';

const HOST = 402;
const KEY = `${OF_REDIS}leaving/`;
const [LIST, SORTED, DROPPED] = [`${KEY}list`, `${KEY}sorted`, `${KEY}dropped`];
const ELEMENTS = ['a', 'b', 'c', 'd'];
const TAKE_FIRST: Words = ['EVAL', "return redis.call('zpopmin', KEYS[1])", 1, SORTED];
const CELERY: Words = ['BRPOP', LIST, `${LIST}:3`, 1];
/** Whatever goes back is back within this time. */
const SETTLE_MS = 2_500;

/** Lets clients leave a node that lives on. Throws if a pop is undone that has to stay. */
export async function checkLeavingClients(cluster: ScriptedCluster): Promise<void> {
  const leader = await cluster.serving();
  const connect = (machine: Machine) => new Connection(cluster, cluster.life, HOST, machine);
  const observer = connect(leader);
  const ask = async (...words: Words): Promise<Reply | undefined> =>
    observer.send([words], SETTLE_MS);
  await ask('RPUSH', LIST, ...ELEMENTS);
  await ask('ZADD', SORTED, ...ELEMENTS.flatMap((element) => [0, element]));
  const follower = cluster.dice.pick(cluster.machines.filter((one) => one !== leader));

  // The hang of a follower causes no election, so it fails no write.
  const [early, plain, worker] = [connect(follower), connect(follower), connect(follower)];
  await Promise.all([plain, worker].map((one) => one.send([['PING']], SETTLE_MS)));
  await early.send([TAKE_FIRST], SETTLE_MS);
  follower.pause(1_200);
  await plain.send([TAKE_FIRST], 2 * SETTLE_MS);
  await worker.send([CELERY], SETTLE_MS);
  await worker.send([['PING']], SETTLE_MS);
  for (const connection of [early, plain, worker]) connection.close();
  await cluster.sleep(SETTLE_MS);
  const sizes = [await ask('ZCARD', SORTED), await ask('LLEN', LIST)];
  if (`${sizes}` !== '2,3')
    throw new Error(`a hang undoes pops that clients have: ${sizes} are left`);

  const subscriber = connect(leader);
  await subscriber.send([['SUBSCRIBE', DROPPED]], SETTLE_MS);
  let messages = 0;
  subscriber.onMessage = () => messages++;
  for (const behind of [
    ['INCR', DROPPED],
    ['PUBLISH', DROPPED, 'job'],
  ]) {
    const client = connect(cluster.dice.pick(cluster.machines));
    await client.send([['PING']], SETTLE_MS);
    const read = client.whenRead(['LPOP', LIST]);
    client.write([['LPOP', LIST], behind]);
    await read;
    client.close();
  }
  await cluster.sleep(SETTLE_MS);
  const [dropped, left] = [Number(await ask('GET', DROPPED)) + messages, await ask('LLEN', LIST)];
  if (Number(left) > 3 - dropped)
    throw new Error(`${left} of 3 elements are left, but ${dropped} commands behind pops have run`);
  await ask('DEL', LIST, SORTED, DROPPED);
  for (const connection of [observer, subscriber]) connection.close();
}
