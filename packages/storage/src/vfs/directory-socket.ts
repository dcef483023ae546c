import * as fs from 'node:fs';
import * as net from 'node:net';
import { join } from 'node:path';
import { systemRandom } from '@dle/common';
import { randomId } from '@dle/common/internal';
import { systemCode } from '../shared/errors.js';

/** Error codes for a socket on which no process listens. */
const SILENT = new Set(['ECONNREFUSED', 'ENOENT', 'ENOTSOCK']);

/** Windows has pipes instead of sockets in a directory. All of them are in this place. */
export const PIPES: string | undefined = process.platform === 'win32' ? '\\\\.\\pipe' : undefined;

/** A Unix socket in a directory, or a pipe of Windows, on which this process listens. */
export interface DirectorySocket {
  readonly name: string;
  readonly server: net.Server;
  close(): void;
}

/**
 * Listens on the socket `name` in `directory`. The kernel closes it when the process ends, so other
 * processes can see whether this one is still running. They need write permission for the socket,
 * which gets `mode`. `accept` receives each connection, paused. Returns undefined if the file
 * system does not support sockets.
 */
export async function listenIn(
  directory: string,
  name: string,
  mode: number,
  accept: (socket: net.Socket) => void = (socket) => socket.destroy(),
): Promise<DirectorySocket | undefined> {
  const place = openPlace(directory);
  if (place === undefined) return undefined;
  const path = join(place.path, name);
  const server = net.createServer({ pauseOnConnect: true }, accept);
  server.unref();
  const listens = await new Promise<boolean>((resolve) => {
    server.on('error', () => resolve(false));
    server.listen({ path, exclusive: true }, () => resolve(true));
  });
  if (!listens) {
    place.close();
    return undefined;
  }
  const close = (): void => {
    // `server.close` also removes the socket file.
    server.close();
    place.close();
  };
  try {
    if (PIPES === undefined) fs.chmodSync(path, mode);
  } catch (thrown) {
    close();
    throw thrown;
  }
  return { name, server, close };
}

/**
 * Whether a process listens on the socket `name` in `directory`. Also true if that cannot be
 * determined.
 */
export async function isListening(directory: string, name: string): Promise<boolean> {
  return new Promise<boolean>((resolve) => {
    const socket = connectIn(directory, name);
    socket.once('connect', () => {
      resolve(true);
      socket.destroy();
    });
    socket.once('error', (error) => resolve(!SILENT.has(systemCode(error))));
  });
}

/** Starts to connect to the socket `name` in `directory`. */
export function connectIn(directory: string, name: string): net.Socket {
  const place = openPlace(directory);
  if (place === undefined) return new net.Socket().destroy(new Error(`cannot open ${directory}`));
  // Node has used the path when it returns.
  const socket = net.connect({ path: join(place.path, name) });
  place.close();
  // The short path means nothing to a reader of the message.
  return socket.once('error', (error) => {
    if (PIPES === undefined) error.message = error.message.replace(place.path, () => directory);
  });
}

/**
 * Opens the directory for a short path to it: the path of a socket is limited to about 100 bytes.
 */
function openPlace(directory: string): { readonly path: string; close(): void } | undefined {
  if (PIPES !== undefined) return { path: PIPES, close: () => {} };
  try {
    if (process.platform !== 'linux') {
      const link = `/tmp/dle-${randomId(systemRandom)}`;
      fs.symlinkSync(directory, link);
      return { path: link, close: () => fs.rmSync(link, { force: true }) };
    }
    const descriptor = fs.openSync(directory, 'r');
    return { path: `/proc/self/fd/${descriptor}`, close: () => fs.closeSync(descriptor) };
  } catch {
    return undefined;
  }
}
