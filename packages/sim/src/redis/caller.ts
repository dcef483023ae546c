import { Client } from '@dle/client';
import { DleError, isDleError, silentLogger } from '@dle/common';
import { sleep } from '@dle/common/internal';
import { Dice } from '@dle/common/testing';
import type { Life } from '@dle/virtual';
import { EXPECTED_CODES } from '../clients/call-log.js';
import { membersOf } from '../cluster/at-rest.js';
import type { SimCluster } from '../cluster/sim-cluster.js';
import type { RedisPlan } from '../plan.js';
import { Connection, errorIn, type Reply, type Words } from './connection.js';

/** `refused`: the command has had no effect. `unknown`: it may take effect once, at any time. */
export type Outcome =
  { readonly kind: 'done'; readonly reply: Reply } | { readonly kind: 'refused' | 'unknown' };

/** What all Redis clients of a run share. */
export interface RedisRun {
  readonly cluster: SimCluster;
  readonly plan: RedisPlan;
  readonly dice: Dice;
  readonly hosts: readonly number[];
  readonly problems: string[];
  /** Whether the faults are over. Only consumers go on then. */
  isCalm: boolean;
}

/** Errors that faults may cause, and that promise that the command has had no effect. */
const REFUSAL = new RegExp(
  `^(LOADING |OOM |ERR (${EXPECTED_CODES.join('|')}) |` +
    'ERR DLE_LIMIT (the call needs a long time|two leaders were lost))',
);
const REFUSED: Outcome = { kind: 'refused' };
/** A watch ends with one of the last two. */
const CLIENT_CODES = [...EXPECTED_CODES, 'DLE_HISTORY_GONE', 'DLE_ABORTED'] as const;
const UNKNOWN = 'ERR DLE_OUTCOME_UNKNOWN ';
const TIMEOUT_MS = 2_500;
/** A read of a whole collection takes long in a narrow network. */
const CALM_TIMEOUT_MS = 20_000;
const REST_AFTER_FAILURE_MS = 30;
/** Probability that a client moves to another node between two commands. */
const MOVES = 0.15;
/** Fills members up to their size. Descriptions leave it out. */
const PADDING = '~';

/** The process of a Redis client. It sends each command once, to any node. */
export class Caller {
  readonly name: string;
  readonly dice: Dice;
  readonly #run: RedisRun;
  readonly #database: number;
  readonly #life: Life;
  readonly #host: number;
  #connection: Connection | undefined;
  #members = 0;

  constructor(run: RedisRun, name: string, database: number) {
    this.name = name;
    this.dice = new Dice(run.dice.random.nextUint32(), 0);
    this.#run = run;
    this.#database = database;
    this.#life = run.cluster.makeLife();
    this.#host = this.dice.pick(run.hosts);
  }

  /** Returns a string that no client has used. */
  newMember(maxBytes: number = this.#run.plan.maxMemberBytes): string {
    return `${this.name}.${++this.#members}`.padEnd(this.dice.between(1, maxBytes), PADDING);
  }

  call(words: Words, timeoutMs?: number): Promise<Outcome> {
    return this.send([words], timeoutMs);
  }

  /** Sends one command, or a transaction. */
  async send(commands: readonly Words[], timeoutMs?: number): Promise<Outcome> {
    return (await this.#sendOn(await this.#connect(), commands, false, timeoutMs))[0]!;
  }

  /** Does the same as `send`, on the connection of the last command. */
  async goOn(commands: readonly Words[]): Promise<Outcome> {
    const connection = this.#connection?.isClosed === false ? this.#connection : undefined;
    return (await this.#sendOn(connection, commands, false))[0]!;
  }

  /** Sends several commands at once, and returns the outcome of each. */
  async pipeline(commands: readonly Words[]): Promise<Outcome[]> {
    return this.#sendOn(await this.#connect(), commands, true);
  }

  /** Retries a command that may run twice, until it has a reply. */
  async insist(words: Words): Promise<Reply> {
    for (;;) {
      const outcome = await this.call(words);
      if (outcome.kind === 'done') return outcome.reply;
    }
  }

  /** Runs `use` with a client of dle, which sees database 0. */
  async withClient(what: string, use: (client: Client) => Promise<Reply>): Promise<Outcome> {
    const { cluster } = this.#run;
    const sockets = cluster.network.socketsOf(this.#life, this.#host);
    const client = new Client(
      { clock: this.#life.clock, random: this.dice.random, logger: silentLogger, sockets },
      { endpoints: cluster.machines.map(({ address }) => address), requestTimeoutMs: TIMEOUT_MS },
    );
    const outcome = await use(client).then(
      (reply): Outcome => ({ kind: 'done', reply }),
      (thrown: unknown): Outcome => {
        if (!isDleError(thrown, ...CLIENT_CODES)) this.complain(`${what} got ${thrown}`);
        return { kind: DleError.from(thrown).effect === 'none' ? 'refused' : 'unknown' };
      },
    );
    cluster.say(
      this.name,
      `${what}: ${outcome.kind === 'done' ? brief(outcome.reply) : outcome.kind}`,
    );
    await client.close();
    return outcome;
  }

  rest(times: number = 1): Promise<void> {
    return this.sleep(this.dice.within(0, times * this.#run.plan.maxRestMs));
  }

  sleep(ms: number): Promise<void> {
    return sleep(this.#life.clock, ms);
  }

  complain(problem: string): void {
    this.#run.cluster.say(this.name, `finds a problem: ${problem}`);
    this.#run.problems.push(`${this.name}: ${problem}`);
  }

  close(): void {
    this.#connection?.close();
    this.#connection = undefined;
  }

  /** Returns the outcome of each command, or only that of the last one. */
  async #sendOn(
    connection: Connection | undefined,
    commands: readonly Words[],
    isPipeline: boolean,
    timeoutMs: number = this.#run.isCalm ? CALM_TIMEOUT_MS : TIMEOUT_MS,
  ): Promise<Outcome[]> {
    const last = await connection?.send(commands, timeoutMs);
    const replies = isPipeline ? commands.map((_, at) => connection?.replies[at]) : [last];
    const outcomes = replies.map((reply): Outcome => (connection ? this.judge(reply) : REFUSED));
    if (connection !== undefined) {
      const results = replies.map((reply) => (reply === undefined ? 'no reply' : brief(reply)));
      this.#run.cluster.say(
        `${this.name} at ${connection.machine.id}`,
        `${commands.map(brief).join(' ')}: ${results.join(' ')}`,
      );
    }
    if (outcomes.every(({ kind }) => kind === 'done')) return outcomes;
    this.close();
    await this.sleep(REST_AFTER_FAILURE_MS);
    return outcomes;
  }

  async #connect(): Promise<Connection | undefined> {
    if (this.#connection?.isClosed === false && !this.dice.chance(MOVES)) return this.#connection;
    this.close();
    const { cluster } = this.#run;
    const members = membersOf(cluster).filter(({ isRunning }) => isRunning);
    const machine = this.dice.pick(members.length > 0 ? members : cluster.machines);
    const connection = new Connection(cluster, this.#life, this.#host, machine);
    this.#connection = connection;
    const reply = await connection.send([['SELECT', this.#database]], TIMEOUT_MS);
    return reply === 'OK' && !connection.isClosed ? connection : undefined;
  }

  judge(reply: Reply | undefined): Outcome {
    const { coverage } = this.#run.cluster;
    const error = reply === undefined ? UNKNOWN : (errorIn(reply) ?? '');
    if (error.startsWith(UNKNOWN)) {
      coverage.count('redis: command of unknown outcome');
      return { kind: 'unknown' };
    }
    if (REFUSAL.test(error)) {
      const isFull = error.startsWith('OOM');
      coverage.count(isFull ? 'redis: command refused by a full disk' : 'redis: command refused');
      return { kind: 'refused' };
    }
    coverage.count('redis: command answered');
    return { kind: 'done', reply: reply! };
  }
}

/** Describes a command or a reply in a part of a line. */
export function brief(reply: Reply): string {
  const text = JSON.stringify(reply).replaceAll(PADDING, '');
  return text.length > 200 ? `${text.slice(0, 200)}…` : text;
}
