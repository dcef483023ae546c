import { DleError, systemClock } from '@dle/common';
import { memoryScale, type TimeBudget } from '@dle/common/internal';
import type { Caller } from '../backend.js';

/** Commands that read keys, those that change them, and all others. `EXEC` counts as a write. */
export type CommandKind = 'read' | 'write' | 'other';

/** `refused` is a fault of the client. After `unknown`, the command may have taken effect. */
export type Outcome = 'ok' | 'refused' | 'unavailable' | 'unknown';

/** The process around a port. It shares its time and memory among all clients, and keeps metrics. */
export interface PortHost extends TimeBudget {
  /** Monotonic milliseconds. */
  now(): number;
  /** Called once for each connection. */
  open(connection: HostedConnection): ConnectionMemory;
  /** Counts commands that were answered after `ms` milliseconds. */
  count(kind: CommandKind, outcome: Outcome, commands: number, ms: number): void;
  /** Counts a command that the port itself has refused for a missing or wrong password. */
  countAuthFailure(): void;
  /** Logs why the port has closed the connection with `remote`. */
  logClosed(remote: string, reason: DleError): void;
  /** Logs that a client has deleted all keys, with `FLUSHDB` or `FLUSHALL`. */
  logFlush?(remote: string, caller: Caller, command: string): void;
}

/** A connection, as its host sees it. */
export interface HostedConnection {
  readonly isAuthenticated: boolean;
  /**
   * Whether the memory of the connection is freed only once the client sends or reads more data.
   */
  readonly isWaiting: boolean;
  /** Closes the connection at once. The client is told why, unless replies wait for it. */
  fail(reason: DleError): void;
  /** Resumes the connection after a shortage of memory. */
  retry(): void;
}

/** One connection's share of the memory that all clients may use. */
export interface ConnectionMemory {
  readonly bytes: number;
  /** Set whenever the client has sent or received data. */
  hasMoved: boolean;
  /** Accounts for `bytes` more memory. A negative number frees memory. */
  add(bytes: number): void;
  /**
   * Whether `bytes` more are available. `isFirst` says that they are for the only pending reply.
   */
  hasRoom(bytes: number, isFirst: boolean): boolean;
  /** Notes a new buffer that may become garbage without ever being counted. */
  pass?(bytes: number): void;
  /** Returns the error for a command that is refused for lack of memory. */
  shortage(): DleError;
  /** Frees all memory of the connection. */
  close(): void;
}

/** Each connection may use this many bytes, even when memory is short. */
export const ALWAYS_ALLOWED_BYTES: number = memoryScale.allowanceBytes;

/** The limit for one connection of a port without a host, in bytes. */
const MAX_OWN_BYTES = memoryScale.ofBuffers(256 * 1024 * 1024);

/** For a port whose owner names no host: each connection has its own limit for memory. */
export const NO_HOST: PortHost = {
  now: () => systemClock.now(),
  hasTime: () => true,
  postpone: (work) => systemClock.defer(work),
  open: (connection) => ({
    bytes: 0,
    hasMoved: true,
    add(this: ConnectionMemory & { bytes: number }, bytes) {
      this.bytes += bytes;
      if (this.bytes > MAX_OWN_BYTES) connection.fail(this.shortage());
    },
    hasRoom: () => true,
    shortage: () => new DleError('DLE_OVERLOADED', `a connection may use ${MAX_OWN_BYTES} bytes`),
    close: () => {},
  }),
  count: () => {},
  countAuthFailure: () => {},
  logClosed: () => {},
};
