/** For the tests of other packages. This folder is not published. */

export { encodeCommand, RawClient } from '../testing/raw-client.js';
export { commonWith70 } from '../testing/redis-7-0.js';
export { collectEvents, converse, DIALOGUES, DIALOGUES_OF_7_2 } from './dialogues.js';
export { compareAtOnce } from './many-clients.js';
export { randomScripts } from './random-scripts.js';
export { hasRedis, type RedisServer, startRedis } from './redis-server.js';
