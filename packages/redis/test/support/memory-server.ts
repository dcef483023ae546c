import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { RedisPort } from '../../src/port/redis-port.js';
import { MemoryBackend, type MemoryBackendOptions } from '../../src/testing/memory-backend.js';

export interface MemoryServerOptions extends MemoryBackendOptions {
  /** Default: a free one. */
  readonly port?: number;
}

/** A server that keeps its keys in memory, for tests and measurements of the protocol. */
export interface MemoryServer {
  readonly port: number;
  readonly backend: MemoryBackend;
  readonly close: () => void;
}

export async function startMemoryServer({
  port = 0,
  ...options
}: MemoryServerOptions = {}): Promise<MemoryServer> {
  const backend = new MemoryBackend(options);
  const redisPort = new RedisPort(backend);
  backend.listener = redisPort;
  const server = createServer({ allowHalfOpen: true, noDelay: true }, (socket) =>
    redisPort.accept(socket),
  );
  server.listen(port, '127.0.0.1');
  await once(server, 'listening');
  backend.own = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  return {
    port: backend.own.port,
    backend,
    close: () => {
      server.close();
      redisPort.close();
    },
  };
}
