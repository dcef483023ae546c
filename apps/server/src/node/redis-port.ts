import type { Commands } from '../api/redis-commands.js';
import { RedisService } from '../redis/redis-service.js';
import type { NodeServices } from './node-services.js';
import type { NodeState } from './node-state.js';
import type { NodeComponents, ResolvedOptions } from './options.js';

/** Opens the port for Redis clients, if the options name one. */
export async function openRedisPort(
  components: NodeComponents,
  options: ResolvedOptions,
  state: NodeState,
  services: NodeServices,
  commands: Commands,
): Promise<RedisService | undefined> {
  const { host, redisPort, redisAdvertise } = options;
  if (redisPort === undefined) return undefined;
  const { id, address: advertised } = state.self;
  const service = await RedisService.open(
    {
      ...components,
      ...services,
      commands,
      consensus: () => state.consensus,
      state: () => state.openReplica?.state,
    },
    { ...options, id, address: { host, port: redisPort }, advertised },
  );
  state.redisPort = service.port;
  state.redisAddress = redisAdvertise;
  return service;
}
