import { Dice } from '@dle/common/testing';
import { DEFAULT_RAFT_CONFIG } from '@dle/raft';
import { OF_REDIS } from '../checks/system-records.js';
import type { Machine } from '../cluster/machine.js';
import { ScriptedCluster } from './scripted-cluster.js';

const OUTAGES = ['crash', 'kill', 'close', 'pause', 'sleep', 'isolate'] as const;
const ROUNDS = 6;
const HOUR_MS = 3_600_000;
/** Stamps and wall clocks have whole milliseconds, so each round can add this error. */
const ROUNDING_MS = 2;
/** The conservative clock also loses the time that stamps and readings take to arrive. */
const ROUND_TRIPS_MS = 1_000;
const CONSERVATIVE_LAG = DEFAULT_RAFT_CONFIG.maxClockDriftPercent / 100;
const WRONG_MS = HOUR_MS / 6;

/** A key, and the true times between which it has to expire. */
interface Token {
  readonly key: string;
  readonly earliest: number;
  readonly latest: number;
}

/** Takes away the leader, a majority or all nodes, and compares each expiry with the true time. */
class ExpiryRun {
  readonly #cluster: ScriptedCluster;
  /** Without a common wall clock, one node always keeps running. */
  readonly #hasCommonDay: boolean;
  readonly #delayMs: number;
  readonly #tokens: Token[] = [];
  readonly #faults: string[] = [];
  /** A key that ends in an hour by the conservative clock, as in old data. */
  #old: Token | undefined;
  /** The time by which the outages so far may have delayed its end. */
  #uncountedMs = 0;
  #keys = 0;
  #isOver = false;
  #expired = 0;

  constructor(seed: number) {
    const dice = new Dice(seed, 10);
    this.#hasCommonDay = seed % 2 === 1;
    this.#delayMs = dice.pick([0, 0, 20]);
    this.#cluster = new ScriptedCluster(seed, {
      nodes: dice.pick([3, 3, 5]),
      spares: 0,
      // This leaves room for wall clocks that are behind.
      wallStartMs: HOUR_MS,
      wallOffsetMs: this.#hasCommonDay ? 0 : HOUR_MS,
    });
  }

  run(): Promise<number> {
    const cluster = this.#cluster;
    const { machines, network } = cluster;
    for (const { id } of machines) network.addedDelays.set(id, () => this.#delayMs);
    return cluster.run(async () => {
      while (this.#tokens.length === 0) await this.#set(machines[0]!, HOUR_MS);
      await this.#putOld(await cluster.serving());
      const lasting = [this.#tokens[0]!, await this.#put(HOUR_MS)];
      const work = this.#work();
      for (let round = 0; round < ROUNDS; round++) {
        await cluster.sleep(cluster.dice.between(this.#hasCommonDay ? 0 : 1_000, 2_000));
        const leader = await cluster.serving();
        const beganAt = cluster.time.now;
        const wasDown = await this.#disturb(leader);
        await cluster.serving();
        if (!wasDown) this.#uncountedMs += cluster.time.now - beganAt;
        await this.#checkEverywhere(lasting);
        await this.#checkOld(await cluster.serving());
      }
      this.#isOver = true;
      await work;
      if (this.#hasCommonDay) await this.#runWithWrongClocks(lasting);
      return this.#expired;
    });
  }

  async #work(): Promise<void> {
    const { dice, machines } = this.#cluster;
    while (!this.#isOver) {
      void this.#set(dice.pick(machines), dice.between(100, 8_000));
      void this.#check(dice.pick(machines), dice.pick(this.#tokens.slice(-10)));
      await this.#cluster.sleep(dice.between(0, 1_000));
    }
  }

  /** Returns whether no node has kept running. */
  async #disturb(leader: Machine): Promise<boolean> {
    const cluster = this.#cluster;
    const { dice, machines } = cluster;
    const count = dice.between(1, machines.length - (this.#hasCommonDay ? 0 : 1));
    const victims = count === 1 ? [leader] : cluster.some(count, machines);
    const outage = dice.pick(OUTAGES);
    const ms = dice.pick([100, 2_000, 6_000]);
    this.#faults.push(`${outage} ${victims.map(({ id }) => id)} for ${ms} ms`);
    // The stamp of this write is often committed only after the outage.
    void this.#set(leader, 3_000);
    await cluster.sleep(dice.within(0, 4 + 6 * this.#delayMs));
    const hit = async (machine: Machine): Promise<void> => {
      if (outage === 'close') await new Promise<void>((closed) => machine.close(closed));
      else if (outage === 'isolate') cluster.isolate(machine);
      else machine[outage](ms);
    };
    await Promise.all(victims.map(hit));
    await cluster.sleep(ms);
    cluster.network.links.heal();
    for (const machine of victims) cluster.start(machine);
    return count === machines.length && ['crash', 'kill', 'close'].includes(outage);
  }

  /** A run with wall clocks that are behind ends no key, and one that is ahead prolongs none. */
  async #runWithWrongClocks(lasting: readonly Token[]): Promise<void> {
    await this.#restartAll(-WRONG_MS);
    if (this.#cluster.dice.chance(0.5)) await this.#put(HOUR_MS);
    await this.#restartAll(0);
    await this.#checkEverywhere(lasting);
    await this.#restartAll(WRONG_MS);
    await this.#restartAll(0);
    const later = await this.#put(HOUR_MS);
    await this.#restartAll(0);
    await this.#checkEverywhere([later]);
  }

  /** Returns when the new leader has written a stamp. */
  async #restartAll(wrongMs: number): Promise<void> {
    const cluster = this.#cluster;
    this.#faults.push(`restart all with wall clocks wrong by ${wrongMs} ms`);
    for (const machine of cluster.machines) machine.kill();
    await cluster.sleep(1_000);
    for (const machine of cluster.machines) {
      cluster.start(machine);
      machine.stepClock(wrongMs);
    }
    await cluster.serving();
    await cluster.sleep(1_000);
  }

  async #set(machine: Machine, ttlMs: number): Promise<void> {
    const { time, dice } = this.#cluster;
    const key = `${OF_REDIS}token/${this.#keys++}`;
    const earliest = Math.floor(time.now + ttlMs);
    const isDate = this.#hasCommonDay && dice.chance(0.5);
    const expiry = isDate ? ['PXAT', HOUR_MS + earliest] : ['PX', ttlMs];
    if ((await this.#cluster.ask(machine, ['SET', key, 'valid', ...expiry])) !== 'OK') return;
    this.#tokens.push({ key, earliest, latest: isDate ? earliest : time.now + ttlMs });
  }

  async #put(ttlMs: number): Promise<Token> {
    const { time, machines } = this.#cluster;
    const [key, earliest] = [`${OF_REDIS}native/${this.#keys++}`, time.now + ttlMs];
    await using client = this.#cluster.clientOf(machines);
    await client.put(key, 'valid', { ttlMs });
    return { key, earliest, latest: time.now + ttlMs };
  }

  /** No call writes a new deadline on the conservative clock, so this goes past the ports. */
  async #putOld(leader: Machine): Promise<void> {
    const { time } = this.#cluster;
    const { clock, writeParts } = leader.node!.internals.consensus!.coordinator;
    const [key, earliest] = [`${OF_REDIS}old`, time.now + HOUR_MS];
    const error = await new Promise((settle) => {
      writeParts.push({
        evaluate: (batch) => {
          const keys = writeParts.requestKeysOf(batch.state);
          const [draft, due] = [keys.draftOfSteps(batch), Math.ceil(clock.now().slow + HOUR_MS)];
          keys.put(Buffer.from(key), Buffer.from('valid'), { clock: 'slow', due });
          keys.write(batch, draft);
          batch.add(draft);
        },
        settle,
      });
    });
    if (error !== undefined) throw error;
    this.#old = { key, earliest, latest: time.now + HOUR_MS };
  }

  /** The conservative clock is never early. It lags, and can miss a time without a leader. */
  async #checkOld(leader: Machine): Promise<void> {
    const { time, fail } = this.#cluster;
    const { key, earliest, latest } = this.#old!;
    const askedAt = time.now;
    const leftMs = await this.#cluster.ask(leader, ['PTTL', key]);
    if (typeof leftMs !== 'number') return;
    const where = `after: ${this.#faults.join('; ')}`;
    const earlyMs = earliest - time.now - leftMs;
    if (earlyMs > ROUNDING_MS) fail(`${key} expires ${earlyMs} ms early ${where}`);
    const lagMs = (askedAt - (earliest - HOUR_MS)) * CONSERVATIVE_LAG;
    const lateMs = askedAt + leftMs - latest - lagMs;
    if (lateMs > this.#uncountedMs + ROUND_TRIPS_MS)
      fail(`${key} expires ${lateMs} ms late ${where}`);
  }

  async #checkEverywhere(tokens: readonly Token[]): Promise<void> {
    const { machines } = this.#cluster;
    await Promise.all(machines.flatMap((one) => tokens.map((token) => this.#check(one, token))));
  }

  async #check(machine: Machine, { key, earliest, latest }: Token): Promise<void> {
    const { time, fail } = this.#cluster;
    const askedAt = time.now;
    const leftMs = await this.#cluster.ask(machine, ['PTTL', key]);
    if (typeof leftMs !== 'number') return;
    const isGone = leftMs === -2;
    if (isGone) this.#expired++;
    const earlyMs = earliest - time.now - (isGone ? 0 : leftMs);
    const lateMs = isGone ? 0 : askedAt + leftMs - latest;
    const rounds = this.#faults.length;
    const roundingMs = (rounds + 1) * ROUNDING_MS;
    // A node that cannot use its wall clock is behind by the time of the message that told it.
    const messagesMs = (this.#hasCommonDay ? 1 : 2 * rounds) * 2 * this.#delayMs;
    const where = `at ${machine.name}, after: ${this.#faults.join('; ')}`;
    if (earlyMs > roundingMs) fail(`${key} expires ${earlyMs} ms early ${where}`);
    if (lateMs > roundingMs + messagesMs) fail(`${key} expires ${lateMs} ms late ${where}`);
  }
}

/** The workload `expiry`. Throws at a violation, and returns how many reads found a key expired. */
export function runExpiry(seed: number): Promise<number> {
  return new ExpiryRun(seed).run();
}
