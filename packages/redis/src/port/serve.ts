import type { Socket } from 'node:net';
import { Client, type PortState } from './client.js';
import { Connection } from './connection.js';
import { NO_HOST, type PortHost } from './host.js';
import type { PortSocket } from './port-socket.js';

/** A new connection, as the owner of a port hands it over. */
export type Arrival = [socket: PortSocket, host?: PortHost];

/** Serves the client of a new connection until the connection closes. */
export function serve(
  state: PortState,
  id: number,
  ...[socket, host = NO_HOST]: Arrival
): Connection {
  const { remoteAddress, remotePort, localAddress, localPort } = socket as Partial<Socket>;
  const addresses = {
    remote: `${remoteAddress}:${remotePort}`,
    local: `${localAddress}:${localPort}`,
  };
  const connection = new Connection(socket, host, (link) => new Client(state, id, addresses, link));
  state.clients.set(id, connection.client);
  socket.on('close', () => state.clients.delete(id));
  return connection;
}
