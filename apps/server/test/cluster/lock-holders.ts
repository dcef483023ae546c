import { type ChildProcess, fork } from 'node:child_process';
import { SeededRandom } from '@dle/common';
import { randomBelow } from '@dle/common/internal';
import type { FromHolder, ToHolder } from '@dle/harness';
import { FencedFile, type FencedWrite, fencedProblems, LOCK_HOLDER } from '@dle/harness';
import type { FaultyCluster } from './faulty-cluster.js';
import { APART, Loops, rest } from './loops.js';

const LOCK = `${APART}lock`;
const KEY = `${APART}locked`;
const HOLDERS = 3;
const SESSION_TTL_MS = 5_000;
/** How long after the end of a killed process's session another process may get the lock. */
const LATE_MS = 8_000;
/** Timeout that includes changes of the leader. A new leader restarts the time of each session. */
const LIMIT_MS = 60_000;
const MAX_REST_MS = 1_500;
/** Most pauses are short. Some are longer than the time to live of a session. */
const SHORT_PAUSE_MS = 1_000;
const LONG_PAUSE_MS = SESSION_TTL_MS + 2_500;
const END_MS = 10_000;

/** Processes that write under a lock while they are paused and killed at random times. */
export class LockHolders {
  readonly problems: string[] = [];
  readonly #cluster: FaultyCluster;
  readonly #random: SeededRandom;
  readonly #file = new FencedFile();
  readonly #tried: FencedWrite[] = [];
  readonly #written = new Set<string>();
  readonly #holders = new Set<ChildProcess>();
  readonly #loops = new Loops(this.problems);
  #started = 0;
  /** Called with each process that gets the lock. */
  #onHeld: (holder: ChildProcess, isKept: boolean) => void = () => {};
  readonly #killAll = (): void => {
    for (const holder of this.#holders) holder.kill('SIGKILL');
  };

  constructor(cluster: FaultyCluster, seed: number) {
    this.#cluster = cluster;
    this.#random = new SeededRandom(seed * 100 + 60);
    process.once('exit', this.#killAll);
    for (let holder = 0; holder < HOLDERS; holder++) this.#start();
    this.#loops.run(() => this.#disturb());
  }

  /** Checks after all faults that the lock of a killed process is released and no write is lost. */
  async finish(): Promise<void> {
    await this.#loops.end();
    await this.#killHolder();
    await this.#endAll();
    const client = this.#cluster.processes.client(this.#cluster.endpoints);
    const last = Buffer.from((await client.get(KEY)) ?? []).toString();
    await client.close();
    this.problems.push(...fencedProblems(this.#tried, this.#written, last));
    const { writes } = this.#file;
    const names = new Set(writes.map(({ name }) => name));
    this.problems.push(...fencedProblems(writes, names, writes.at(-1)?.name ?? ''));
    if (writes.length === 0) this.problems.push('no process has written under the lock');
  }

  async close(): Promise<void> {
    await this.#loops.end();
    this.#killAll();
    process.off('exit', this.#killAll);
  }

  #start(): void {
    const args = [`${++this.#started}`, LOCK, KEY, ...this.#cluster.endpoints];
    const holder = fork(LOCK_HOLDER, args, { execArgv: [] });
    this.#holders.add(holder);
    holder.on('message', (message: FromHolder) => this.#hear(holder, message));
    holder.on('exit', () => this.#holders.delete(holder));
  }

  #hear(holder: ChildProcess, message: FromHolder): void {
    if (message.type === 'readFile') {
      tell(holder, { type: 'answer', value: this.#file.read(message.token) });
    } else if (message.type === 'writeFile') {
      tell(holder, { type: 'answer', value: this.#file.write(message.write) });
    } else if (message.type === 'tried') this.#tried.push(message.write);
    else if (message.type === 'written') this.#written.add(message.write.name);
    else if (message.type === 'holds') this.#onHeld(holder, message.isKept);
    else this.problems.push(`a process that takes locks: ${message.text}`);
  }

  /** Pauses a process, or kills it and starts another one. */
  async #disturb(): Promise<void> {
    await rest(randomBelow(this.#random, MAX_REST_MS));
    const all = [...this.#holders];
    const holder = all[randomBelow(this.#random, all.length)]!;
    const dice = randomBelow(this.#random, 10);
    if (dice === 0) {
      const end = new Promise((resolve) => holder.once('exit', resolve));
      holder.kill('SIGKILL');
      await end;
      this.#start();
      return;
    }
    holder.kill('SIGSTOP');
    const pauseMs = dice < 3 ? LONG_PAUSE_MS : randomBelow(this.#random, SHORT_PAUSE_MS);
    // Another process may be paused in the meantime.
    const awake = rest(pauseMs).then(() => holder.kill('SIGCONT'));
    if (dice >= 3) await awake;
  }

  /** Kills a process that holds the lock, and waits until another process gets it. */
  async #killHolder(): Promise<void> {
    for (const holder of this.#holders) holder.kill('SIGCONT');
    const [victim] = this.#holders;
    tell(victim!, { type: 'keep' });
    await this.#held((_, isKept) => isKept, 'a process that is to keep it');
    const term = await this.#cluster.term();
    const killedAt = performance.now();
    victim!.kill('SIGKILL');
    await this.#held((holder) => holder !== victim, 'the next one, once the holder is killed');
    const tookMs = performance.now() - killedAt;
    const isLate = tookMs > SESSION_TTL_MS + LATE_MS;
    if (isLate && (await this.#cluster.term()) === term) {
      this.problems.push(`the lock of a killed process was free after ${tookMs.toFixed(0)} ms`);
    }
  }

  /** Waits until a matching process gets the lock. */
  async #held(
    isMeant: (holder: ChildProcess, isKept: boolean) => boolean,
    what: string,
  ): Promise<void> {
    let timer: NodeJS.Timeout | undefined;
    let others = 0;
    try {
      await new Promise<void>((resolve, reject) => {
        timer = setTimeout(() => {
          const meanwhile = `others have taken it ${others} times meanwhile`;
          reject(new Error(`${what} has no lock after ${LIMIT_MS} ms; ${meanwhile}`));
        }, LIMIT_MS);
        this.#onHeld = (holder, isKept) => {
          if (isMeant(holder, isKept)) resolve();
          else others++;
        };
      });
    } finally {
      clearTimeout(timer);
      this.#onHeld = () => {};
    }
  }

  async #endAll(): Promise<void> {
    const ends = [...this.#holders].map(async (holder) => {
      const end = new Promise((resolve) => holder.once('exit', resolve));
      tell(holder, { type: 'end' });
      const code = await Promise.race([end, rest(END_MS).then(() => 'late')]);
      if (code !== 0) this.problems.push(`a process that takes locks was to end: ${code}`);
    });
    await Promise.all(ends);
  }
}

/** Does nothing if the process was killed. */
function tell(holder: ChildProcess, message: ToHolder): void {
  if (holder.connected) holder.send(message, () => {});
}
