import type { Socket } from '../sockets/sockets.js';
import { viewOf } from './frame.js';

/**
 * The limit for one write, in bytes. A slow but working connection transfers this much within a
 * keepalive interval, so progress is visible.
 */
const MAX_WRITE_BYTES = 1024 * 1024;

export interface WriteEvents {
  /** The operating system has accepted this many more bytes. */
  progress(bytes: number): void;
  /**
   * The operating system has accepted all bytes. Never called if the socket fails: the operating
   * system may still read the parts then.
   */
  done(): void;
}

/** Writes `parts` in order, with one system call per MAX_WRITE_BYTES if possible. */
export function writeParts(
  socket: Socket,
  parts: readonly Uint8Array[],
  events: WriteEvents,
): void {
  let index = 0;
  let offset = 0;

  function writeSome(): void {
    let bytes = 0;
    // Most writes have a single part, which does not need `cork`.
    const isWhole = parts.length === 1;
    if (!isWhole) socket.cork();
    while (true) {
      const part = parts[index]!;
      const end = Math.min(part.length, offset + MAX_WRITE_BYTES - bytes);
      const piece = offset === 0 && end === part.length ? part : viewOf(part, offset, end);
      bytes += piece.length;
      offset += piece.length;
      if (offset === part.length) {
        index++;
        offset = 0;
      }
      if (index === parts.length || bytes === MAX_WRITE_BYTES) {
        socket.write(piece, (error) => {
          if (error === null || error === undefined) written(bytes);
        });
        break;
      }
      socket.write(piece);
    }
    if (!isWhole) socket.uncork();
  }

  function written(bytes: number): void {
    events.progress(bytes);
    if (index === parts.length) events.done();
    else writeSome();
  }

  writeSome();
}
