import { type ChildProcess, fork } from 'node:child_process';
import { type Client, type JobState, json, type Queue } from '@dle/client';
import { isDleError, SeededRandom } from '@dle/common';
import { randomBelow } from '@dle/common/internal';
import type { FromWorker, TestJob, ToWorker } from '@dle/harness';
import { QUEUE_WORKER } from '@dle/harness';
import type { FaultyCluster } from './faulty-cluster.js';
import { APART, Loops, rest } from './loops.js';

/** Prefix of the keys of all queues. */
export const QUEUES = 'queue/';
const QUEUE = 'jobs';
const RESULTS = `${APART}result/`;
const WORKERS = 3;
const TRIES = 2;
const SESSION_TTL_MS = 5_000;
/** How long after the end of a killed worker's session its job may start again. */
const LATE_MS = 8_000;
/** Timeout that includes changes of the leader, and the tries of a job that kills its worker. */
const LIMIT_MS = 90_000;
const MAX_REST_MS = 1_500;
const MAX_PAUSE_MS = SESSION_TTL_MS + 3_000;
const ADD_REST_MS = 20;
/** Number of the job that kills its workers. */
const KILLER = 20;
/** A worker waits up to ten seconds for its jobs, and then for the cluster. */
const END_MS = 40_000;

/** Processes that run jobs while they are paused, killed and cut off at random times. */
export class QueueWorkers {
  readonly problems: string[] = [];
  readonly #cluster: FaultyCluster;
  readonly #client: Client;
  readonly #queue: Queue<TestJob>;
  readonly #random: SeededRandom;
  readonly #added = new Set<string>();
  readonly #workers = new Set<ChildProcess>();
  readonly #loops = new Loops(this.problems);
  #isEnding = false;
  #onKept: (worker: ChildProcess, tries: number) => void = () => {};
  readonly #killAll = (): void => {
    this.#isEnding = true;
    for (const worker of this.#workers) worker.kill('SIGKILL');
  };

  constructor(cluster: FaultyCluster, seed: number) {
    this.#cluster = cluster;
    this.#client = cluster.processes.client(cluster.endpoints);
    this.#queue = this.#client.queue(QUEUE, json<TestJob>());
    this.#random = new SeededRandom(seed * 100 + 80);
    process.once('exit', this.#killAll);
    for (let worker = 0; worker < WORKERS; worker++) this.#start();
    let number = 0;
    this.#loops.run(() => {
      number++;
      return this.#add({ name: `${number}`, kind: number === KILLER ? 'kill' : 'count' });
    });
    this.#loops.run(() => this.#disturb());
  }

  /** Checks after all faults that each job is done once, and that no job is left. */
  async finish(): Promise<void> {
    await this.#loops.end();
    for (const worker of this.#workers) worker.kill('SIGCONT');
    await this.#checkAll();
    await this.#killKeeper();
    await this.#checkAll();
    await this.#endAll();
    const left = await this.#names(['ready', 'later', 'running']);
    if (left.length > 0) this.problems.push(`jobs that are left: ${left}`);
  }

  async close(): Promise<void> {
    await this.#loops.end();
    this.#killAll();
    process.off('exit', this.#killAll);
    await this.#client.close();
  }

  #start(): void {
    const args = [QUEUE, RESULTS, `${TRIES}`, ...this.#cluster.endpoints];
    const worker = fork(QUEUE_WORKER, args, { execArgv: [] });
    this.#workers.add(worker);
    worker.on('message', (message: FromWorker) => {
      if (message.type === 'keeps') this.#onKept(worker, message.tries);
      else this.problems.push(`a worker of a queue: ${message.text}`);
    });
    worker.on('exit', () => {
      this.#workers.delete(worker);
      if (!this.#isEnding) this.#start();
    });
  }

  /** Adds a job. Repeats this until the cluster has answered, which adds the job once. */
  async #add(job: TestJob): Promise<void> {
    const { name } = job;
    const delayMs = randomBelow(this.#random, 10) === 0 ? randomBelow(this.#random, 2_000) : 0;
    const options = { id: name, delayMs, priority: randomBelow(this.#random, 10) };
    while (!this.#added.has(name) && !this.#loops.isOver) {
      try {
        await this.#queue.add(job, options);
        this.#added.add(name);
      } catch (thrown) {
        if (!isDleError(thrown)) throw thrown;
      }
    }
    await rest(ADD_REST_MS);
  }

  /** Pauses a worker, kills it, or cuts it off from the cluster. */
  async #disturb(): Promise<void> {
    await rest(randomBelow(this.#random, MAX_REST_MS));
    const all = [...this.#workers];
    const worker = all[randomBelow(this.#random, all.length)];
    if (worker === undefined) return;
    const ms = randomBelow(this.#random, MAX_PAUSE_MS);
    const dice = randomBelow(this.#random, 10);
    if (dice === 0) worker.kill('SIGKILL');
    else if (dice < 5) tell(worker, { type: 'cutOff', ms });
    else {
      worker.kill('SIGSTOP');
      // Another worker may be disturbed in the meantime.
      void rest(ms).then(() => worker.kill('SIGCONT'));
    }
  }

  /** Waits until all jobs are done or have failed, and checks their results. */
  async #checkAll(): Promise<void> {
    await this.#cluster.processes.eventually(
      'the end of all jobs',
      async () => {
        for await (const { id, job, tries } of this.#queue.list('failed')) {
          // A worker that died has used up a try of all its jobs.
          if (job.kind !== 'kill') await this.#queue.retry(id);
          else if (tries !== TRIES) this.problems.push(`job ${id} has failed after ${tries} tries`);
        }
        const left = await this.#names(['ready', 'later', 'running']);
        // A job that moves meanwhile is in none of the lists.
        const ended = new Set([
          ...(await this.#results()).keys(),
          ...(await this.#names(['failed'])),
        ]);
        const isOver = left.length === 0 && [...this.#added].every((name) => ended.has(name));
        return isOver ? true : undefined;
      },
      LIMIT_MS,
    );
    const failed = new Set(await this.#names(['failed']));
    const results = await this.#results();
    for (const name of this.#added) {
      const result = results.get(name);
      if (result !== (failed.has(name) ? undefined : '1')) {
        this.problems.push(`the result of job ${name} was stored ${result ?? 0} times`);
      }
    }
    if (results.size === 0) this.problems.push('no job is done');
  }

  /** Returns how often the result of each job was stored. */
  async #results(): Promise<ReadonlyMap<string, string>> {
    const results = new Map<string, string>();
    for await (const { key, value } of this.#client.range({ prefix: RESULTS })) {
      results.set(`${key}`.slice(RESULTS.length), `${value}`);
    }
    return results;
  }

  /** Kills a worker that has a job, and checks that another worker gets the job in time. */
  async #killKeeper(): Promise<void> {
    await this.#queue.add({ name: 'kept', kind: 'keep' });
    const victim = await this.#kept(0);
    const term = await this.#cluster.term();
    const killedAt = performance.now();
    victim.kill('SIGKILL');
    await this.#kept(1);
    const tookMs = performance.now() - killedAt;
    if (tookMs > SESSION_TTL_MS + LATE_MS && (await this.#cluster.term()) === term) {
      this.problems.push(`the job of a killed worker started after ${tookMs.toFixed(0)} ms`);
    }
  }

  /** Resolves with the worker that has the job that is kept, after this number of failed tries. */
  async #kept(tries: number): Promise<ChildProcess> {
    let found: ChildProcess | undefined;
    this.#onKept = (worker, failed) => {
      if (failed === tries) found = worker;
    };
    return this.#cluster.processes.eventually(`try ${tries} of a job`, async () => found, LIMIT_MS);
  }

  async #names(states: readonly JobState[]): Promise<string[]> {
    const names: string[] = [];
    for (const state of states) {
      for await (const { job } of this.#queue.list(state)) names.push(job.name);
    }
    return names;
  }

  async #endAll(): Promise<void> {
    this.#isEnding = true;
    const ends = [...this.#workers].map(async (worker) => {
      const end = new Promise((resolve) => worker.once('exit', resolve));
      tell(worker, { type: 'end' });
      const code = await Promise.race([end, rest(END_MS).then(() => 'late')]);
      if (code !== 0) this.problems.push(`a worker of a queue was to end: ${code}`);
    });
    await Promise.all(ends);
  }
}

/** Does nothing if the process was killed. */
function tell(worker: ChildProcess, message: ToWorker): void {
  if (worker.connected) worker.send(message, () => {});
}
