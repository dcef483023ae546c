import { Socket as NetSocket } from 'node:net';
import type { Socket } from './sockets.js';

/** `ENCRYPTED` reserves the buffer for a write of this size. */
const MAX_WRITE_BYTES = 48 * 1024;

const PIECE = 'piece';

type Chunks = Parameters<NonNullable<NetSocket['_writev']>>[0];
type Written = (error?: Error | null) => void;

/**
 * Makes a TLS socket encrypt a long write piece by piece. Node encrypts each write into one buffer,
 * and keeps the largest one until the connection closes. Other sockets stay as they are.
 */
export function keepWritesShort(socket: Socket): void {
  if (!isEncrypted(socket)) return;
  socket._write = write;
  socket._writev = writeInPieces;
}

/** Calls `listener` whenever the operating system has accepted a piece of a long write. */
export function onPiece(socket: Socket, listener: () => void): void {
  if (isEncrypted(socket)) socket.on(PIECE, listener);
}

function isEncrypted(socket: Socket): socket is NetSocket & Socket {
  return 'encrypted' in socket;
}

function write(
  this: NetSocket,
  chunk: Buffer | string,
  encoding: BufferEncoding,
  written: Written,
) {
  if (chunk.length > MAX_WRITE_BYTES) writeInPieces.call(this, [{ chunk, encoding }], written);
  else NetSocket.prototype._write.call(this, chunk, encoding, written);
}

function writeInPieces(this: NetSocket, chunks: Chunks, written: Written): void {
  const pieces = piecesOf(chunks);
  const writeNext: Written = (error) => {
    const { value } = pieces.next();
    if (error || value === undefined) written(error);
    else NetSocket.prototype._writev!.call(this, value, goOn);
  };
  const goOn: Written = (error) => {
    if (!error) this.emit(PIECE);
    writeNext(error);
  };
  writeNext();
}

function* piecesOf(chunks: Chunks): Generator<Chunks, undefined> {
  let piece: Chunks = [];
  let room = MAX_WRITE_BYTES;
  for (const { chunk, encoding } of chunks) {
    let rest: Buffer = typeof chunk === 'string' ? Buffer.from(chunk, encoding) : chunk;
    while (rest.length > room) {
      yield [...piece, { chunk: rest.subarray(0, room), encoding }];
      [rest, piece, room] = [rest.subarray(room), [], MAX_WRITE_BYTES];
    }
    piece.push({ chunk: rest, encoding });
    room -= rest.length;
  }
  yield piece;
}
