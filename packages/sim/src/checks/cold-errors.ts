import { NOT_IN_MEMORY } from '@dle/storage/internal';
import type { VirtualSocket } from '@dle/virtual';

/**
 * Checks that a node waits for a cold record, and does not pass the error of its first attempt on
 * to a client. The client would retry, so no history shows this.
 */
export function checkColdErrors(fail: (problem: string) => void, socket: VirtualSocket): void {
  const receive = socket.receive.bind(socket);
  socket.receive = (bytes) => {
    if (Buffer.from(bytes).includes(NOT_IN_MEMORY.message)) {
      fail(`node ${socket.remoteHost} fails a call of a client because a record is cold`);
    }
    receive(bytes);
  };
}
