import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';

/**
 * Returns a `host:port` of this machine that refuses connections. The port is the local port of an
 * open outgoing connection, so no other process can listen on it.
 */
export async function refusingAddress(): Promise<string> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const holder = connect((server.address() as AddressInfo).port, '127.0.0.1');
  await once(holder, 'connect');
  server.unref();
  holder.unref();
  return `127.0.0.1:${holder.localPort}`;
}
