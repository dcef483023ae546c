import { EventEmitter } from 'node:events';
import type { Socket } from '@dle/net';
import type { Life } from '../time/life.js';
import { Lane, type Wire } from './lane.js';

/** Most bytes that a process receives at once. */
const MAX_CHUNK_BYTES = 65_536;

/** The network to which a socket belongs. */
export interface SocketWire extends Wire {
  closed(socket: VirtualSocket): void;
}

export interface SocketPlace {
  readonly life: Life;
  readonly host: number;
  readonly remote: { readonly host: number; readonly address: string; readonly port: number };
}

interface Writing {
  readonly bytes: Uint8Array;
  taken: number;
  readonly done: ((error?: Error | null) => void) | undefined;
}

/**
 * One end of a connection, with the interface of `node:net`. Its events belong to its process. Its
 * kernel accepts bytes at once while the window has space.
 */
export class VirtualSocket extends EventEmitter implements Socket {
  readonly host: number;
  readonly remoteHost: number;
  readonly remoteAddress: string;
  readonly remotePort: number;
  readonly life: Life;
  destroyed = false;
  closed = false;
  /** Whether this side may go on sending after the other side has ended. */
  allowHalfOpen = false;
  readonly #wire: SocketWire;
  #lane: Lane | undefined;
  #peer: VirtualSocket | undefined;
  #writing: Writing[] = [];
  #corked = 0;
  #ending = false;
  #hasEnded = false;
  #inbox: Uint8Array[] = [];
  #inboxBytes = 0;
  #peerHasEnded = false;
  #paused = false;
  #waking = false;
  /** Whether the socket has been passed to its process. */
  #exposed: boolean;
  #isOpen = false;

  constructor(wire: SocketWire, place: SocketPlace, exposed: boolean) {
    super();
    this.#exposed = exposed;
    this.#wire = wire;
    this.life = place.life;
    this.host = place.host;
    this.remoteHost = place.remote.host;
    this.remoteAddress = place.remote.address;
    this.remotePort = place.remote.port;
  }

  /** Whether the process has ended or closed the socket. */
  get dead(): boolean {
    return this.destroyed || this.life.gone;
  }

  /** Whether the other end is gone. A keep-alive of TCP would find that out. */
  get hasLostPeer(): boolean {
    return this.#peer?.dead === true;
  }

  /** The other end, once it has accepted the connection. */
  get peer(): VirtualSocket | undefined {
    return this.#peer;
  }

  get unreadBytes(): number {
    return this.#inboxBytes;
  }

  get writable(): boolean {
    return !this.destroyed && !this.#ending;
  }

  /** Bytes of the writes that the kernel has not accepted completely. */
  get writableLength(): number {
    return this.#writing.reduce((sum, { bytes }) => sum + bytes.length, 0);
  }

  /** Does nothing, because the virtual network never delays small writes. */
  setNoDelay(): void {}

  isPaused(): boolean {
    return this.#paused;
  }

  join(peer: VirtualSocket): void {
    this.#peer = peer;
    this.#lane = new Lane(this.#wire, this, peer);
  }

  /** The other side has accepted the connection. */
  connected(): void {
    this.#isOpen = true;
    this.emit('connect');
    this.pump();
    this.#wake();
  }

  /** Passes the socket to its process. */
  expose(): void {
    this.#exposed = true;
    this.#isOpen = true;
    this.#wake();
  }

  write(bytes: Uint8Array, taken?: (error?: Error | null) => void): boolean {
    this.#writing.push({ bytes, taken: 0, done: taken });
    if (this.#corked === 0) this.pump();
    return this.#writing.length === 0;
  }

  cork(): void {
    this.#corked++;
  }

  uncork(): void {
    if (--this.#corked === 0) this.pump();
  }

  end(): void {
    this.#ending = true;
    this.pump();
  }

  destroy(error?: Error): void {
    if (this.destroyed) return;
    this.destroyed = true;
    this.#release();
    this.#wire.time.schedule(0, this.life, () => {
      if (error !== undefined && this.#exposed) this.emit('error', error);
      this.closed = true;
      this.emit('close');
    });
  }

  /** Closes the connection with a reset in place of an orderly end. */
  resetAndDestroy(): void {
    if (this.destroyed) return;
    this.#lane?.reset();
    this.#hasEnded = true;
    this.destroy();
  }

  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    this.#paused = false;
    this.#wake();
  }

  /** The process has ended, and the kernel closes the socket. */
  abandon(): void {
    this.destroyed = true;
    this.#release();
  }

  /** The machine was switched off. The other side is not notified. */
  vanish(): void {
    this.destroyed = true;
    this.#lane?.drop();
    this.#wire.closed(this);
  }

  /** Sends as much as fits into the window. */
  pump(): void {
    const lane = this.#lane;
    if (lane === undefined || this.dead || this.#hasEnded) return;
    while (this.#writing.length > 0 && lane.room > 0) {
      const first = this.#writing[0]!;
      const part = first.bytes.subarray(first.taken, first.taken + lane.room);
      first.taken += part.length;
      if (part.length > 0) lane.send(part);
      if (first.taken < first.bytes.length) continue;
      this.#writing.shift();
      const { done } = first;
      if (done !== undefined) this.#wire.time.schedule(0, this.life, () => this.#done(done));
    }
    if (!this.#ending || this.#writing.length > 0) return;
    this.#hasEnded = true;
    lane.sendEnd();
    this.#leaveIfOver();
  }

  /** Receives bytes from the network. */
  receive(bytes: Uint8Array): void {
    this.#inbox.push(bytes);
    this.#inboxBytes += bytes.length;
    this.#wake();
  }

  receiveEnd(): void {
    this.#peerHasEnded = true;
    this.#wake();
  }

  /** Breaks the connection with the error `code`. */
  break(code: string): void {
    if (this.destroyed) return;
    this.#inbox = [];
    this.#inboxBytes = 0;
    this.#lane?.drop();
    this.destroy(Object.assign(new Error(code), { code }));
  }

  #done(taken: (error?: Error | null) => void): void {
    if (this.destroyed) taken(new Error('the socket was destroyed'));
    else taken();
  }

  #release(): void {
    const unread = this.#inboxBytes > 0;
    this.#writing = [];
    this.#inbox = [];
    this.#inboxBytes = 0;
    if (unread) this.#lane?.reset();
    else if (!this.#hasEnded) this.#lane?.sendEnd();
    this.#hasEnded = true;
    this.#wire.closed(this);
  }

  /** Delivers one chunk in each event, like the event loop of a process. */
  #wake(): void {
    if (this.#waking || this.#paused || this.dead || !this.#isOpen) return;
    if (this.#inboxBytes === 0 && !this.#peerHasEnded) return;
    this.#waking = true;
    this.#wire.time.schedule(0, this.life, () => {
      this.#waking = false;
      if (this.#paused || this.destroyed) return;
      if (this.#inboxBytes > 0) {
        const chunk = this.#takeChunk();
        this.emit('data', chunk);
        this.#peer?.pump();
        this.#wake();
      } else if (this.#peerHasEnded) this.#takeEnd();
    });
  }

  #takeChunk(): Uint8Array {
    const all = this.#inbox.length === 1 ? this.#inbox[0]! : Buffer.concat(this.#inbox);
    const length = Math.min(this.#wire.cut(all.length), MAX_CHUNK_BYTES);
    this.#inbox = length < all.length ? [all.subarray(length)] : [];
    this.#inboxBytes = all.length - length;
    return Buffer.from(all.buffer, all.byteOffset, length);
  }

  #takeEnd(): void {
    this.emit('end');
    if (this.destroyed) return;
    if (!this.allowHalfOpen) this.end();
    this.#leaveIfOver();
  }

  #leaveIfOver(): void {
    if (this.#hasEnded && this.#peerHasEnded && this.#inboxBytes === 0) this.destroy();
  }
}
