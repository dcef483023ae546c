import type { Dice } from '@dle/common/testing';
import type { Address, Arrivals, Listening, Sockets } from '@dle/net';
import { Links } from '@dle/raft/test-support';
import type { Life } from '../time/life.js';
import { NETWORK, type VirtualTime } from '../time/virtual-time.js';
import type { NetworkPlan } from './network-plan.js';
import { type SocketWire, VirtualSocket } from './virtual-socket.js';

/** The longest latency after `calmDown`, in milliseconds. */
export const CALM_LATENCY_MS = 1;
const FIRST_RETRY_MS = 500;
const MAX_RETRY_MS = 4_000;
const FIRST_FREE_PORT = 40_000;

/** What the network can do to a message. */
type Mishap = 'message lost' | 'message duplicated' | 'message reordered';

/** Counts the faults of messages, so that a simulation can show that they have happened. */
interface Coverage {
  count(event: Mishap): void;
}

/**
 * Returns for how many milliseconds a packet is held back. Later packets of its socket wait behind
 * it.
 */
export type HoldRule = (packet: Buffer, from: VirtualSocket) => number;

interface Door {
  readonly life: Life;
  readonly host: number;
  readonly arrivals: Arrivals;
  readonly sockets: Set<VirtualSocket>;
  open: boolean;
  emptied: () => void;
}

/** Hosts, identified by numbers, and the connections between their processes. */
export class VirtualNetwork implements SocketWire {
  readonly time: VirtualTime;
  readonly plan: NetworkPlan;
  readonly links: Links = new Links();
  /** Called with each socket that begins to connect. */
  onConnect: ((socket: VirtualSocket) => void) | undefined;
  /**
   * A packet is held for the longest time that any rule returns. The rules also apply after
   * `calmDown`.
   */
  readonly holdRules: Set<HoldRule> = new Set();
  readonly #dice: Dice;
  readonly #coverage: Coverage | undefined;
  readonly #doors = new Map<string, Door>();
  readonly #sockets = new Set<VirtualSocket>();
  readonly #unpowered = new Set<number>();
  /**
   * For each host, a function that returns the extra latency of its next packet in milliseconds. It
   * applies in both directions.
   */
  readonly addedDelays: Map<number, () => number> = new Map();
  /** Slowdown factor of each host. */
  readonly #slow = new Map<number, number>();
  /** Number of next packets that will be damaged, by the host that sends them. */
  readonly #damagedPackets = new Map<number, number>();
  #ports = FIRST_FREE_PORT;
  #isCalm = false;

  constructor(
    components: {
      readonly time: VirtualTime;
      readonly dice: Dice;
      readonly coverage?: Coverage | undefined;
    },
    plan: NetworkPlan,
  ) {
    this.time = components.time;
    this.#coverage = components.coverage;
    this.#dice = components.dice;
    this.plan = plan;
  }

  /** Connections with at least one open end. */
  get sockets(): ReadonlySet<VirtualSocket> {
    return this.#sockets;
  }

  /** Returns the network as the process `life` on `host` sees it. */
  socketsOf(life: Life, host: number): Sockets {
    return {
      connect: (address) => this.#connect(life, host, address),
      listen: (address, arrivals) => this.#listen(life, host, address, arrivals),
    };
  }

  /** Ends all faults and restores all links. */
  calmDown(): void {
    this.#isCalm = true;
    this.#slow.clear();
    this.#damagedPackets.clear();
    this.links.heal();
  }

  /** Makes all packets from and to `host` `times` slower. */
  slowDown(host: number, times: number): void {
    this.#slow.set(host, times);
  }

  speedUp(): void {
    this.#slow.clear();
  }

  /** Flips a bit in each of the next `packets` packets from `host`. */
  damagePackets(host: number, packets: number): void {
    this.#damagedPackets.set(host, packets);
  }

  powerOn(host: number): void {
    this.#unpowered.delete(host);
  }

  /** Switches the host off without notice to others. */
  powerOff(host: number): void {
    this.#unpowered.add(host);
    for (const socket of this.#sockets) if (socket.host === host) socket.vanish();
  }

  /** Closes the connections of a process that has ended, as the kernel does. */
  processEnded(life: Life): void {
    for (const socket of this.#sockets) {
      if (socket.life === life || socket.life.process === life) socket.abandon();
    }
  }

  cut(bytes: number): number {
    if (bytes < 2 || !this.#dice.chance(this.plan.cut)) return bytes;
    return this.#dice.between(1, bytes - 1);
  }

  damage(packet: Uint8Array, host: number): void {
    const left = this.#damagedPackets.get(host) ?? 0;
    if (left === 0) return;
    this.#damagedPackets.set(host, left - 1);
    packet[this.#dice.between(0, packet.length - 1)]! ^= 1 << this.#dice.between(0, 7);
  }

  latency(from: number, to: number): number {
    const addedMs = (this.addedDelays.get(from) ?? this.addedDelays.get(to))?.() ?? 0;
    const { maxLatencyMs } = this.plan;
    if (this.#isCalm)
      return addedMs + this.#dice.within(0, Math.min(CALM_LATENCY_MS, maxLatencyMs));
    const times = Math.max(this.#slow.get(from) ?? 1, this.#slow.get(to) ?? 1);
    return addedMs + this.#dice.within(0, maxLatencyMs * times);
  }

  holdOf({ buffer, byteOffset, length }: Uint8Array, from: VirtualSocket): number {
    let ms = 0;
    for (const rule of this.holdRules)
      ms = Math.max(ms, rule(Buffer.from(buffer, byteOffset, length), from));
    return ms;
  }

  isLost(): boolean {
    return this.#happens(this.plan.lost, 'message lost');
  }

  isDoubled(): boolean {
    return this.#happens(this.plan.doubled, 'message duplicated');
  }

  isOvertaken(): boolean {
    return this.#happens(this.plan.overtaken, 'message reordered');
  }

  isUp(from: number, to: number): boolean {
    return this.links.isUp(from, to);
  }

  hasPower(host: number): boolean {
    return !this.#unpowered.has(host);
  }

  closed(socket: VirtualSocket): void {
    this.#sockets.delete(socket);
    for (const door of this.#doors.values()) {
      if (!door.sockets.delete(socket)) continue;
      if (!door.open && door.sockets.size === 0) door.emptied();
    }
  }

  #happens(probability: number, event: Mishap): boolean {
    const happens = !this.#isCalm && this.#dice.chance(probability);
    if (happens) this.#coverage?.count(event);
    return happens;
  }

  #listen(life: Life, host: number, address: Address, arrivals: Arrivals): Promise<Listening> {
    const name = nameOf(address);
    const other = this.#doors.get(name);
    if (other?.open && !other.life.gone) {
      const error = Object.assign(new Error(`${name} is in use`), { code: 'EADDRINUSE' });
      return Promise.reject(error);
    }
    const door: Door = { life, host, arrivals, sockets: new Set(), open: true, emptied: () => {} };
    this.#doors.set(name, door);
    const close = (): Promise<void> => {
      door.open = false;
      if (door.sockets.size === 0) return Promise.resolve();
      return new Promise((resolve) => {
        door.emptied = () => void this.time.schedule(0, life, resolve);
      });
    };
    return Promise.resolve({ port: address.port, close });
  }

  #connect(life: Life, host: number, address: Address): VirtualSocket {
    const remote = { host: hostOf(address), address: address.host, port: address.port };
    const socket = new VirtualSocket(this, { life, host, remote }, true);
    this.#sockets.add(socket);
    this.onConnect?.(socket);
    this.#tryToConnect(socket, nameOf(address), FIRST_RETRY_MS);
    return socket;
  }

  #tryToConnect(socket: VirtualSocket, name: string, waitMs: number): void {
    const { host, remoteHost } = socket;
    this.time.schedule(this.latency(host, remoteHost), NETWORK, () => {
      if (socket.dead) return;
      const door = this.#doors.get(name);
      const isBothWays = this.isUp(host, remoteHost) && this.isUp(remoteHost, host);
      if (!isBothWays || this.isLost() || !this.hasPower(remoteHost)) {
        const next = Math.min(2 * waitMs, MAX_RETRY_MS);
        this.time.schedule(waitMs, NETWORK, () => this.#tryToConnect(socket, name, next));
      } else if (door === undefined || !door.open || door.life.gone) {
        const later = this.latency(remoteHost, host);
        this.time.schedule(later, NETWORK, () => socket.break('ECONNREFUSED'));
      } else this.#letIn(socket, door);
    });
  }

  #letIn(caller: VirtualSocket, door: Door): void {
    const { host, remoteHost } = caller;
    const remote = { host, address: addressOf(host), port: this.#ports++ };
    const socket = new VirtualSocket(this, { life: door.life, host: remoteHost, remote }, false);
    this.#sockets.add(socket);
    door.sockets.add(socket);
    caller.join(socket);
    socket.join(caller);
    this.time.schedule(0, door.life, () => {
      if (socket.destroyed) return;
      door.arrivals.arrived(socket);
      socket.expose();
    });
    this.time.schedule(this.latency(remoteHost, host), caller.life, () => {
      if (!caller.destroyed) caller.connected();
    });
  }
}

/** Returns the address of a host. */
export function addressOf(host: number): string {
  return `10.0.${host >> 8}.${host & 0xff}`;
}

function hostOf({ host }: Address): number {
  const [, , high, low] = host.split('.').map(Number);
  return high! * 256 + low!;
}

function nameOf({ host, port }: Address): string {
  return `${host}:${port}`;
}
