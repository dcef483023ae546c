import type { Socket } from 'node:net';

/**
 * Resets a connection. libuv refuses to reset a connection while its end is being sent, and Node
 * then loses the handle and hangs at exit. Such a connection is closed instead.
 */
export function reset(socket: Socket): void {
  if (socket.writableEnded && !socket.writableFinished) socket.destroy();
  else socket.resetAndDestroy();
}
