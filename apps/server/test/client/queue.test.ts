// @module-tag long

import {
  type Client,
  type JobRun,
  type JobState,
  json,
  type Queue,
  utf8,
  type Worker,
  type WorkOptions,
} from '@dle/client';
import { rounds } from '@dle/common/test-support';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

interface Task {
  readonly n: number;
}

let cluster: VirtualCluster;

beforeEach(async () => {
  cluster = await VirtualCluster.start(3);
});

afterEach(() => cluster.close());

const newClient = (): Client => cluster.newClient();

/** Returns the same queue for each client. */
function queueOf<Clients extends readonly Client[]>(
  ...clients: Clients
): { [At in keyof Clients]: Queue<Task> } {
  return clients.map((client) => client.queue('tasks', json<Task>())) as never;
}

async function listed(queue: Queue<Task>, state?: JobState): Promise<unknown[]> {
  const jobs: unknown[] = [];
  for await (const { job, tries, error, state: where } of queue.list(state)) {
    jobs.push([where, job.n, tries, ...(error === undefined ? [] : [error])]);
  }
  return jobs;
}

/** Acts as if the time of all delayed jobs were over. */
async function makeDue(client: Client, name: string): Promise<void> {
  for await (const { key, value } of client.range({ prefix: `queue/${name}/held/timer-` })) {
    const ready = `queue/${name}/ready/${String(key).split('/').at(-1)}`;
    await client.txn({ do: [{ del: key }, { put: ready, value: value! }] });
  }
}

const QUIET: WorkOptions = { onError: () => {} };

it('starts jobs by priority, then in the order of add', async () => {
  const [queue] = queueOf(newClient());
  for (const n of [1, 2, 3]) await queue.add({ n });
  await queue.add({ n: 4 }, { priority: 0 });
  await queue.add({ n: 5 }, { priority: 9 });
  await Promise.all([6, 7, 8].map((n) => queue.add({ n })));
  const started: number[] = [];
  await using _ = await queue.work(({ n }) => started.push(n));
  await world.until('the jobs', () => started.length === 8);
  expect(started).toEqual([5, 1, 2, 3, 6, 7, 8, 4]);
  await world.until('the end', async () => (await listed(queue)).length === 0);
});

it('adds a job with an id once, also after it is done', async () => {
  const clients = [newClient(), newClient(), newClient()] as const;
  const all = queueOf(...clients);
  const answers = await Promise.all(all.map((queue) => queue.add({ n: 1 }, { id: 'day/1' })));
  expect(answers.map(({ added }) => added).sort()).toEqual([false, false, true]);
  let runs = 0;
  await using _ = await all[0].work(() => ++runs);
  await world.until('the end', async () => (await listed(all[0])).length === 0);
  expect(await all[1].add({ n: 1 }, { id: 'day/1' })).toEqual({ id: 'day/1', added: false });
  expect(runs).toBe(1);
});

it('starts a job with a delay when its time has come', async () => {
  const [queue] = queueOf(newClient());
  const addedAt = world.now;
  await queue.add({ n: 1 }, { delayMs: 700 });
  expect(await listed(queue)).toEqual([['later', 1, 0]]);
  let startedAt: number | undefined;
  await using _ = await queue.work(() => {
    startedAt = world.now;
  });
  await world.until('the job', () => startedAt);
  expect(startedAt! - addedAt).toBeGreaterThanOrEqual(700);
  expect(startedAt! - addedAt).toBeLessThan(1_500);
});

it('starts the jobs whose time has come while there was no worker', async () => {
  const [queue] = queueOf(newClient());
  const count = 250;
  const delayed = Array.from({ length: count }, (_, n) => queue.add({ n }, { delayMs: 1 }));
  await Promise.all(delayed);
  await world.sleep(5_000);
  let started = 0;
  await using _ = await queue.work(() => ++started, { concurrency: 20 });
  await world.until('the jobs', () => started === count);
});

it('measures delays in real time', async () => {
  const [queue] = queueOf(newClient());
  const { id } = await queue.add({ n: 1 }, { delayMs: 3_600_000 });
  expect(((await queue.get(id))!.dueAt! - Date.now()) / 1_000).toBeCloseTo(3_600, 0);
});

it('retries a job, keeps it after its last attempt, and retries it on request', async () => {
  const [queue] = queueOf(newClient());
  await queue.add({ n: 1 });
  await queue.add({ n: 2 });
  const tries: number[] = [];
  const errors: string[] = [];
  let isMended = false;
  const handler = ({ n }: Task, run: { readonly tries: number }): void => {
    if (n === 1) tries.push(run.tries);
    if (n === 1 && !isMended) throw new Error('no paper');
  };
  const onError = (error: unknown, id: string): void => void errors.push(`${id}: ${error}`);
  await using _ = await queue.work(handler, { tries: 3, pauseMs: 10, onError });
  const failed = async () => (await listed(queue, 'failed')).length === 1;
  await world.until('the third failure', failed);
  expect(await listed(queue)).toEqual([['failed', 1, 3, 'no paper']]);
  expect(tries).toEqual([0, 1, 2]);
  expect(errors).toHaveLength(3);
  expect(errors[0]).toMatch(/^auto-\d+: Error: no paper$/);
  isMended = true;
  expect(await queue.retry()).toBe(1);
  await world.until('the end', async () => (await listed(queue)).length === 0);
  expect(tries).toEqual([0, 1, 2, 0]);
});

it('makes each backoff four times as long, up to an hour with 20 % of jitter', async () => {
  const client = newClient();
  const queue = client.queue('pauses', json<Task>());
  const { id } = await queue.add({ n: 1 });
  await using _ = await queue.work(() => Promise.reject(new Error('no')), {
    pauseMs: 600_000,
    ...QUIET,
  });
  for (const minutes of [10, 40, 60]) {
    const dueAt = await world.until('the backoff', async () => (await queue.get(id))?.dueAt);
    const part = (dueAt - Date.now()) / (minutes * 60_000);
    expect(part).toBeGreaterThan(0.99);
    expect(part).toBeLessThanOrEqual(1.2);
    await makeDue(client, 'pauses');
  }
});

it('stores the changes of a handler once, while leaders change and workers come and go', async () => {
  const clients = [newClient(), newClient(), newClient()] as const;
  const all = queueOf(...clients);
  const key = 'sum';
  const count = rounds(300);
  let expected = 0;
  const adding = (async () => {
    for (let n = 1; n <= count; n++) {
      await all[0].add({ n }, { id: `${n}` });
      expected += n;
    }
  })();
  const start = (at: number): Promise<Worker<Task>> =>
    all[at]!.work(
      async ({ n }, { done }) => {
        done({ increment: key, by: n });
        if (n % 10 === 0) await world.sleep(5);
      },
      { concurrency: 5, ...QUIET },
    );
  const workers = await Promise.all([start(0), start(1), start(2)]);
  for (let round = 0; round < 3; round++) {
    const leader = await cluster.leader();
    await cluster.stopNode(leader);
    await cluster.leader();
    await cluster.startNode(leader);
    await workers[round]!.close({ timeoutMs: 0 });
    workers[round] = await start(round);
  }
  await adding;
  await world.until('the end', async () => (await listed(all[0])).length === 0);
  expect(Number(await clients[1].get(key))).toBe(expected);
  await Promise.all(workers.map((worker) => worker.close()));
});

it('gives jobs back at once when a worker closes', async () => {
  const [mine, other] = queueOf(newClient(), newClient());
  await mine.add({ n: 1 });
  let signal: AbortSignal | undefined;
  const worker = await mine.work((_, run) => {
    signal = run.signal;
    return new Promise(() => {});
  });
  await world.until('the job', () => signal);
  expect(await listed(mine)).toEqual([['running', 1, 0]]);
  await worker.close({ timeoutMs: 10 });
  expect(signal!.aborted).toBe(true);
  expect(await listed(mine)).toEqual([['ready', 1, 0]]);
  let attemptsBefore: number | undefined;
  await using _ = await other.work((_job, { tries }) => {
    attemptsBefore = tries;
  });
  await world.until('the second worker', () => attemptsBefore);
  expect(attemptsBefore).toBe(0);
});

it('another worker gets the jobs of a client that was closed', async () => {
  const client = newClient();
  const [lost, other] = queueOf(client, newClient());
  await other.add({ n: 1 });
  let hasStarted = false;
  await lost.work(() => {
    hasStarted = true;
    return new Promise(() => {});
  }, QUIET);
  await world.until('the job', () => hasStarted);
  const tries: number[] = [];
  await using _ = await other.work((_job, run) => tries.push(run.tries));
  await client.close();
  await world.until('the second worker', () => tries.length > 0);
  expect(tries).toEqual([0]);
});

it('takes no jobs while the queue is paused', async () => {
  const [queue] = queueOf(newClient());
  const started: number[] = [];
  await using _ = await queue.work(({ n }) => started.push(n));
  await queue.pause();
  await queue.add({ n: 1 });
  await world.sleep(5_000);
  expect(started).toEqual([]);
  await queue.resume();
  await world.until('the job', () => started.length > 0);
});

it('takes no further job if the queue is paused, or the worker closed, while one runs', async () => {
  const [queue, other] = queueOf(newClient(), newClient());
  for (const n of [1, 2, 3]) await queue.add({ n });
  const started: number[] = [];
  const worker = await queue.work(async ({ n }) => {
    started.push(n);
    if (n === 1) await other.pause();
    else void worker.close();
  });
  const isFirstDone = async () => (await listed(other)).length === 2;
  await world.until('the end of the first job', isFirstDone);
  await world.sleep(5_000);
  expect(started).toEqual([1]);
  await other.resume();
  await world.until('the end of the worker', () => worker.signal.aborted);
  await worker.close();
  expect(started).toEqual([1, 2]);
  expect(await listed(other)).toEqual([['ready', 3, 0]]);
});

it('removes jobs in every state and frees their ids', async () => {
  const [queue] = queueOf(newClient());
  await queue.add({ n: 1 }, { id: 'one' });
  const { id } = await queue.add({ n: 2 }, { delayMs: 60_000 });
  expect([await queue.remove('one'), await queue.remove(id), await queue.remove('one')]).toEqual([
    true,
    true,
    false,
  ]);
  expect(await listed(queue)).toEqual([]);
  expect(await queue.add({ n: 1 }, { id: 'one' })).toEqual({ id: 'one', added: true });
});

it('removes a job that changes its state meanwhile', async () => {
  const [client, other] = [newClient(), newClient()];
  const queue = client.queue('moving', json<Task>());
  await queue.add({ n: 1 }, { id: 'one', delayMs: 600_000 });
  // Its time comes when `remove` has found it.
  const txn = client.txn.bind(client);
  client.txn = async (...parts) => {
    client.txn = txn;
    const answer = await txn(...parts);
    await makeDue(other, 'moving');
    return answer;
  };
  expect(await queue.remove('one')).toBe(true);
  expect(await listed(queue)).toEqual([]);
});

it('lists the jobs behind one that cannot be decoded, and names that one', async () => {
  const client = newClient();
  await client.queue('mixed', utf8).add('no JSON', { id: 'bad' });
  const queue = client.queue('mixed', json<Task>());
  await queue.add({ n: 1 });
  const jobs = await Array.fromAsync(queue.list());
  const [bad, good] = jobs;
  expect([bad!.id, good!.job]).toEqual(['bad', { n: 1 }]);
  expect(() => bad!.job).toThrow(/bad/);
});

it('throws for changes that a handler passes after it has ended', async () => {
  const [queue] = queueOf(newClient());
  await queue.add({ n: 1 }, { id: 'hasty' });
  let run: JobRun | undefined;
  const worker = await queue.work((_job, given) => {
    run = given;
  });
  const { done } = await world.until('the job', () => run);
  await worker.close();
  expect(() => done({ increment: 'too late' })).toThrow(/job hasty: .* not stored/);
});

it('throws for changes that a handler passes after its time limit', async () => {
  const [queue] = queueOf(newClient());
  await queue.add({ n: 1 }, { jobTimeoutMs: 1_000 });
  const late = vi.fn((run: JobRun) => run.done({ increment: 'too late' }));
  await queue.work((_job, run) => world.sleep(1_500).then(() => late(run)), { onError: () => {} });
  const { value } = await world.until('the call', () => late.mock.results[0]);
  expect(value).toMatchObject({ code: 'DLE_CLOSED', cause: { code: 'DLE_TIMEOUT' } });
});

it('a job with changes that the cluster refuses fails with the reason', async () => {
  const [queue] = queueOf(newClient());
  await queue.add({ n: 1 });
  const twice = { increment: 'refused' };
  const handler = (_: Task, { done }: { done: (...changes: never[]) => void }): void =>
    done(twice as never, twice as never);
  await using _ = await queue.work(handler, { tries: 1, ...QUIET });
  const [job] = await world.until('the failure', async () => {
    const jobs = await listed(queue, 'failed');
    return jobs.length > 0 ? jobs : undefined;
  });
  expect(String(job)).toContain('only once');
});

it('says which options are wrong', async () => {
  const client = newClient();
  expect(() => client.queue('a/b', json())).toThrow(/name of a queue/);
  const [queue] = queueOf(client);
  await expect(queue.add({ n: 1 }, { priority: 10 })).rejects.toThrow(/0 to 9/);
  await expect(queue.add({ n: 1 }, { delayMs: 1e20 })).rejects.toThrow(/delayMs must be/);
  await expect(queue.add({ n: 1 }, { id: '' })).rejects.toThrow(/id must be/);
  await expect(queue.add({ n: 1 }, { delay: 5 } as never)).rejects.toThrow(/delay/);
  await expect(queue.work(() => {}, { concurrency: 0 })).rejects.toThrow(/concurrency/);
  await expect(queue.work(undefined as never)).rejects.toThrow(/handler/);
});

it('goes on after errors without a text, and after an error of onError', async () => {
  const [queue] = queueOf(newClient());
  const thrown = [Object.create(null), undefined, Object.assign(new Error(), { message: 5 })];
  for (const n of thrown.keys()) await queue.add({ n });
  const handler = ({ n }: Task): never => {
    throw thrown[n];
  };
  const onError = (): never => {
    throw new Error('no log');
  };
  await using _ = await queue.work(handler, { tries: 1, onError });
  const failed = await world.until('the failures', async () => {
    const jobs = await listed(queue, 'failed');
    return jobs.length === thrown.length ? jobs : undefined;
  });
  expect(failed).toMatchObject([
    ['failed', 0, 1, 'an error without a text'],
    ['failed', 1, 1, 'undefined'],
    ['failed', 2, 1, '5'],
  ]);
});

it('goes on after all keys of the queue were deleted', async () => {
  const client = newClient();
  const [queue] = queueOf(client);
  const started: number[] = [];
  await using _ = await queue.work(({ n }) => started.push(n));
  await client.deleteRange({ prefix: 'queue/tasks/' });
  await queue.add({ n: 1 });
  await world.until('the job', () => started.length > 0);
});

it('goes on after the cluster could not be reached for longer than a session lives', async () => {
  const client = cluster.newClient({ requestTimeoutMs: 2_000 });
  const [queue, other] = queueOf(client, newClient());
  const started: number[] = [];
  await using _ = await queue.work(({ n }) => started.push(n), { concurrency: 3, ttlMs: 5_000 });
  const away = [1, 2];
  await Promise.all(away.map((id) => cluster.stopNode(id)));
  await world.sleep(12_000);
  await Promise.all(away.map((id) => cluster.startNode(id)));
  await cluster.leader();
  await other.add({ n: 1 });
  await world.until('the job', () => started.length > 0);
});

it('lists jobs that are too large for one call', async () => {
  const queue = newClient().queue('large', utf8);
  const job = 'x'.repeat(5_000_000);
  for (const _ of [1, 2, 3]) await queue.add(job);
  let count = 0;
  for await (const found of queue.list()) count += Number(found.job === job);
  expect(count).toBe(3);
});
