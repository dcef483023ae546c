import { isDeepStrictEqual } from 'node:util';
import { EXACT } from '../checks/system-records.js';
import type { Machine } from '../cluster/machine.js';
import { holdFor } from '../faults/held-packets.js';
import { brief, type RedisRun } from './caller.js';
import type { Reply, Words } from './connection.js';
import { leaderOf, Resident } from './resident.js';

/** Each command of unknown outcome doubles the states. With more, the stream is not checked further. */
const MOST_STATES = 2_000;
/** The faults leave time for about one stream on each. */
const CONNECTIONS = 4;
/** So many streams follow the faults. Each may take so many times the patience of a client. */
const CALM_STREAMS = 8;
const CALM_PATIENCE = 2;

/** What the three keys of one stream hold. */
interface State {
  readonly count: number;
  readonly isLocked: boolean;
  readonly length: number;
}

interface Command {
  readonly words: Words;
  run(state: State): readonly [Reply, State];
}

/**
 * Sends commands on one connection without waiting for replies, as a service with many callers
 * does. They take effect in their order, once. Many change nothing, and would answer differently
 * if a retry ran them behind a later one.
 */
export class SharedConnection {
  readonly #run: RedisRun;
  readonly #client: Resident;
  #streams = 0;

  constructor(run: RedisRun) {
    this.#run = run;
    this.#client = new Resident(run, 'service');
  }

  async work(): Promise<void> {
    await Promise.all(
      Array.from({ length: CONNECTIONS }, () => this.#stream(() => !this.#run.isCalm)),
    );
  }

  /** Calls overlap most in a healthy cluster. There, each command must also get its reply. */
  audit(): Promise<void> {
    let left = CALM_STREAMS;
    return this.#stream(() => left-- > 0);
  }

  async #stream(goesOn: () => boolean): Promise<void> {
    const client = this.#client;
    const { dice } = client;
    const { cluster } = this.#run;
    const isAudit = this.#run.isCalm;
    while (goesOn()) {
      const isAny = dice.chance(0.25);
      const machine = await client.pickNode((one) => leaderOf(cluster, one) !== one || isAny);
      const connection = await client.open(machine, [['SELECT', 0]]);
      if (connection === undefined) continue;
      const prefix = `${EXACT}service/${++this.#streams}/`;
      const commands = Array.from({ length: dice.between(5, 40) }, () => this.#draw(prefix));
      const gapMs = dice.pick([0.2, 2, cluster.timeouts(0.05)]);
      const timeoutMs = (isAudit ? CALM_PATIENCE : 1) * client.patienceMs;
      const deadline = cluster.time.now + 0.9 * timeoutMs;
      const replies = connection.stream(commands.length, timeoutMs);
      const breaksAt = dice.chance(0.5) ? dice.between(1, 5) : 0;
      for (const [at, { words }] of commands.entries()) {
        connection.write([words]);
        if (dice.chance(0.7)) await client.sleep(dice.within(0, gapMs));
        const leader = at + 1 === breaksAt ? leaderOf(cluster, machine) : undefined;
        if (leader !== undefined && (isAudit || !this.#run.isCalm))
          this.#loseAnswers(machine, leader, gapMs);
      }
      await replies;
      const sent = commands.map(({ words }) => brief(words)).join(' ');
      cluster.say(`${client.name} at ${machine.id}`, `${sent}: ${connection.replies.map(brief)}`);
      const isHanging = connection.replies.length < commands.length && cluster.time.now > deadline;
      if (isAudit && breaksAt === 0 && isHanging) {
        client.complain(`${brief(commands[connection.replies.length]!.words)} has got no reply`);
        return;
      }
      this.#check(commands, connection.replies);
      connection.close();
      await client.rest();
    }
  }

  /** The worst moment for the order: the leader has run the calls, and their node must ask again. */
  #loseAnswers(machine: Machine, leader: Machine, gapMs: number): void {
    const { cluster } = this.#run;
    const rpc = machine.node?.internals.consensus?.transport.peer(leader.id)?.rpc('forward');
    if (rpc === undefined) return;
    const mostMs = 4 * cluster.network.plan.maxLatencyMs + 10 * gapMs;
    const ms = this.#client.dice.within(mostMs / 4, mostMs);
    cluster.schedule(ms, () => rpc.close());
    holdFor(cluster, ms, (from) => from.host === leader.id && from.remoteHost === machine.id);
  }

  #draw(prefix: string): Command {
    const [counter, lock, list] = [`${prefix}n`, `${prefix}lock`, `${prefix}list`];
    return this.#client.dice.pick<Command>([
      { words: ['INCR', counter], run: (one) => [one.count + 1, { ...one, count: one.count + 1 }] },
      { words: ['GET', counter], run: (one) => [one.count === 0 ? null : `${one.count}`, one] },
      { words: ['SETNX', lock, 1], run: (one) => [+!one.isLocked, { ...one, isLocked: true }] },
      { words: ['DEL', lock], run: (one) => [+one.isLocked, { ...one, isLocked: false }] },
      {
        words: ['EVAL', "return redis.call('EXISTS', KEYS[1])", 1, lock],
        run: (one) => [+one.isLocked, one],
      },
      {
        words: ['RPUSH', list, 'x'],
        run: (one) => [one.length + 1, { ...one, length: one.length + 1 }],
      },
      {
        words: ['BLPOP', list, 0.001],
        run: (one) =>
          one.length === 0 ? [null, one] : [[list, 'x'], { ...one, length: one.length - 1 }],
      },
    ]);
  }

  #check(commands: readonly Command[], replies: readonly Reply[]): void {
    let states: readonly State[] = [{ count: 0, isLocked: false, length: 0 }];
    for (const [at, reply] of replies.entries()) {
      const { words, run } = commands[at]!;
      const { kind } = this.#client.judge(reply);
      if (kind === 'refused') continue;
      // The element of such a pop goes back at some later time.
      if (kind === 'unknown' && (words[0] === 'BLPOP' || states.length > MOST_STATES)) return;
      const results = states.map(run);
      const fitting = results.filter(([one]) => kind !== 'done' || isDeepStrictEqual(one, reply));
      if (fitting.length === 0) {
        const expected = brief(results[0]![0]);
        this.#client.complain(`${brief(words)} got ${brief(reply)}, and not ${expected}`);
        return;
      }
      const all = [...(kind === 'done' ? [] : states), ...fitting.map(([, state]) => state)];
      states = [...new Map(all.map((state) => [JSON.stringify(state), state])).values()];
    }
    this.#run.cluster.coverage.count('redis: shared connection checked');
  }
}
