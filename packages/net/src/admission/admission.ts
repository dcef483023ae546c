import { type Clock, DleError, type Logger } from '@dle/common';
import { FaultLog } from '@dle/common/internal';
import { FairTurns } from '../rpc/fair-turns.js';
import type { Address } from '../sockets/address.js';
import { keepWritesShort } from '../sockets/short-writes.js';
import {
  type Listening,
  nodeSockets,
  remoteOf,
  type Socket,
  type Sockets,
} from '../sockets/sockets.js';
import { type PeerTls, tlsOf } from '../tls/tls.js';
import { DEFAULT_MAX_SHARED_BYTES } from '../wire/limits.js';
import { SharedMemory } from '../wire/shared-memory.js';
import type { Admitted, Listener, PortStats, RefusalReason, Served, Verdict } from './listener.js';
import {
  type ConnectionCost,
  defaultMaxConnections,
  ENCRYPTED,
  PLAIN,
  RESERVED_BYTES,
  reserveFor,
} from './max-connections.js';

export interface AdmissionComponents {
  readonly clock: Clock;
  /**
   * For the deadlines of clients. It may stand still while this process cannot serve them. Default:
   * `clock`.
   */
  readonly patientClock?: Clock | undefined;
  readonly logger: Logger;
  /** Default: the network of this machine, without TLS. */
  readonly sockets?: Sockets | undefined;
  /**
   * Throws a DleError to refuse a client because of its certificate, or because it does not use
   * TLS. `tls` is then undefined. Default: every client may connect.
   */
  readonly checkClient?: (tls: PeerTls | undefined) => void;
}

export interface AdmissionOptions {
  /**
   * Limit for the connections of all ports. Further clients are refused with DLE_OVERLOADED;
   * members are still accepted. Default: three quarters of the file descriptors, at most 50,000,
   * and no more than fit into the memory.
   */
  readonly maxConnections?: number | undefined;
  /**
   * Limit for the memory of all connections except members, in bytes: incomplete and unanswered
   * requests, and queued answers. Above it, large requests and answers fail with DLE_OVERLOADED,
   * and connections without progress are closed. Default 256 MiB.
   */
  readonly maxSharedBytes?: number | undefined;
}

/** TCP checks a silent connection after this time, in milliseconds. */
const TCP_KEEPALIVE_MS = 60_000;
/** A refused client has this long to read the reason, in milliseconds. */
const LINGER_MS = 1_000;
/** Limit for connections without a slot. It leaves room for many clients that reconnect at once. */
const MAX_WITHOUT_SLOT = 16_384;
/** Limit for the connections of a port for probes. */
const MAX_PROBES = 256;

interface Port extends PortStats {
  readonly listener: Listener;
  readonly isLocal: boolean;
  /** The connections without a slot, the oldest first. */
  readonly withoutSlot: Set<Entry>;
  readonly refused: Record<RefusalReason, number>;
  connections: number;
}

/** A connection, from the moment at which it has a file descriptor. */
interface Entry {
  readonly port: Port;
  /** The TCP connection, which may carry TLS. */
  readonly socket: Socket;
  cost: ConnectionCost;
  hasSlot: boolean;
  isServed: boolean;
  isRefused: boolean;
  isOpen: boolean;
  cancelTimer: () => void;
}

/**
 * The one way into a process: all its ports listen through it. It applies TLS, TCP keep-alive and
 * the deadline to authenticate, and shares file descriptors, memory and time among all clients.
 *
 * Each client needs one of `maxConnections` slots, and keeps its slot until it disconnects. A slot
 * reserves the memory that its connection can take even when memory is short. All other
 * connections are closed when newer ones need their descriptors: TLS handshakes, probes, and
 * those that found no free slot. These share a small reserve of descriptors, so that members and
 * probes can still reach a full node.
 */
export class Admission {
  /** The time that all work for clients may take of each turn of the event loop. */
  readonly turns: FairTurns;
  readonly memory: SharedMemory;
  /** Logs what clients do wrong. */
  readonly faults: FaultLog;
  readonly maxConnections: number;
  readonly #components: AdmissionComponents;
  readonly #reserve: number;
  readonly #ports = new Set<Port>();
  /** The memory for slots. A given `maxConnections` is obeyed whatever they take. */
  readonly #maxReserved: number;
  #usedSlots = 0;
  #reservedBytes = 0;
  #idleBytes = 0;

  constructor(components: AdmissionComponents, options: AdmissionOptions = {}) {
    const { patientClock: clock = components.clock } = components;
    const { maxSharedBytes: maxBytes = DEFAULT_MAX_SHARED_BYTES } = options;
    this.#components = components;
    this.maxConnections = options.maxConnections ?? defaultMaxConnections();
    this.#maxReserved = options.maxConnections === undefined ? RESERVED_BYTES : Infinity;
    this.#reserve = reserveFor(this.maxConnections);
    this.faults = new FaultLog(components);
    this.memory = new SharedMemory({ clock, faults: this.faults }, { maxBytes });
    this.turns = new FairTurns({ clock: components.clock, memory: this.memory });
  }

  /** The ports that listen. */
  get ports(): readonly PortStats[] {
    return [...this.#ports];
  }

  /** The memory of the connections with a slot, apart from their requests and responses. */
  get idleBytes(): number {
    return this.#idleBytes;
  }

  /**
   * Opens a port, by default on the `sockets` of the components. Rejects with the error of the
   * operating system.
   */
  async listen(address: Address, listener: Listener, on?: Sockets): Promise<Listening> {
    const sockets = on ?? this.#components.sockets ?? nodeSockets;
    const port: Port = {
      name: listener.name,
      listener,
      isLocal: sockets.isLocal === true,
      withoutSlot: new Set(),
      refused: { limit: 0, tls: 0, timeout: 0 },
      connections: 0,
    };
    const handshakes = new WeakMap<Socket, Entry>();
    const listening = await sockets.listen(address, {
      keepsSilent: listener.others === undefined,
      opened: (socket) => {
        handshakes.set(socket, this.#enter(port, socket));
        this.#makeRoom(port);
      },
      arrived: (socket, carrier = socket) => {
        this.#admit(handshakes.get(carrier) ?? this.#enter(port, socket), socket);
        this.#makeRoom(port);
      },
      // A failure to accept is only logged. Existing connections are not affected.
      failed: (error) => {
        const message = `a connection could not be accepted: ${error.message}`;
        this.faults.report('accept', message, DleError.from(error));
      },
    });
    this.#ports.add(port);
    const close = async (): Promise<void> => {
      const closed = listening.close();
      for (const entry of port.withoutSlot) if (!entry.isServed) entry.socket.destroy();
      await closed;
      this.#ports.delete(port);
    };
    return { port: listening.port, close };
  }

  /** Call this when all ports are closed. */
  close(): void {
    this.faults.clear();
  }

  #enter(port: Port, socket: Socket): Entry {
    const entry: Entry = {
      port,
      socket,
      cost: PLAIN,
      hasSlot: false,
      isServed: false,
      isRefused: false,
      isOpen: true,
      cancelTimer: ignore,
    };
    // Node accepts one connection in each turn, and others may be waiting behind this one.
    this.turns.hurry();
    port.connections++;
    port.withoutSlot.add(entry);
    socket.setKeepAlive?.(true, TCP_KEEPALIVE_MS);
    socket.once('close', () => this.#leave(entry));
    return entry;
  }

  #leave(entry: Entry): void {
    if (!entry.isOpen) return;
    entry.isOpen = false;
    entry.cancelTimer();
    entry.port.connections--;
    entry.port.withoutSlot.delete(entry);
    if (entry.hasSlot) this.#countSlot(entry, -1);
  }

  /** Hands a connection to its listener, after the TLS handshake if it has one. */
  #admit(entry: Entry, socket: Socket): void {
    const { listener } = entry.port;
    if ('encrypted' in socket) entry.cost = ENCRYPTED;
    const admitted: Admitted = {
      socket,
      get hasSlot() {
        return entry.hasSlot;
      },
      admitClient: () => this.#admitClient(entry, socket),
      admitMember: () => this.#takeSlot(entry),
    };
    if (listener.others === undefined) {
      try {
        admitted.admitClient();
      } catch (thrown) {
        const error = DleError.from(thrown);
        this.#refuseWithReply(entry, socket, error, listener.refusal(error));
        return;
      }
    } else if (listener.others === 'members' && this.#freeSlots(entry.cost) > 0) {
      this.#takeSlot(entry);
    } else if (listener.others === 'probes') keepWritesShort(socket);
    entry.isServed = true;
    this.#awaitAuthentication(entry, listener.serve(admitted));
  }

  #awaitAuthentication(entry: Entry, served: Served): void {
    const decide = (verdict: Verdict): void => {
      if (verdict === true || !entry.isOpen) return;
      if (verdict === undefined) {
        this.#awaitAuthentication(entry, served);
        return;
      }
      count(entry, 'timeout');
      served.timedOut();
    };
    const check = (): void => {
      const found = served.isAuthenticated();
      if (found instanceof Promise) void found.then(decide);
      else decide(found);
    };
    const { clock, patientClock = clock } = this.#components;
    entry.cancelTimer = patientClock.setTimer(check, entry.port.listener.authenticateMs);
  }

  #admitClient(entry: Entry, socket: Socket): void {
    try {
      if (!entry.port.isLocal) this.#components.checkClient?.(tlsOf(socket));
    } catch (thrown) {
      count(entry, 'tls');
      throw thrown;
    }
    if (!entry.hasSlot && this.#freeSlots(entry.cost) <= 0) {
      count(entry, 'limit');
      const message = `this node already has ${Math.min(this.#usedSlots, this.maxConnections)} connections`;
      throw new DleError('DLE_OVERLOADED', message, { retryable: true });
    }
    keepWritesShort(socket);
    this.#takeSlot(entry);
  }

  #takeSlot(entry: Entry): void {
    if (!entry.port.withoutSlot.delete(entry)) return;
    entry.hasSlot = true;
    this.#countSlot(entry, 1);
  }

  #countSlot({ port, socket, cost: { idle, most } }: Entry, change: 1 | -1): void {
    // The node of a directory has a second connection to a client, to see the end of its process.
    this.#usedSlots += port.isLocal && socket.pair === undefined ? 2 * change : change;
    this.#reservedBytes += change * most;
    this.#idleBytes += change * idle;
  }

  #freeSlots({ most }: ConnectionCost): number {
    const byMemory = Math.floor((this.#maxReserved - this.#reservedBytes) / most);
    return Math.min(this.maxConnections - this.#usedSlots, byMemory);
  }

  /**
   * Sends the reason for a refusal, and closes the socket later. Closing a socket with unread data
   * would reset it, and the client could lose the reason.
   */
  #refuseWithReply(entry: Entry, socket: Socket, error: DleError, reason: Uint8Array): void {
    const { name } = entry.port;
    const remote = remoteOf(socket);
    const message = `the ${name} port has refused ${remote}: ${error.message}`;
    this.faults.report(`${name} port`, message, error, { remote });
    socket.on('error', ignore);
    socket.write(reason);
    socket.end();
    socket.resume();
    entry.cancelTimer = this.#components.clock.setTimer(() => socket.destroy(), LINGER_MS);
  }

  /**
   * Closes the oldest connection without a slot if there are too many. The port with the most such
   * connections loses one, so a flood at one port does not affect the other ports.
   */
  #makeRoom(port: Port): void {
    let fullest = port;
    let all = 0;
    for (const one of this.#ports) {
      all += one.withoutSlot.size;
      if (one.withoutSlot.size > fullest.withoutSlot.size) fullest = one;
    }
    const freeSlots = Math.min(MAX_WITHOUT_SLOT, this.#freeSlots(ENCRYPTED));
    if (port.listener.others === 'probes' && port.withoutSlot.size > MAX_PROBES) fullest = port;
    else if (all <= Math.max(this.#reserve, freeSlots)) return;
    const [oldest] = fullest.withoutSlot;
    count(oldest!, 'limit');
    // The connection stops counting now, because its `close` event comes only in a later turn.
    this.#leave(oldest!);
    oldest!.socket.destroy();
  }
}

function count(entry: Entry, reason: RefusalReason): void {
  if (!entry.isRefused) entry.port.refused[reason]++;
  entry.isRefused = true;
}

function ignore(): void {}
