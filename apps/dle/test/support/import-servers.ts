import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { temporaryFolder } from '@dle/common/test-support';
import type { Endpoint } from '@dle/redis';
import { RawClient, startRedis } from '@dle/redis/test-support';
import { createNode, type NodeOptions } from '@dle/server';
import { freePorts } from '@dle/server/test-support';
import { onTestFinished } from 'vitest';

const HOST = '127.0.0.1';

/** A command: words with spaces between them, or a list. Each character is one byte. */
export type Line = string | readonly string[];

/** A server of the Redis protocol, until the end of the test. */
export interface TestServer extends Endpoint {
  readonly url: string;
  /** Returns the encoded replies. */
  send(...lines: readonly Line[]): Promise<string[]>;
}

export async function startSource(...settings: string[]): Promise<TestServer> {
  const redis = await startRedis(settings);
  onTestFinished(redis.stop);
  return serverAt(redis.port);
}

export async function startTarget(options: Partial<NodeOptions> = {}): Promise<TestServer> {
  const [port, redisPort] = (await freePorts(2)) as [number, number];
  const node = await createNode({
    port,
    redisPort,
    dataDir: temporaryFolder(onTestFinished),
    ...options,
  });
  onTestFinished(() => node.close());
  return serverAt(redisPort);
}

export function serverAt(port: number, keepsConnection = true): TestServer {
  let client: Promise<RawClient> | undefined;
  onTestFinished(async () => (await client)?.close());
  const send = async (...lines: readonly Line[]): Promise<string[]> => {
    const own = client ?? RawClient.connect({ host: HOST, port });
    if (keepsConnection) client = own;
    const commands = lines.map((line) =>
      (typeof line === 'string' ? line.split(' ') : line).map((word) =>
        Buffer.from(word, 'latin1'),
      ),
    );
    const replies = await (await own).send(commands);
    if (!keepsConnection) (await own).close();
    return replies.map((reply) => reply.toString('latin1'));
  };
  return { host: HOST, port, url: `redis://${HOST}:${port}`, send };
}

/**
 * Returns the URL of a proxy. It holds back the `nth` request that contains `text` until `act` is
 * done. If that returns `cut`, it closes the connection instead.
 */
export async function interrupting(
  server: Endpoint,
  text: string,
  nth: number,
  act: () => Promise<unknown>,
): Promise<string> {
  let seen = 0;
  return await startProxy((client) => {
    const behind = connect(server);
    const close = (): void => {
      client.destroy();
      behind.destroy();
    };
    for (const socket of [client, behind]) socket.on('error', close).on('close', close);
    behind.pipe(client);
    client.on('data', async (chunk: Buffer) => {
      if (chunk.includes(text) && ++seen === nth) {
        client.pause();
        if ((await act()) === 'cut') return close();
        client.resume();
      }
      behind.write(chunk);
    });
  });
}

/**
 * Returns a proxy that acts like a node that hangs at the first request that contains `text`. The
 * server gets that request only at `wake`, also if its client is long gone.
 */
export async function hanging(
  server: Endpoint,
  text: string,
): Promise<{ url: string; hangs: Promise<void>; wake(): Promise<void> }> {
  const hangs = Promise.withResolvers<void>();
  let held: { behind: Socket; chunks: Buffer[] } | undefined;
  const url = await startProxy((client) => {
    const behind = connect(server).on('error', () => client.destroy());
    behind.on('data', (chunk) => client.write(chunk));
    client.on('error', () => {}).on('close', () => held?.behind === behind || behind.destroy());
    client.on('data', (chunk: Buffer) => {
      if (chunk.includes(text)) held ??= { behind, chunks: [] };
      if (held?.behind !== behind) return void behind.write(chunk);
      held.chunks.push(chunk);
      hangs.resolve();
    });
  });
  const wake = async (): Promise<void> => {
    held!.behind.write(Buffer.concat([...held!.chunks, Buffer.from('QUIT\r\n')]));
    await once(held!.behind, 'close');
  };
  return { url, hangs: hangs.promise, wake };
}

/** Returns the URL of a proxy that delays the reply of the first request that contains `text`. */
export function delayingReply(server: Endpoint, text: string, ms: number): Promise<string> {
  let hasDelayed = false;
  return startProxy((client) => {
    const behind = connect(server).on('error', () => client.destroy());
    client.on('error', () => {}).on('close', () => behind.destroy());
    client.pipe(behind).pipe(client);
    client.on('data', (chunk: Buffer) => {
      if (hasDelayed || !chunk.includes(text)) return;
      hasDelayed = true;
      behind.pause();
      setTimeout(() => behind.resume(), ms);
    });
  });
}

async function startProxy(serve: (client: Socket) => void): Promise<string> {
  const proxy = createServer(serve);
  await once(proxy.listen(0, HOST), 'listening');
  onTestFinished(() => void proxy.close());
  return `redis://${HOST}:${(proxy.address() as AddressInfo).port}`;
}
