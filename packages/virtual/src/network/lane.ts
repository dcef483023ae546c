import { NETWORK, type VirtualTime } from '../time/virtual-time.js';
import { type MessageFate, MessageShuffle } from './messages.js';
import type { NetworkPlan } from './network-plan.js';

/** Longest delay before a packet is sent again, in milliseconds. */
const MAX_RESEND_MS = 1_000;
const NO_BYTES = new Uint8Array(0);

/** The network between two sockets. */
export interface Wire extends MessageFate {
  readonly time: VirtualTime;
  readonly plan: NetworkPlan;
  /** Returns how many of `bytes` received bytes to deliver at once, often all of them. */
  cut(bytes: number): number;
  /** Returns the latency of the next packet in milliseconds. */
  latency(from: number, to: number): number;
  isLost(): boolean;
  /** Returns for how many milliseconds a packet is held back, in addition to its latency. */
  holdOf(packet: Uint8Array, from: LaneEnd): number;
  /** Corrupts a packet from `host`, if `damagePackets` has asked for that. */
  damage(packet: Uint8Array, host: number): void;
  isUp(from: number, to: number): boolean;
  /** Whether the host is on. */
  hasPower(host: number): boolean;
}

/** One end of a connection. */
export interface LaneEnd {
  readonly host: number;
  readonly remoteHost: number;
  /** Whether the process has ended or closed the socket. */
  readonly dead: boolean;
  readonly unreadBytes: number;
  receive(bytes: Uint8Array): void;
  receiveEnd(): void;
  /** Sends as much as fits into the window. */
  pump(): void;
  /** Breaks the connection with the error `code`. */
  break(code: string): void;
}

/** `end` is the end of the stream. */
type Packet = Uint8Array | 'end';

/**
 * One direction of a connection. Packets arrive in order. A lost packet is sent again and delays
 * those after it, until the connection breaks.
 */
export class Lane {
  readonly #wire: Wire;
  readonly #from: LaneEnd;
  readonly #to: LaneEnd;
  readonly #packets: Packet[] = [];
  readonly #shuffle: MessageShuffle | undefined;
  #underWayBytes = 0;
  #lastDue = 0;
  #dropped = false;

  constructor(wire: Wire, from: LaneEnd, to: LaneEnd) {
    this.#wire = wire;
    this.#from = from;
    this.#to = to;
    const { doubled, overtaken } = wire.plan;
    this.#shuffle = doubled + overtaken > 0 ? new MessageShuffle(wire) : undefined;
  }

  /** Free space in the window in bytes. */
  get room(): number {
    const { windowBytes } = this.#wire.plan;
    return Math.max(0, windowBytes - this.#underWayBytes - this.#to.unreadBytes);
  }

  send(bytes: Uint8Array): void {
    // Copy the bytes, because the sender may reuse its memory, and a fault may change them.
    const copy = new Uint8Array(bytes);
    const packet = this.#shuffle?.pass(copy) ?? copy;
    if (packet.length === 0) return;
    this.#underWayBytes += packet.length;
    this.#wire.damage(packet, this.#from.host);
    this.#put(packet);
  }

  sendEnd(): void {
    this.#put('end');
  }

  /** Drops all packets in flight. */
  drop(): void {
    this.#dropped = true;
    this.#packets.length = 0;
  }

  /** Sends a reset, which overtakes all packets and can be lost. */
  reset(): void {
    this.drop();
    const { host, remoteHost } = this.#from;
    this.#wire.time.schedule(this.#wire.latency(host, remoteHost), NETWORK, () => {
      if (this.#wire.isUp(host, remoteHost)) this.#to.break('ECONNRESET');
    });
  }

  #put(packet: Packet): void {
    if (this.#dropped) return;
    const { time, plan } = this.#wire;
    const { host, remoteHost } = this.#from;
    const heldMs = this.#wire.holdOf(packet === 'end' ? NO_BYTES : packet, this.#from);
    const delay = heldMs + (this.#wire.isLost() ? plan.resendMs : 0);
    const due = time.now + delay + this.#wire.latency(host, remoteHost);
    this.#lastDue = Math.max(due, this.#lastDue);
    this.#packets.push(packet);
    time.schedule(this.#lastDue - time.now, NETWORK, () => this.#arrive(plan.resendMs, time.now));
  }

  /**
   * Delivers the first packet, or retransmits it later if the link is down. There is one such event
   * for each packet.
   */
  #arrive(resendMs: number, since: number): void {
    if (this.#dropped) return;
    const { host, remoteHost } = this.#from;
    if (this.#wire.isUp(host, remoteHost) && this.#wire.hasPower(remoteHost)) {
      this.#deliver(this.#packets.shift()!);
    } else this.#again(resendMs, since, (nextMs) => this.#arrive(nextMs, since));
  }

  #deliver(packet: Packet): void {
    if (this.#to.dead) {
      if (packet !== 'end') this.#refuse();
    } else if (packet === 'end') this.#to.receiveEnd();
    else {
      const { resendMs } = this.#wire.plan;
      this.#confirm(packet.length, resendMs, this.#wire.time.now);
      this.#to.receive(packet);
    }
  }

  /** Removes a packet from the window when its acknowledgement arrives. */
  #confirm(bytes: number, resendMs: number, since: number): void {
    if (this.#dropped) return;
    const { host, remoteHost } = this.#from;
    if (this.#wire.isUp(remoteHost, host)) {
      this.#underWayBytes -= bytes;
      this.#from.pump();
    } else this.#again(resendMs, since, (nextMs) => this.#confirm(bytes, nextMs, since));
  }

  #again(resendMs: number, since: number, retry: (nextMs: number) => void): void {
    const { time, plan } = this.#wire;
    if (time.now - since > plan.giveUpMs) {
      this.drop();
      this.#from.break('ETIMEDOUT');
      return;
    }
    const waitMs = Math.min(resendMs, MAX_RESEND_MS);
    time.schedule(waitMs, NETWORK, () => retry(waitMs * 2));
  }

  /** Answers with a reset, because the other end of the connection does not exist any more. */
  #refuse(): void {
    const { host, remoteHost } = this.#from;
    this.drop();
    this.#wire.time.schedule(this.#wire.latency(remoteHost, host), NETWORK, () => {
      if (this.#wire.isUp(remoteHost, host)) this.#from.break('ECONNRESET');
    });
  }
}
