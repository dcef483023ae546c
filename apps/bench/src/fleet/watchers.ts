import { setTimeout } from 'node:timers/promises';
import type { Client } from '@dle/client';
import { warmUp } from '../comparer.js';
import { DURABILITY } from '../dle-cluster.js';
import { drive, type Operate, type Round } from '../drive.js';
import { inTurns, summarizeOutcome } from '../in-turns.js';
import { etcdTargets } from '../rows.js';
import { count } from '../table.js';
import { VALUE_BYTES } from '../workload.js';
import type { Fleet, Results } from './fleet.js';

const WATCHERS = 1_000;
const PREFIX = 'watched/';
const KEY = `${PREFIX}key`;
const CHANGES_A_ROUND = 4;
/** The pause between two changes, so that all watchers are waiting again. */
const REST_MS = 100;
const COMPILE_MS = 2_500;

/** Measures the time from the start of a put until the last of many watchers has the change. */
export async function measureWatchers(fleet: Fleet, { rows, targets }: Results): Promise<void> {
  const { components, client, options, share } = fleet;
  const { signal } = components;
  const watchers = fleet.scaled(WATCHERS);
  const operation = `one change to ${count(watchers)} watchers`;
  await fleet.writeUntil();
  const [go, probe] = [await fleet.etcd(), await fleet.probe()];
  const once = { inFlight: 1, count: 1, connections: watchers, signal };
  const rested = (change: () => Promise<Round>) => async (changes: number) => {
    const latenciesMs = new Float64Array(changes);
    for (let at = 0; at < changes; at++) {
      await setTimeout(REST_MS * share, undefined, { signal });
      latenciesMs[at] = (await change()).latenciesMs[0]!;
    }
    return { latenciesMs, elapsedMs: latenciesMs.reduce((sum, ms) => sum + ms) };
  };
  await probe.withConnections(watchers, () =>
    fleet.withClients(watchers, async (clients) => {
      const change = await watchWith(clients, client);
      const many = { ...once, count: options.operations };
      await warmUp((maxMs) => drive(change, { ...many, maxMs }), COMPILE_MS * share);
      const outcome = await inTurns(components, {
        name: operation,
        subject: rested(() => drive(change, once)),
        limit: rested(() => drive(() => probe.broadcast(watchers), once)),
        fastestPeer: go && rested(() => go.drive('watch', once)),
        warmUp: CHANGES_A_ROUND,
        round: CHANGES_A_ROUND,
        rounds: options.rounds,
      });
      const durability = DURABILITY.put;
      const row = { operation, inFlight: 1, durability, ...summarizeOutcome(outcome) };
      rows.push(row);
      const faster = { relation: '>', value: 1, unit: '×' } as const;
      targets.push(...etcdTargets(`${operation}, speed relative to`, row, faster));
    }),
  );
}

/**
 * Starts a watch with each of `watchers`, which ends when that client is closed. Returns an
 * operation that changes a key and waits until all of them have the change.
 */
async function watchWith(watchers: readonly Client[], writer: Client): Promise<Operate> {
  const value = new Uint8Array(VALUE_BYTES).fill(1);
  // A put that took effect twice would reach each watcher twice.
  const put = () => writer.put(KEY, value);
  const { index: after } = await put();
  let missing = 0;
  let reached = (): void => {};
  const failed = Promise.all(
    watchers.map(async (watcher) => {
      for await (const { changes } of watcher.watch({ prefix: PREFIX }, { after })) {
        missing -= changes.length;
        if (missing === 0) reached();
      }
    }),
  ).then(() => Promise.reject(new Error('the watches have ended')));
  // The watches also end when their clients are closed. No change waits for them then.
  failed.catch(() => {});
  return () => {
    missing = watchers.length;
    const delivered = new Promise<void>((resolve) => {
      reached = resolve;
    });
    return Promise.race([Promise.all([delivered, put()]), failed]);
  };
}
