import { FrameKind, FrameParser } from '@dle/net/internal';
import type { VirtualSocket } from '@dle/virtual';
import type { Coverage } from './coverage.js';

const MAX_BODY_BYTES = 2 ** 30;

export interface TransferCheckComponents {
  readonly coverage: Coverage;
  readonly fail: (problem: string) => void;
}

/**
 * Checks that a member names a chunked transfer only on the connection on which it has got the id.
 * Otherwise a leader could take a foreign id for one of its own transfers.
 */
export function checkTransferIds(
  { coverage, fail }: TransferCheckComponents,
  socket: VirtualSocket,
): void {
  const ids = new Set<unknown>();
  const [sent, received] = [new FrameParser(MAX_BODY_BYTES), new FrameParser(MAX_BODY_BYTES)];
  const [write, receive] = [socket.write.bind(socket), socket.receive.bind(socket)];
  socket.receive = (bytes) => {
    received.push(Uint8Array.from(bytes));
    while (received.next()) {
      const parcel = received.kind === FrameKind.response ? received.control().parcel : undefined;
      if (parcel !== undefined) ids.add((parcel as { id?: number }).id ?? parcel);
    }
    receive(bytes);
  };
  socket.write = (bytes, taken) => {
    sent.push(Uint8Array.from(bytes));
    while (sent.next()) {
      const { op, parcel } = sent.kind === FrameKind.request ? sent.control() : {};
      if (parcel === undefined) continue;
      coverage.count(
        op === 'getPart' ? 'redis: chunk of a reply fetched' : 'redis: chunked transfer named',
      );
      if (ids.has(parcel)) continue;
      fail(
        `node ${socket.host} names a transfer to node ${socket.remoteHost} that is not from there`,
      );
    }
    return write(bytes, taken);
  };
}
