import { Client, json, type Queue } from '@dle/client';
import { isDleError, silentLogger } from '@dle/common';
import { Dice } from '@dle/common/testing';
import { isolated, type Life } from '@dle/virtual';
import { Coverage } from '../checks/coverage.js';
import { RunHistory } from '../checks/run-history.js';
import { isServing } from '../cluster/at-rest.js';
import { SimCluster } from '../cluster/sim-cluster.js';
import { drawColdness, drawPlan } from '../plan.js';
import { drawThresholds, withThresholds } from '../thresholds.js';

const ADDED = 40;
/** So many of these jobs add another one when they are done. */
const FOLLOWERS = 8;
const JOBS = ADDED + FOLLOWERS;
/** A job stores the stack, whose real size would depend on the path of the checkout. */
const FAILURE = Object.assign(new Error('the first attempt fails'), { stack: 'Error: at work' });
const WORKERS = 3;
const FIRST_HOST = 400;
const SESSION_MS = 5_000;
const FAULTS = ['kill', 'pause', 'cutOff', 'killLeader'] as const;
/** Each fault happens twice, one after the other with this pause. */
const BETWEEN_FAULTS_MS = 1_500;
const LONGEST_MS = 120_000;

interface Program {
  readonly life: Life;
  readonly client: Client;
  readonly queue: Queue<number>;
  readonly sleep: (ms: number) => Promise<void>;
}

/** Three nodes, a program that adds jobs, and workers that count each job in a key of its own. */
class QueueRun {
  /** How often the handlers have begun. */
  starts = 0;
  readonly errors: unknown[] = [];
  readonly #dice: Dice;
  readonly #cluster: SimCluster;
  readonly #workers: Life[] = [];

  constructor(seed: number) {
    const dice = new Dice(seed, 0);
    const drawn = { ...drawPlan(dice, new Dice(seed, 1)), ...drawColdness(new Dice(seed, 5)) };
    // Sessions last seconds, which would be very many events with the usual heartbeats.
    const options = { ...drawn.options, electionTimeoutMs: 1_000, heartbeatIntervalMs: 200 };
    const parts = { dice, runHistory: new RunHistory(undefined), coverage: new Coverage() };
    const tuning = { ...drawn.tuning, core: { ...drawn.tuning.core, diskTimeoutMs: 10_000 } };
    // Delays end by the wall clock of the leader.
    const plan = { ...drawn, nodes: 3, spares: 0, options, tuning, wallOffsetMs: 2_000 };
    this.#dice = dice;
    this.#cluster = new SimCluster({ ...parts, wrapDisk: (vfs) => vfs }, plan);
  }

  /** Returns the counts when the queue is empty, or nothing if that takes too long. */
  async run(): Promise<readonly string[] | undefined> {
    const cluster = this.#cluster;
    const { time } = cluster;
    cluster.calmDown();
    await time.settle();
    await time.proceedUntil(() => isServing(cluster, 0) || time.now > LONGEST_MS);
    for (let at = 0; at < WORKERS; at++) this.#startWorker(at);
    for (const [at, fault] of [...FAULTS, ...FAULTS].entries()) {
      const afterMs = (at + this.#dice.within(0.5, 1.5)) * BETWEEN_FAULTS_MS;
      cluster.schedule(afterMs, () => this.#inject(fault, at >= FAULTS.length));
    }
    let counts: readonly string[] | undefined;
    void this.#produce().then((found) => {
      counts = found;
    });
    await time.settle();
    await time.proceedUntil(() => counts !== undefined || time.now > LONGEST_MS);
    return counts;
  }

  #program(host: number): Program {
    const cluster = this.#cluster;
    const life = cluster.makeLife();
    const { clock } = life;
    const sockets = cluster.network.socketsOf(life, host);
    const client = new Client(
      { clock, random: this.#dice.random, logger: silentLogger, sockets },
      { endpoints: cluster.machines.map(({ address }) => address) },
    );
    const sleep = (ms: number) => new Promise<void>((resolve) => clock.setTimer(resolve, ms));
    return { life, client, queue: client.queue('jobs', json<number>()), sleep };
  }

  async #produce(): Promise<readonly string[]> {
    const { client, queue, sleep } = this.#program(FIRST_HOST + WORKERS);
    for (let job = 0; job < ADDED; job++) {
      const options = { id: `${job}`, priority: job % 10, delayMs: job % 5 === 0 ? 1_000 : 0 };
      await persist(sleep, () => queue.add(job, options));
      await sleep(200);
    }
    // Late ends of lost workers would count a job again.
    const count = () => client.getMany(Array.from({ length: JOBS }, (_, job) => `count/${job}`));
    while ((await persist(sleep, count)).some(({ value }) => value === undefined)) {
      // A job fails if a fault meets each of its attempts.
      await persist(sleep, () => queue.retry());
      await sleep(500);
    }
    await sleep(3 * SESSION_MS);
    const left = await persist(sleep, () => queue.list().next());
    const counts = (await persist(sleep, count)).map(({ value }) => `${value}`);
    const { ready, later, running, failed } = await persist(sleep, () => queue.counts());
    if (ready || later || running || failed) return [`counted: ${[ready, later, running, failed]}`];
    return left.done ? counts : [...counts, `left: ${left.value.id}`];
  }

  #startWorker(at: number): void {
    const { life, queue, sleep } = this.#program(FIRST_HOST + at);
    this.#workers[at] = life;
    // With so few attempts, jobs of lost workers run alone.
    const tries = this.#dice.pick([3, 4, 100]);
    const onError = (error: unknown): void => {
      if (error !== FAILURE && !isDleError(error, 'DLE_SESSION_ENDED')) this.errors.push(error);
    };
    const options = { concurrency: 2, tries, pauseMs: 100, ttlMs: SESSION_MS, onError };
    const work = () =>
      queue.work(async (job, { done, tries: failures }) => {
        if (job % 7 === 0 && failures === 0) throw FAILURE;
        this.starts++;
        await sleep(this.#dice.between(500, 2_000));
        done({ increment: `count/${job}` });
        // Follow-up jobs have no id, so a job that ended twice would add its follow-up twice.
        if (job < FOLLOWERS) done(queue.adding(ADDED + job, { delayMs: (job % 2) * 500 }));
      }, options);
    void persist(sleep, work);
  }

  #inject(fault: (typeof FAULTS)[number], isLong: boolean): void {
    const cluster = this.#cluster;
    const { network, machines, time } = cluster;
    // Each worker has its own fault, so that a paused one is not killed before it wakes up.
    const at = FAULTS.indexOf(fault) % WORKERS;
    const life = this.#workers[at]!;
    // Each new leader renews all sessions, so only a long fault is sure to end one.
    const ms = this.#dice.between(SESSION_MS, 3 * SESSION_MS) + (isLong ? 2 * SESSION_MS : 0);
    switch (fault) {
      case 'kill':
        life.end();
        network.processEnded(life);
        this.#startWorker(at);
        return;
      case 'pause':
        life.pausedUntil = Math.max(life.pausedUntil, time.now + ms);
        return;
      case 'cutOff': {
        const [host, ids] = [FIRST_HOST + at, machines.map(({ id }) => id)];
        network.links.split([host], ids);
        cluster.schedule(ms, () => {
          for (const id of ids) {
            network.links.mend(host, id);
            network.links.mend(id, host);
          }
        });
        return;
      }
      case 'killLeader': {
        const leader = machines.find(({ node }) => node?.status().role === 'leader');
        leader?.crash();
        if (leader !== undefined) cluster.startLater(leader);
      }
    }
  }
}

/** Repeats `call` until it succeeds. */
async function persist<Result>(sleep: Program['sleep'], call: () => Promise<Result>) {
  for (;;) {
    try {
      return await call();
    } catch {
      await sleep(100);
    }
  }
}

/** The workload `queue`. Throws at a violation, and returns how many jobs have run again. */
export async function runQueue(seed: number): Promise<{ repeats: number }> {
  const run = new QueueRun(seed);
  const counts = await withThresholds(drawThresholds(new Dice(seed, 3)), () =>
    isolated(() => run.run()),
  );
  if (counts === undefined) throw new Error('waited in vain for all jobs to be done');
  const wrong = counts.findIndex((count) => count !== '1');
  if (wrong >= JOBS || counts.length !== JOBS)
    throw new Error(`no job is due, but ${counts.at(-1)}`);
  if (wrong >= 0) throw new Error(`job ${wrong} was done ${counts[wrong]} times`);
  if (run.errors.length > 0) throw new Error(`a worker got: ${run.errors[0]}`);
  return { repeats: run.starts - JOBS };
}
