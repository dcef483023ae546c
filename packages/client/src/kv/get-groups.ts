import { pooledCopy, type StoredBytes } from '@dle/common';
import type { Reply } from '@dle/net';
import {
  getRequest,
  isLeadersRead,
  parseGetResult,
  parseReadResult,
  type ReadLevel,
  readRequest,
} from '@dle/protocol';
import { perform } from '../transport/call.js';
import type { Calls } from '../transport/calls.js';
import type { NodeConnection } from '../transport/node-connection.js';

/**
 * Maximum number of gets in one request. With hundreds of callers, the node then answers one
 * request while the client prepares the next.
 */
const MAX_GETS = 128;

/**
 * From this size of values on, in bytes, the copies of a group cost more than separate requests.
 */
const LARGE_VALUE_BYTES = 4 * 1024;

/** How long gets are sent one by one after large values or a failed group, in milliseconds. */
const ALONE_MS = 1_000;

type Value = StoredBytes | undefined;

interface Get {
  readonly key: Uint8Array;
  readonly resolve: (value: Value) => void;
  readonly reject: (error: unknown) => void;
}

interface Group {
  readonly level: ReadLevel;
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  readonly gets: Get[];
}

/**
 * Sends the gets of one turn of the event loop in one request. A group has one try. If that fails,
 * each get continues by itself, so that one forbidden, damaged or large value fails no other get.
 */
export class GetGroups {
  readonly #calls: Calls;
  #group: Group | undefined;
  #aloneUntil = Number.NEGATIVE_INFINITY;
  #isScheduled = false;
  readonly #endTurn = (): void => {
    this.#isScheduled = false;
    this.send();
  };

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** `key` must be within the limit for keys. */
  add(
    key: Uint8Array,
    level: ReadLevel,
    timeoutMs: number,
    signal: AbortSignal | undefined,
  ): Promise<Value> {
    const open = this.#group;
    if (open !== undefined) {
      const isSame = open.level === level && open.timeoutMs === timeoutMs && open.signal === signal;
      if (!isSame || open.gets.length === MAX_GETS) this.send();
    }
    this.#group ??= { level, timeoutMs, signal, gets: [] };
    const { gets } = this.#group;
    if (!this.#isScheduled) {
      this.#isScheduled = true;
      this.#calls.components.clock.defer(this.#endTurn);
    }
    return new Promise((resolve, reject) => {
      gets.push({ key, resolve, reject });
    });
  }

  /** Sends the gathered gets at once, before the turn of the event loop ends. */
  send(): void {
    const group = this.#group;
    if (group === undefined) return;
    this.#group = undefined;
    const isAlone = group.gets.length === 1 || this.#now < this.#aloneUntil;
    if (isAlone) this.#sendEach(group, 0);
    else this.#sendTogether(group);
  }

  get #now(): number {
    return this.#calls.components.clock.now();
  }

  #sendTogether(group: Group): void {
    const { level, timeoutMs, signal, gets } = group;
    const keys = gets.map(({ key }) => key);
    perform(this.#calls.components, {
      name: 'get',
      envelope: readRequest(keys, level),
      operations: gets.length,
      repeatable: true,
      isBatched: true,
      route: this.#calls.route(level),
      parse: ({ control, raw }, connection) => {
        const { entries, leader } = parseReadResult(control, raw, gets.length);
        this.#answered(level, connection, leader, raw.length / gets.length);
        for (let at = 0; at < gets.length; at++) {
          const { value } = entries[at]!;
          gets[at]!.resolve(value && pooledCopy(value));
        }
      },
      instead: (spentMs) => {
        this.#aloneUntil = this.#now + ALONE_MS;
        this.#sendEach(group, spentMs);
      },
      timeoutMs,
      signal,
    }).catch((error: unknown) => {
      for (const { reject } of gets) reject(error);
    });
  }

  #sendEach({ level, timeoutMs, signal, gets }: Group, spentMs: number): void {
    const route = this.#calls.route(level);
    const parse = ({ control, raw }: Reply, connection: NodeConnection): Value => {
      const { value, leader } = parseGetResult(control, raw);
      this.#answered(level, connection, leader, raw.length);
      return value;
    };
    for (const { key, resolve, reject } of gets) {
      perform(this.#calls.components, {
        name: 'get',
        envelope: getRequest(key, level),
        repeatable: true,
        // A group that ends early has other requests after it, which share its write.
        isBatched: gets.length === 1 && !this.#isScheduled,
        route,
        parse,
        spentMs,
        timeoutMs,
        signal,
      }).then(resolve, reject);
    }
  }

  #answered(
    level: ReadLevel,
    connection: NodeConnection,
    leader: string | undefined,
    valueBytes: number,
  ): void {
    if (isLeadersRead(level)) this.#calls.components.pool.followLeader(connection, leader);
    if (valueBytes >= LARGE_VALUE_BYTES) this.#aloneUntil = this.#now + ALONE_MS;
  }
}
