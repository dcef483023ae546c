import type { Socket } from 'node:net';
import { Client, type PortState } from './client.js';
import { Connection } from './connection.js';
import type { PortSocket } from './port-socket.js';

/** A new connection, as the owner of a port hands it over. */
export type Arrival = [socket: PortSocket];

/** Serves the client of a new connection until the connection closes. */
export function serve(state: PortState, id: number, ...[socket]: Arrival): Connection {
  const { remoteAddress, remotePort, localAddress, localPort } = socket as Partial<Socket>;
  const addresses = {
    remote: `${remoteAddress}:${remotePort}`,
    local: `${localAddress}:${localPort}`,
  };
  const client = new Client(state, id, addresses, (message) => connection.push(message));
  const connection: Connection = new Connection(socket, client);
  state.clients.set(id, client);
  // What follows a lost connection is the same as after its end: `close`.
  socket.on('error', () => {});
  socket.on('close', () => {
    client.reset();
    state.clients.delete(id);
  });
  return connection;
}
