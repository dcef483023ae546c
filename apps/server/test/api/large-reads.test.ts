import { DeferredAnswer, FairTurns, type Rpc } from '@dle/net';
import { getRequest } from '@dle/protocol';
import { SlowLog } from '@dle/redis';
import { expect, it } from 'vitest';
import { RequestMetrics } from '../../src/base/metrics/request-metrics.js';
import type { DiskRead } from '../../src/base/shared/disk-waits.js';
import type { Consensus } from '../../src/cluster/raft/raft-runner.js';
import { ClientApi, type ClientApiComponents } from '../../src/ports/api/client-api.js';
import { CallRouter } from '../../src/ports/redis-calls/call-router.js';
import { ManualTurns } from '../coordination/support/manual-turns.js';
import { ANONYMOUS } from '../support/anonymous-caller.js';

/** Time to read one value, in milliseconds. A value of 8 MiB takes this long on a slow machine. */
const READ_MS = 10;

function startApi() {
  const clock = new ManualTurns();
  const confirmed: (() => void)[] = [];
  let reads = 0;
  const replica = {
    counts: { mayHaveDeadlines: false },
    store: {
      cold: { delaysEntries: false },
      getSync: () => {
        reads++;
        clock.spend(READ_MS);
        return Buffer.from('v');
      },
    },
  };
  const raft = { isLeader: true, core: {}, read: (settle: () => void) => confirmed.push(settle) };
  const inMemory: Pick<DiskRead, 'attempt'> = { attempt: (work) => work() };
  const coordinator = { read: (_: unknown, run: (disk: unknown) => unknown) => run(inMemory) };
  const consensus = { raft, replica, coordinator } as unknown as Consensus;
  const metrics = new RequestMetrics({ clock });
  const turns = new FairTurns({ clock });
  const slowLog = new SlowLog(1);
  const errorMapper = { toClientError: (error: unknown) => error };
  const components = {
    clock,
    consensus: () => consensus,
    runningConsensus: () => undefined,
    metrics,
    turns,
    access: {},
    slowLog,
    errorMapper,
  };
  const api = new ClientApi(
    components as unknown as ClientApiComponents,
    (parts) => new CallRouter(parts),
  );

  const { control, raw } = getRequest(Buffer.from('k'), 'linearizable');
  const key = (raw as readonly Uint8Array[])[0]!;
  /** Sends reads, which the leader then confirms. Each resolves with its error, if it has one. */
  const ask = (rpc: object, length: number): Promise<unknown>[] => {
    const answers = Array.from({ length }, () => api.handle(control, key, rpc as Rpc, ANONYMOUS));
    expect(answers.every((answer) => answer instanceof DeferredAnswer)).toBe(true);
    for (const settle of confirmed.splice(0)) settle();
    return answers.map(
      (answer) => new Promise((resolve) => (answer as DeferredAnswer).onSettled(resolve)),
    );
  };
  return { clock, turns, ask, reads: () => reads };
}

it('reads of large values leave time for heartbeats', async () => {
  const { clock, ask, reads } = startApi();
  const all = ask({}, 20);
  expect(reads()).toBeLessThan(5);
  clock.endTurn();
  await Promise.all(all);
  expect(reads()).toBe(20);
});

it('a client does not wait for the whole pipelines of others', async () => {
  const { clock, turns, ask, reads } = startApi();
  const all = [...ask({}, 256), ...ask({}, 256)];
  let readsBefore = Number.NaN;
  turns.postpone(() => {
    readsBefore = reads();
  });
  clock.endTurn();
  expect(readsBefore).toBeLessThan(10);
  expect(await Promise.all(all)).toEqual(all.map(() => undefined));
});

it('reads nothing more for a connection that was closed', async () => {
  const { clock, ask, reads } = startApi();
  const rpc: { closedReason?: Error } = {};
  const all = ask(rpc, 256);
  rpc.closedReason = new Error('the client has left');
  clock.endTurn();
  expect((await Promise.all(all)).at(-1)).toMatchObject({ code: 'DLE_UNAVAILABLE' });
  expect(reads()).toBeLessThan(5);
});
