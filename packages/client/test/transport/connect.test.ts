import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, createConnection, createServer as createTcpServer } from 'node:net';
import { refusingAddress } from '@dle/common/test-support';
import { expect, it, onTestFinished } from 'vitest';
import { Client, connect } from '../../src/index.js';
import { startNode } from '../support/cluster.js';

it('connect accepts one address, several addresses or options', async () => {
  const node = await startNode();
  const { address } = node;
  const nowhere = await refusingAddress();
  const both = `${nowhere}, ${address}`;
  for (const to of [address, both, [address], { endpoints: [address] }, { endpoints: both }]) {
    await using client = await connect(to);
    await client.put('greeting', 'hello');
    expect(Buffer.from((await client.get('greeting'))!).toString()).toBe('hello');
  }
  await using client = new Client(address);
  expect(await client.get('greeting')).toBeDefined();
});

it('connect reports the addresses that do not answer, and the reason', async () => {
  const address = await refusingAddress();
  const local = address.replace('127.0.0.1', 'localhost');
  const options = { endpoints: [address, local], requestTimeoutMs: 300 };
  await expect(connect(options)).rejects.toMatchObject({
    code: 'DLE_TIMEOUT',
    message:
      'no node answered within 300 ms: ' +
      `${address}, ${local} (DLE_CONNECTION_LOST: cannot be reached: connection refused)`,
  });
});

it('connect fails at once if only other programs answer', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const other = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const refusal = { code: 'DLE_BAD_FRAME', message: `${other} is not a dle node`, effect: 'none' };
  // Longer than the timeout of the test.
  await expect(connect({ endpoints: [other], requestTimeoutMs: 60_000 })).rejects.toMatchObject(
    refusal,
  );
  const { address } = await startNode();
  await using client = await connect([other, address]);
  await client.put('greeting', 'hello');
  await expect(client.status(other, { timeoutMs: 60_000 })).rejects.toMatchObject(refusal);
});

it.each([
  [undefined, "endpoints must be an array of 1 to 64 addresses such as '127.0.0.1:9001'"],
  ['', "'' is not an address: write host:port, such as localhost:9001"],
  ['localhost', "'localhost' is not an address: write host:port, such as localhost:9001"],
])('says what is wrong with the address %j', async (to, message) => {
  await expect(connect(to as string)).rejects.toMatchObject({
    code: 'DLE_INVALID_ARGUMENT',
    message,
  });
});

it('connect refuses options in a second argument, which it would ignore', async () => {
  const { address } = await startNode();
  // @ts-expect-error: JavaScript has no such check.
  await expect(connect(address, { token: 'a-token' })).rejects.toMatchObject({
    code: 'DLE_INVALID_ARGUMENT',
    message: 'connect takes one argument: write connect({ endpoints, ...options })',
  });
  for (const client of await Promise.all([address].map(connect))) await client.close();
});

it('connect retries after one damaged answer', async () => {
  const node = await startNode();
  const [host, port] = node.address.split(':') as [string, string];
  let connections = 0;
  const between = createTcpServer((socket) => {
    if (connections++ === 0) {
      socket.end('garbled, and longer than the header of a frame');
      return;
    }
    const onwards = createConnection(Number(port), host);
    socket.on('error', () => {}).pipe(onwards.on('error', () => {}));
    onwards.pipe(socket);
  });
  await new Promise<void>((resolve) => between.listen(0, '127.0.0.1', resolve));
  const client = new Client(`127.0.0.1:${(between.address() as AddressInfo).port}`);
  onTestFinished(async () => {
    await client.close();
    between.close();
  });
  await client.put('key', 'value');
  expect(connections).toBe(2);
});
