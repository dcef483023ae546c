export { compareServers, type Difference } from './comparison.js';
export { collectEvents, converse, DIALOGUES, DIALOGUES_OF_7_2 } from './dialogues.js';
export { compareAtOnce } from './many-clients.js';
export { MemoryBackend, type MemoryBackendOptions } from './memory-backend.js';
export {
  type MemoryServer,
  type MemoryServerOptions,
  startMemoryServer,
} from './memory-server.js';
export { type Batch, randomScenario, type Scenario } from './random-commands.js';
export { COMMANDS_BY_TYPE, MIXED_COMMANDS } from './random-mix.js';
export { randomScripts } from './random-scripts.js';
export { encodeCommand, RawClient } from './raw-client.js';
export { commonWith70 } from './redis-7-0.js';
export { hasRedis, type RedisServer, startRedis } from './redis-server.js';
