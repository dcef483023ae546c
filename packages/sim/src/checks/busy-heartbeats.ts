import type { Socket, Sockets } from '@dle/net';
import type { BeatSettings } from '@dle/server/test-support';
import type { Coverage } from './coverage.js';

export interface BusyHeartbeatCheckComponents {
  readonly coverage: Coverage;
  readonly fail: (problem: string) => void;
}

/**
 * Returns the sockets for the heartbeat thread of node `name`. They check that it speaks for
 * the node only during a step, and only up to its limit. Otherwise a leader that hangs would stay.
 */
export function withCheckedBusyHeartbeats(
  { coverage, fail }: BusyHeartbeatCheckComponents,
  name: string,
  sockets: Sockets,
  { mark, beatMs, maxBusyMs }: BeatSettings,
): Sockets {
  const watch = (socket: Socket): Socket => {
    const write = socket.write.bind(socket);
    let [lastMark, sentSinceMark] = [0, 0];
    socket.write = (bytes, taken) => {
      if (Buffer.from(bytes).includes('heartbeat')) {
        sentSinceMark = mark[0] === lastMark ? sentSinceMark + 1 : 0;
        lastMark = mark[0]!;
        coverage.count('redis: busy heartbeat sent');
        // The first one may have been on its way when the step ended.
        if (lastMark % 2 === 0 && sentSinceMark > 0)
          fail(`${name} sends busy heartbeats after its step`);
        if (sentSinceMark > maxBusyMs / beatMs)
          fail(`${name} sends busy heartbeats beyond the limit of a step`);
      }
      return write(bytes, taken);
    };
    return socket;
  };
  return { ...sockets, connect: (...given) => watch(sockets.connect(...given)) };
}
