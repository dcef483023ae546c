import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { onTestFinished } from 'vitest';
import { type Backend, RedisPort, type RedisPortOptions } from '../src/index.js';
import { NO_HOST } from '../src/port/host.js';
import { MemoryBackend } from '../src/testing/index.js';
import { RawClient } from '../src/testing/raw-client.js';

export interface TestPort {
  readonly backend: MemoryBackend;
  readonly port: RedisPort;
  connect(): Promise<RawClient>;
}

/** Starts a port whose backend has the members of `more`, until the end of the test. */
export async function startPort(
  more: Partial<Backend> = {},
  options: RedisPortOptions = {},
): Promise<TestPort> {
  const backend: MemoryBackend = Object.assign(new MemoryBackend(), more);
  const port = new RedisPort(backend, options);
  backend.listener = port;
  const { turns } = options;
  const host = {
    ...NO_HOST,
    hasTime: () => turns?.hasTime(0) ?? true,
    postpone: (work: () => void) => (turns ?? NO_HOST).postpone(work),
  };
  const server = createServer({ allowHalfOpen: true, noDelay: true }, (socket) =>
    port.accept(socket, host),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  backend.own = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  onTestFinished(() => {
    server.close();
    port.close();
  });
  const connect = async (): Promise<RawClient> => {
    const client = await RawClient.connect(backend.own);
    onTestFinished(() => client.close());
    return client;
  };
  return { backend, port, connect };
}

export function words(line: string): Buffer[] {
  return line.split(' ').map((word) => Buffer.from(word));
}

/** Returns a reply without the ends of lines, and without the lengths of texts and arrays. */
export function plain(reply: Buffer): string {
  return `${reply}`
    .split('\r\n')
    .filter((line) => !/^([$*]\d+)?$/.test(line))
    .join(' ');
}

export async function send(client: RawClient, ...lines: string[]): Promise<string[]> {
  return (await client.send(lines.map(words))).map(plain);
}

export async function receive(client: RawClient, count: number): Promise<string[]> {
  return (await client.receive(count)).map(plain);
}
