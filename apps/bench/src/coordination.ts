import { setTimeout } from 'node:timers/promises';
import type { Client } from '@dle/client';
import { isDleError, toBytes } from '@dle/common';
import { untilAborted } from '@dle/common/internal';
import { ProcessCluster } from '@dle/server/testing';
import { atRate } from './at-rate.js';
import type { Comparer } from './comparer.js';
import { DURABILITY } from './dle-cluster.js';
import type { Operate } from './drive.js';
import type { BenchComponents } from './in-turns.js';
import { breathe } from './interruption.js';
import { usageOf } from './process-usage.js';
import type { Row } from './rows.js';
import { median } from './summary.js';
import { type Bound, below, type Target, target } from './targets.js';
import { untilKnown } from './until-known.js';
import { keyText, RANGE, type Records } from './workload.js';

const IN_FLIGHT = 256;
/** Time until the runtime has compiled the code that only these calls use. */
const WARM_UP_MS = 4_000;
const COUNTER = 'bench/counter';

const CHANGES_PER_SECOND = 10_000;
const WATCHERS = 10;
/** For how many rounds keys are changed, and how many of the first rounds are not counted. */
const WATCHED_ROUNDS = 6;
const UNCOUNTED_ROUNDS = 2;
const HAND_OVERS = 200;
/** Number of idle watches, and of idle sessions. */
const IDLE = 10_000;
/**
 * A watch renews its request every 30 s, and more often in its first 30 s. The measurement begins
 * after that time and takes as long.
 */
const IDLE_MS = 31_000;
/** Shorter rounds are a trial of the benchmark itself, with few watches and hand-overs. */
const SHORT_ROUND_MS = 500;
const TRIAL_HAND_OVERS = 10;
const OPENED_AT_ONCE = 500;

const BYTES_PER_MB = 1e6;

/** Explains the columns of these rows. */
export const COORDINATION_NOTES: readonly string[] = [
  'Conditional writes and increments: the limit is a plain put with as many in flight. etcd runs a',
  `transaction with one condition. Range: ${RANGE.toLocaleString('en-US')} entries. Its limit is a get.`,
];

export interface CoordinationParts {
  readonly cluster: ProcessCluster;
  readonly client: Client;
  readonly comparer: Comparer;
  readonly records: Records;
  readonly roundMs: number;
}

/** Measures conditional writes, counters, ranges, watches and locks. */
export class CoordinationBench {
  readonly #components: BenchComponents;
  readonly #parts: CoordinationParts;
  readonly #isTrial: boolean;

  constructor(components: BenchComponents, parts: CoordinationParts) {
    this.#components = components;
    this.#parts = parts;
    this.#isTrial = parts.roundMs < SHORT_ROUND_MS;
  }

  async *rows(): AsyncGenerator<Row> {
    const { client, comparer, records } = this.#parts;
    const plain: Operate = (at) => client.put(key(records, at), records.value(at));
    const writes = { inFlight: IN_FLIGHT, limit: plain, compileMs: WARM_UP_MS };
    const counted = 'flushed to the device by a majority, once';
    yield await comparer.row({
      operation: 'put ifRevision',
      durability: DURABILITY.put,
      subject: this.#conditional(),
      etcd: 'put-if',
      ...writes,
    });
    yield await comparer.row({
      operation: 'increment of one key',
      durability: counted,
      subject: () => client.increment(COUNTER),
      etcd: 'transact',
      ...writes,
    });
    yield await comparer.row({
      operation: `range of ${RANGE.toLocaleString('en-US')}`,
      inFlight: 1,
      durability: DURABILITY.get,
      subject: () => this.#range(),
      limit: (at) => client.get(key(records, at)),
      etcd: 'range',
      compileMs: WARM_UP_MS,
    });
  }

  /**
   * Returns puts with the current revision as their condition. Concurrent puts have different keys.
   */
  #conditional(): Operate {
    const { client, records } = this.#parts;
    // These keys have no plain puts, which would change the revisions.
    const keys = Array.from({ length: records.count }, (_, at) => toBytes(`when${keyText(at)}`));
    const revisions = new Uint32Array(records.count);
    return async (at) => {
      const record = at % records.count;
      const ifRevision = revisions[record]!;
      const value = records.value(at);
      try {
        revisions[record] = (await client.put(keys[record]!, value, { ifRevision })).index;
      } catch (thrown) {
        // An earlier attempt has taken effect, and its time has run out.
        if (!isDleError(thrown, 'DLE_CONFLICT')) throw thrown;
        revisions[record] = Number(thrown.details?.revision);
      }
    };
  }

  async #range(): Promise<void> {
    let count = 0;
    for await (const _ of this.#parts.client.range({ prefix: 'key-' }, { limit: RANGE })) count++;
    if (count !== RANGE) throw new Error(`a range of ${count}, not ${RANGE}`);
  }

  /**
   * Measures the time from the acknowledgement of a change until the last of several watchers gets
   * it.
   */
  async delivery(): Promise<Target> {
    const { cluster, client, records, roundMs } = this.#parts;
    const uncounted = (UNCOUNTED_ROUNDS * roundMs * CHANGES_PER_SECOND) / 1_000;
    const acknowledged = new Map<number, number>();
    const delivered = new Map<number, number>();
    const { signal } = this.#components;
    const { index: after } = await untilKnown(() => client.put('watched/first', ''));
    const watchers = Array.from({ length: WATCHERS }, () => cluster.client());
    const watch = async (watcher: Client): Promise<void> => {
      for await (const { changes } of watcher.watch({ prefix: 'watched/' }, { after })) {
        const now = performance.now();
        for (const { revision } of changes) delivered.set(revision, now);
        if (changes.some(({ type }) => type === 'del')) return;
      }
    };
    const put: Operate = async (at) => {
      const change = () => client.put(`watched/${at % 1_000}`, records.value(at));
      const { index } = await untilKnown(change);
      if (at >= uncounted) acknowledged.set(index, performance.now());
    };
    const change = async (): Promise<void> => {
      const isOver = (ms: number): boolean => ms >= WATCHED_ROUNDS * roundMs;
      const { failure } = await atRate(put, { rate: CHANGES_PER_SECOND, isOver, signal });
      if (failure !== undefined) throw failure;
      await untilKnown(() => client.del('watched/first'));
    };
    try {
      await untilAborted(signal, Promise.all([...watchers.map(watch), change()]));
    } finally {
      await Promise.all(watchers.map((watcher) => watcher.close()));
    }
    const latencies = [...acknowledged].map(([revision, at]) =>
      Math.max(0, (delivered.get(revision) ?? Number.POSITIVE_INFINITY) - at),
    );
    const p99 = latencies.sort((one, other) => one - other)[Math.floor(latencies.length * 0.99)];
    const what = `commit to delivery, p99, ${CHANGES_PER_SECOND} changes/s to ${WATCHERS} watchers`;
    return target(what, undefined, below(10, 'ms'), p99);
  }

  /** Measures the time from the release of a lock until the next waiting client has it. */
  async handOver(): Promise<Target> {
    const { cluster, client, records } = this.#parts;
    const [one, other] = [cluster.client(), cluster.client()];
    const handOvers: number[] = [];
    const puts: number[] = [];
    const rounds = this.#isTrial ? TRIAL_HAND_OVERS : HAND_OVERS;
    let held = await one.lock('bench/lock');
    for (let round = 0; round < rounds; round++) {
      await breathe(this.#components.signal);
      const next = (round % 2 === 0 ? other : one).lock('bench/lock');
      const began = performance.now();
      await untilKnown(() => client.put(key(records, round), records.value(round)));
      puts.push(performance.now() - began);
      // The request of the other client is waiting at the leader by now.
      const released = performance.now();
      const release = held.release();
      held = await next;
      handOvers.push(performance.now() - released);
      await release;
    }
    await held.release();
    await Promise.all([one.close(), other.close()]);
    const bound: Bound = { relation: '≤', value: 3, unit: '×' };
    const what = 'hand-over of a lock relative to a single put, medians';
    return target(what, undefined, bound, median(handOvers) / median(puts));
  }

  /** Measures the cost of idle watches and sessions for each node. */
  async idle(): Promise<Target[]> {
    // Use new nodes, because the others have free memory from the previous measurements.
    const cluster = await ProcessCluster.create();
    try {
      cluster.startAll();
      await untilAborted(this.#components.signal, cluster.leader());
      return await this.#idleAt(cluster);
    } finally {
      await cluster.destroy();
    }
  }

  async #idleAt(cluster: ProcessCluster): Promise<Target[]> {
    const client = cluster.client();
    const { roundMs } = this.#parts;
    const [idle, idleMs] = this.#isTrial ? [OPENED_AT_ONCE, 4 * roundMs] : [IDLE, IDLE_MS];
    const rest = () => setTimeout(idleMs, undefined, { signal: this.#components.signal });
    const before = cluster.servers.map(({ pid }) => usageOf(pid));
    const stop = new AbortController();
    const watches: Promise<unknown>[] = [];
    const failures: unknown[] = [];
    for (let opened = 0; opened < idle; opened += OPENED_AT_ONCE) {
      await breathe(this.#components.signal);
      const some = Array.from({ length: OPENED_AT_ONCE }, (_, at) => opened + at);
      await Promise.all(some.map(() => client.session()));
      for (const at of some) {
        const changes = client.watch({ prefix: `idle/${at}/` }, { signal: stop.signal });
        const ended = changes.next().catch((thrown: unknown) => {
          if (!stop.signal.aborted) failures.push(thrown);
        });
        watches.push(ended);
      }
    }
    await rest();
    const begun = cluster.servers.map(({ pid }) => usageOf(pid));
    await rest();
    const after = cluster.servers.map(({ pid }) => usageOf(pid));
    stop.abort();
    await Promise.all(watches);
    await client.close();
    if (failures.length > 0) throw failures[0];
    const most = (figure: (node: number) => number | undefined): number | undefined => {
      const all = cluster.servers.map((_, node) => figure(node));
      return all.includes(undefined) ? undefined : Math.max(...(all as number[]));
    };
    // Most of the memory is garbage of renewed requests, which V8 collects late.
    const bytes = most((node) => {
      const [then, now] = [before[node], after[node]];
      return then && now && (now.bytes - then.bytes) / BYTES_PER_MB;
    });
    const share = most((node) => {
      const [then, now] = [begun[node], after[node]];
      return then && now && ((now.cpuMs - then.cpuMs) / idleMs) * 100;
    });
    const what = `${idle.toLocaleString('en-US')} idle watches and sessions`;
    return [
      target(`${what}: memory of a node`, undefined, below(200, 'MB'), bytes),
      target(`${what}: share of a core`, undefined, { relation: '<', value: 5, unit: '%' }, share),
    ];
  }
}

function key(records: Records, at: number): Uint8Array {
  return records.key(at % records.count);
}
