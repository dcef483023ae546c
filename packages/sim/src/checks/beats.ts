import type { Socket, Sockets } from '@dle/net';
import type { BeatSettings } from '@dle/server/testing';
import type { Coverage } from './coverage.js';

export interface BeatCheckComponents {
  readonly coverage: Coverage;
  readonly fail: (problem: string) => void;
}

/**
 * Returns the sockets for the thread for beats of the node `name`. They check that it speaks for
 * the node only during a step, and only up to its limit. Otherwise a leader that hangs would stay.
 */
export function withCheckedBeats(
  { coverage, fail }: BeatCheckComponents,
  name: string,
  sockets: Sockets,
  { mark, beatMs, maxBusyMs }: BeatSettings,
): Sockets {
  const watch = (socket: Socket): Socket => {
    const write = socket.write.bind(socket);
    let [lastMark, beats] = [0, 0];
    socket.write = (bytes, taken) => {
      if (Buffer.from(bytes).includes('heartbeat')) {
        beats = mark[0] === lastMark ? beats + 1 : 0;
        lastMark = mark[0]!;
        coverage.count('redis: beat sent');
        // The first one may have been on its way when the step ended.
        if (lastMark % 2 === 0 && beats > 0) fail(`${name} sends beats after its step`);
        if (beats > maxBusyMs / beatMs) fail(`${name} sends beats beyond the limit of a step`);
      }
      return write(bytes, taken);
    };
    return socket;
  };
  return { ...sockets, connect: (...given) => watch(sockets.connect(...given)) };
}
