import type { Client, ReadLevel } from '@dle/client';
import { isDleError, type Random, SeededRandom, toBytes } from '@dle/common';
import { randomBelow } from '@dle/common/internal';
import { newPut } from '@dle/protocol';
import { PinnedClient } from '../../src/test-support/pinned-client.js';
import type { History, Intent, Result } from '../../src/testing/history/history.js';
import { nameOfPayload, payloadOf } from '../../src/testing/history/payload.js';
import type { FaultyCluster } from './faulty-cluster.js';

/** The clients of one worker. */
interface WorkerClients {
  readonly put: (key: string, value: Uint8Array, ifRevision?: number) => Promise<Result>;
  readonly del: (key: string, ifRevision?: number) => Promise<Result>;
  readonly increment: (key: string, by: number) => Promise<Result>;
  readonly get: (key: string, level: ReadLevel) => Promise<Uint8Array | undefined>;
  readonly entry: (key: string, level: ReadLevel) => Promise<Entry>;
  readonly close: () => Promise<void>;
}

interface Entry {
  readonly value: Uint8Array | undefined;
  readonly revision: number;
  readonly asOf: number;
}

/** Keys that all clients write, delete and read. */
const SHARED_KEYS: readonly string[] = ['a', 'b'];
/** Like SHARED_KEYS, but some of the writes have conditions. */
const COMPARED_KEYS: readonly string[] = ['c', 'd'];
const COUNTERS: readonly string[] = ['m', 'n'];
const MAX_STEP = 3;
/** Prefix of keys that are written once. */
export const ONCE = 'once/';

/** All consistency levels that are linearizable. */
const LEVELS: readonly ReadLevel[] = ['linearizable', 'lease', 'follower'];

const FOLLOWERS_OF_THE_LEADER = 3;
const REQUEST_TIMEOUT_MS = 2_500;
/**
 * Short, so that the first read after a pause was sent near the end of the pause. By then, other
 * nodes may have acknowledged newer writes.
 */
const PINNED_READ_TIMEOUT_MS = 250;
const PINNED_WRITE_TIMEOUT_MS = 1_000;
/**
 * Longest pause between two operations, in milliseconds. Without pauses, six workers would fill the
 * log and slow down the checker without finding more.
 */
const MAX_REST_MS = 8;
const REST_AFTER_FAILURE_MS = 100;
/** Errors that faults of processes and connections can cause. */
const EXPECTED_CODES = [
  ...(['DLE_TIMEOUT', 'DLE_OUTCOME_UNKNOWN', 'DLE_UNAVAILABLE', 'DLE_NOT_LEADER'] as const),
  ...(['DLE_CONNECTION_LOST', 'DLE_OVERLOADED', 'DLE_CLOSED', 'DLE_MEMBER_REMOVED'] as const),
] as const;

/** Clients that write, delete and read all the time, one operation after the other. */
export class Workload {
  readonly problems: string[] = [];
  readonly #history: History;
  readonly #workers: Promise<void>[] = [];
  #stopped = false;
  #stopping: Promise<void> | undefined;

  constructor(cluster: FaultyCluster, history: History, seed: number) {
    this.#history = history;
    const { processes, endpoints } = cluster;
    const clients = Array.from({ length: FOLLOWERS_OF_THE_LEADER }, () => {
      return handsOf(processes.client(endpoints));
    });
    // Nodes that are not members cannot answer.
    const pinned = processes.servers.map(({ address }) => pinnedHands(address));
    const work = (hands: WorkerClients, name: string, number: number) => {
      this.#workers.push(this.#work(hands, name, new SeededRandom(seed * 100 + number)));
    };
    for (const [at, hands] of clients.entries()) work(hands, `client ${at + 1}`, at);
    for (const [at, hands] of pinned.entries()) work(hands, `client at node ${at + 1}`, at + 50);
  }

  /** Waits for the operations in progress and reports those that hang. Idempotent. */
  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  async #stop(): Promise<void> {
    this.#stopped = true;
    const limitMs = 2 * REQUEST_TIMEOUT_MS + 1_000;
    let timer: NodeJS.Timeout | undefined;
    const timeout = new Promise<'hangs'>((resolve) => {
      timer = setTimeout(() => resolve('hangs'), limitMs);
    });
    const end = await Promise.race([Promise.all(this.#workers), timeout]);
    clearTimeout(timer);
    if (end !== 'hangs') return;
    const count = this.#history.underWay;
    this.problems.push(`${count} operations go on ${limitMs} ms after they should have timed out`);
  }

  async #work(hands: WorkerClients, client: string, random: Random): Promise<void> {
    const revisions = new Map<string, number>();
    for (let number = 0; !this.#stopped; number++) {
      const name = `${client.replaceAll(' ', '')}.${number}`;
      const intent = { client, ...draw(random, name, revisions) };
      const bytes = sizeOf(random);
      const level = LEVELS[randomBelow(random, LEVELS.length)]!;
      const outcome = await this.#history.record(intent, async () => {
        const result = await this.#checked(perform(hands, intent, bytes, level), (found) => {
          revisions.set(intent.key, found);
        });
        revisions.set(intent.key, result.found ?? (intent.kind === 'put' ? result.index! : 0));
        return result;
      });
      const isAnswered = outcome === 'ok' || outcome === 'refused';
      if (!isAnswered) revisions.delete(intent.key);
      await rest(isAnswered ? randomBelow(random, MAX_REST_MS) : REST_AFTER_FAILURE_MS);
    }
    await hands.close();
  }

  async #checked(result: Promise<Result>, onConflict: (revision: number) => void): Promise<Result> {
    try {
      return await result;
    } catch (thrown) {
      if (isDleError(thrown, 'DLE_CONFLICT')) onConflict(Number(thrown.details?.revision));
      else if (!isDleError(thrown, ...EXPECTED_CODES)) {
        this.problems.push(`a client got: ${thrown}`);
      }
      throw thrown;
    }
  }
}

/** Draws the next operation of a worker that knows these revisions. */
function draw(
  random: Random,
  name: string,
  revisions: ReadonlyMap<string, number>,
): Omit<Intent, 'client'> {
  const oneOf = (keys: readonly string[]): string => keys[randomBelow(random, keys.length)]!;
  const dice = randomBelow(random, 100);
  if (dice < 12) return { kind: 'put', key: ONCE + name, value: name };
  if (dice < 25) return { kind: 'increment', key: oneOf(COUNTERS), by: 1 + (dice % MAX_STEP) };
  if (dice < 30) return { kind: 'get', key: oneOf(COUNTERS) };
  const isCompared = dice < 70;
  const key = oneOf(isCompared ? COMPARED_KEYS : SHARED_KEYS);
  const action = randomBelow(random, 100);
  if (action >= 60) return { kind: 'get', key };
  // A guessed revision is usually wrong.
  const known = revisions.get(key) ?? (action % 2 === 0 ? 0 : undefined);
  const ifRevision = isCompared && action % 5 > 0 ? known : undefined;
  if (action < 45) return { kind: 'put', key, value: name, ifRevision };
  return { kind: 'del', key, ifRevision };
}

async function perform(
  hands: WorkerClients,
  { kind, key, value, by, ifRevision }: Intent,
  bytes: number,
  level: ReadLevel,
): Promise<Result> {
  if (kind === 'put') return hands.put(key, payloadOf(value!, bytes), ifRevision);
  if (kind === 'del') return hands.del(key, ifRevision);
  if (kind === 'increment') return hands.increment(key, by!);
  if (SHARED_KEYS.includes(key)) {
    const found = await hands.get(key, level);
    return { value: found && nameOfPayload(found) };
  }
  return resultOf(await hands.entry(key, level));
}

/** Returns the result of a get that found `entry`. */
export function resultOf({ value, revision, asOf }: Entry): Result {
  return { value: value && nameOfPayload(value), found: revision, asOf };
}

function handsOf(client: Client): WorkerClients {
  const options = { timeoutMs: REQUEST_TIMEOUT_MS };
  // Half of the conditional writes are repeated until they have a definite result.
  const withCondition = (ifRevision: number | undefined) => {
    if (ifRevision === undefined) return options;
    return { ...options, ifRevision, exactlyOnce: ifRevision % 2 === 0 };
  };
  return {
    put: (key, value, ifRevision) => client.put(key, value, withCondition(ifRevision)),
    del: (key, ifRevision) => client.del(key, withCondition(ifRevision)),
    increment: async (key, by) => numbered(await client.increment(key, by, options)),
    get: (key, level) => client.get(key, { ...options, level }),
    entry: (key, level) => client.entry(key, { ...options, level }),
    close: () => client.close(),
  };
}

function pinnedHands(address: string): WorkerClients {
  const client = new PinnedClient({}, address);
  const timeoutMs = PINNED_WRITE_TIMEOUT_MS;
  return {
    put: (key, value, ifRevision) => {
      if (ifRevision === undefined) return client.put(key, value, timeoutMs);
      const put = { type: 'put', ...newPut(toBytes(key), value), lifetime: 'unlimited' } as const;
      return client.change(put, ifRevision, timeoutMs);
    },
    del: async (key, ifRevision) => {
      if (ifRevision === undefined) return client.del(key, timeoutMs);
      const del = { type: 'delete', key: toBytes(key) } as const;
      const { index, result } = await client.change(del, ifRevision, timeoutMs);
      return { index, existed: result === true };
    },
    increment: async (key, by) => {
      const increment = { type: 'increment', key: toBytes(key), by, ttlMs: undefined } as const;
      const { index, result } = await client.change(increment, undefined, timeoutMs);
      return numbered({ index, value: Number(result) });
    },
    get: (key, level) => client.get(key, PINNED_READ_TIMEOUT_MS, level),
    entry: (key, level) => client.entry(key, PINNED_READ_TIMEOUT_MS, level),
    close: () => client.close(),
  };
}

function numbered({ index, value }: { index: number; value: number }): Result {
  return { index, value: `${value}` };
}

/** Mostly small values, and a few that exceed the buffer of a socket. */
function sizeOf(random: Random): number {
  const dice = randomBelow(random, 1_000);
  if (dice < 5) return 300_000;
  return randomBelow(random, dice < 200 ? 8_000 : 100);
}

function rest(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
