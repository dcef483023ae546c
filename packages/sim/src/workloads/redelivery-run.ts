import { latin1 } from '@dle/common/internal';
import { CALM_LATENCY_MS, type VirtualSocket } from '@dle/virtual';
import { OF_REDIS } from '../checks/system-records.js';
import { leaderOf } from '../cluster/at-rest.js';
import type { Machine } from '../cluster/machine.js';
import { Connection, errorIn, type Reply, type Words } from '../redis/connection.js';
import { checkLeavingClients } from './leaving-clients.js';
import { ScriptedCluster } from './scripted-cluster.js';

const HOST = 401;
const PREFIX = `${OF_REDIS}jobs/`;
const [LIST, SET, SORTED] = [`${PREFIX}list`, `${PREFIX}set`, `${PREFIX}sorted`];
/** No setting names these keys. */
const USUAL = `${OF_REDIS}usual/`;
const [USUAL_LIST, USUAL_SET, USUAL_SORTED] = [`${USUAL}list`, `${USUAL}set`, `${USUAL}sorted`];
/** `redisAtMostOnce` names this list. */
const PLAIN = `${OF_REDIS}plain`;
const TAKE_FIRST = `
  local first = redis.call('zrange', KEYS[1], 0, 0)[1]
  if first then redis.call('zrem', KEYS[1], first) end
  return first`;
const POPS: readonly Words[] = [
  ['LPOP', LIST],
  ['RPOP', LIST, 2],
  ['BRPOP', `${PREFIX}empty`, LIST, 0.05],
  ['BLMPOP', 0.05, 1, LIST, 'LEFT', 'COUNT', 2],
  ['BLPOP', PLAIN, LIST, 0.05],
  ['SPOP', SET],
  ['SPOP', SET, 3],
  ['ZPOPMIN', SORTED],
  ['BZPOPMAX', SORTED, 0.05],
  ['ZMPOP', 1, SORTED, 'MIN', 'COUNT', 2],
  ['EVAL', TAKE_FIRST, 1, SORTED],
  ['LPOP', USUAL_LIST],
  ['BRPOP', PLAIN, USUAL_LIST, 0.05],
  ['BRPOP', USUAL_LIST, 0.05],
  ['SPOP', USUAL_SET],
  ['ZPOPMAX', USUAL_SORTED, 2],
];
const TRANSACTIONS: readonly (readonly Words[])[] = [
  [['MULTI'], ['LRANGE', LIST, 0, 1], ['LTRIM', LIST, 2, -1], ['EXEC']],
  [['MULTI'], ['SPOP', SET], ['RPOP', LIST], ['EXEC']],
  [['MULTI'], ['LPOP', USUAL_LIST], ['RPOP', USUAL_LIST], ['EXEC']],
];
const ELEMENTS = 120;
const HARMLESS = ['transfer', 'roll', 'election', 'step', 'idle'] as const;
const LOSSES = ['kill', 'crash', 'restart', 'all', 'isolate', 'pause', 'hang'] as const;
/** These faults also drop the packets that are on their way. */
const POWER_LOSSES: readonly Fault[] = ['crash', 'restart', 'all'];
type Fault = (typeof HARMLESS | typeof LOSSES)[number];
/** The elements are back within this time of a leader. */
const RETURN_MS = 10_000;
/** A pop under `redisRedeliver` counts as in flight for this time after its reply. */
const FLIGHT_MS = 250;

interface Delivery {
  readonly machine: Machine;
  readonly at: number;
}

function isAtMostOnce(element: string): boolean {
  return element.includes(PLAIN) || element.includes(USUAL_SET);
}

/** Checks which pops are lost and which are repeated, with one fault at a time under busy workers. */
class RedeliveryRun {
  readonly cluster: ScriptedCluster;
  readonly #deliveries = new Map<string, Delivery[]>();
  /** The workers that wait for the rest of a pipeline, for example at a paused node. */
  readonly #waiting = new Set<Connection>();
  /** All that the nodes have written to the sockets of the workers in this round. */
  #written = '';
  #rounds = 0;
  #isWorking = false;

  constructor(seed: number) {
    const nodes = seed % 8 === 0 ? 5 : 3;
    const settings = { redisRedeliver: [PREFIX], redisAtMostOnce: [PLAIN] };
    this.cluster = new ScriptedCluster(seed, { nodes, spares: 0 }, settings);
  }

  /** Returns how many elements were delivered twice. */
  async round(fault: Fault): Promise<number> {
    const { cluster } = this;
    const { dice, machines, time } = cluster;
    const leader = await cluster.serving();
    await this.#fill(leader);
    const victim = dice.pick([leader, dice.pick(machines)]);
    const isLoss = LOSSES.some((one) => one === fault);
    const lost = fault === 'all' ? machines : isLoss ? [victim] : [];
    this.#isWorking = true;
    for (const machine of [victim, victim, victim, ...machines]) void this.#work(machine, 15);
    // These pops are confirmed before the fault, and the next ones are in flight.
    await cluster.sleep(2 * FLIGHT_MS);
    for (const machine of [victim, victim, victim, ...machines]) void this.#work(machine, 25);
    await cluster.sleep(dice.within(5, 30));
    const faultAt = time.now;
    await this.#cause(fault, victim, leader);
    const others = machines.filter(
      (one) => !lost.includes(one) || ['all', 'restart', 'hang'].includes(fault),
    );
    await this.#leaderAmong(others);
    await cluster.sleep(isLoss ? RETURN_MS : 2_000);
    this.#isWorking = false;
    await this.#drain(await this.#leaderAmong(others));
    const received = [...this.#waiting].map(({ replies }) => replies).join();
    for (const [element, { length }] of this.#deliveries) {
      if (received.includes(element)) continue;
      const mayBeDropped = POWER_LOSSES.includes(fault) && element.includes(USUAL);
      if (mayBeDropped && this.#written.includes(element)) continue;
      if (length === 0 && !isAtMostOnce(element)) throw new Error(`${element} is lost: ${fault}`);
    }
    cluster.calmDown();
    await cluster.serving();
    await cluster.sleep(2_000);
    await this.#drain(await cluster.serving());
    // A reply can arrive before the message to a witness that was sent with it.
    const dropsPackets = fault === 'isolate' || POWER_LOSSES.includes(fault);
    const knownUntil = dropsPackets ? faultAt - CALM_LATENCY_MS : faultAt;
    for (const [element, all] of this.#deliveries) {
      // A witness knows of each reply that a client had by then, unless it is lost too.
      const since = element.includes(USUAL) && fault !== 'all' ? knownUntil : faultAt - FLIGHT_MS;
      const isExcused = all.some(({ machine, at }) => lost.includes(machine) && at >= since);
      const most = isExcused && !isAtMostOnce(element) ? 2 : 1;
      if (all.length > most) throw new Error(`${element} came ${all.length} times: ${fault}`);
    }
    await cluster.sleep(2 * FLIGHT_MS);
    const { receipts } = (await cluster.serving()).node!.internals.consensus!.replica.counts;
    if (receipts.size > 0) throw new Error(`the receipts ${[...receipts]} are left: ${fault}`);
    return [...this.#deliveries.values()].filter(({ length }) => length > 1).length;
  }

  async #cause(fault: Fault, victim: Machine, leader: Machine): Promise<void> {
    const { cluster } = this;
    const followers = cluster.machines.filter((one) => one !== leader);
    switch (fault) {
      case 'transfer':
        leader.node!.internals.consensus!.raft.transfer(cluster.dice.pick(followers).id, () => {});
        return;
      case 'roll':
        for (const machine of new Set([victim, ...cluster.machines])) {
          await new Promise<void>((closed) => machine.close(closed));
          cluster.start(machine);
          await cluster.serving();
        }
        return;
      case 'election':
        cluster.isolate(leader);
        await this.#leaderAmong(followers);
        cluster.network.links.heal();
        return cluster.sleep(RETURN_MS / 2);
      case 'step':
        victim.step(8_000, 0);
        return cluster.sleep(8_000);
      case 'idle':
        await cluster.sleep(3_000);
        return this.#restart([victim]);
      case 'restart':
        return this.#restart([victim]);
      case 'all':
        return this.#restart(cluster.machines);
      case 'isolate':
        return cluster.isolate(victim);
      case 'hang': {
        // The node goes on before the leader gives up on it, and after its clients have.
        const hangMs = cluster.dice.within(400, 4_500);
        victim.pause(hangMs);
        await cluster.sleep(hangMs - 50);
        for (const connection of this.#waiting)
          if (connection.machine === victim) connection.close();
        return cluster.sleep(100);
      }
      default:
        victim[fault](2 * RETURN_MS);
    }
  }

  async #restart(machines: readonly Machine[]): Promise<void> {
    for (const machine of machines) machine.crash();
    await this.cluster.sleep(100);
    for (const machine of machines) this.cluster.start(machine);
  }

  async #leaderAmong(machines: readonly Machine[]): Promise<Machine> {
    while (leaderOf(machines) === undefined) await this.cluster.sleep(20);
    return leaderOf(machines)!;
  }

  async #fill(leader: Machine): Promise<void> {
    const round = ++this.#rounds;
    this.#deliveries.clear();
    this.#written = '';
    const elementsOf = (key: string, length = ELEMENTS): string[] => {
      const elements = Array.from({ length }, (_, at) => `<${key} ${round}.${at}>`);
      for (const element of elements) this.#deliveries.set(element, []);
      return elements;
    };
    await this.#transact(leader, [
      ['RPUSH', LIST, ...elementsOf(LIST, 2 * ELEMENTS)],
      ['RPUSH', PLAIN, ...elementsOf(PLAIN)],
      ['SADD', SET, ...elementsOf(SET)],
      ['ZADD', SORTED, ...elementsOf(SORTED).flatMap((element, at) => [at, element])],
      ['RPUSH', USUAL_LIST, ...elementsOf(USUAL_LIST)],
      ['SADD', USUAL_SET, ...elementsOf(USUAL_SET)],
      ['ZADD', USUAL_SORTED, ...elementsOf(USUAL_SORTED).flatMap((element, at) => [at, element])],
      ['EXPIRE', this.cluster.dice.pick([LIST, SET, SORTED, PLAIN]), 3_600],
    ]);
  }

  #drain(machine: Machine): Promise<void> {
    return this.#transact(machine, [
      ['LRANGE', LIST, 0, -1],
      ['LRANGE', PLAIN, 0, -1],
      ['SMEMBERS', SET],
      ['ZRANGE', SORTED, 0, -1],
      ['LRANGE', USUAL_LIST, 0, -1],
      ['SMEMBERS', USUAL_SET],
      ['ZRANGE', USUAL_SORTED, 0, -1],
      ['DEL', LIST, PLAIN, SET, SORTED, USUAL_LIST, USUAL_SET, USUAL_SORTED],
    ]);
  }

  async #transact(machine: Machine, commands: readonly Words[]): Promise<void> {
    const connection = new Connection(this.cluster, this.cluster.life, HOST, machine);
    const reply = await connection.send([['MULTI'], ...commands, ['EXEC']], RETURN_MS);
    connection.close();
    if (!Array.isArray(reply)) throw new Error(`a transaction fails: ${reply && errorIn(reply)}`);
    this.#note(reply, { machine, at: Number.NEGATIVE_INFINITY });
  }

  async #work(machine: Machine, pops: number): Promise<void> {
    const { dice, life, time } = this.cluster;
    const connection = new Connection(this.cluster, life, HOST, machine);
    connection.socket.once('connect', () => this.#noteWrites(connection.socket.peer!));
    for (let left = pops; left > 0 && this.#isWorking && !connection.isClosed;) {
      const length = dice.pick([0, 1, 1, 1, 3]);
      const commands =
        length === 0 ? dice.pick(TRANSACTIONS) : Array.from({ length }, () => dice.pick(POPS));
      left -= length || 1;
      this.#waiting.add(connection);
      await connection.send(commands, Number.POSITIVE_INFINITY);
      this.#waiting.delete(connection);
      this.#note(connection.replies, { machine, at: time.now });
      await this.cluster.sleep(dice.pick([0, 0, 10]));
    }
    connection.close();
  }

  #noteWrites(socket: VirtualSocket): void {
    const write = socket.write.bind(socket);
    socket.write = (bytes, taken) => {
      this.#written += latin1(bytes);
      return write(bytes, taken);
    };
  }

  #note(reply: Reply, delivery: Delivery): void {
    if (Array.isArray(reply)) for (const item of reply) this.#note(item, delivery);
    else if (typeof reply === 'string') this.#deliveries.get(reply)?.push(delivery);
  }
}

/**
 * The workload `redelivery`. Any seven seeds in a row have all faults. Throws at a violation, and
 * returns how many elements were delivered twice.
 */
export function runRedelivery(
  seed: number,
  onConnect?: (socket: VirtualSocket) => void,
): Promise<number> {
  const run = new RedeliveryRun(seed);
  if (onConnect !== undefined) run.cluster.network.onConnect = onConnect;
  return run.cluster.run(async () => {
    await run.round(HARMLESS[seed % HARMLESS.length]!);
    const repeated = await run.round(LOSSES[seed % LOSSES.length]!);
    await checkLeavingClients(run.cluster);
    return repeated;
  });
}
