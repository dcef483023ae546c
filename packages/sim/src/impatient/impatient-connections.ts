import type { HoldRule } from '@dle/virtual';
import { coreOf } from '../cluster/at-rest.js';
import type { Machine } from '../cluster/machine.js';
import { deafen, holdFor } from '../faults/held-packets.js';
import type { RedisRun } from '../redis/caller.js';
import type { Connection } from '../redis/connection.js';
import { leaderOf, Resident } from '../redis/resident.js';
import { type Departure, Departures } from './departures.js';
import { CHANNEL, MARKS, MIXTURES, Pipeline } from './pipeline.js';

/** A node ends a connection behind a dropped command only if it has seen the client pipeline. */
const GREETING = Array.from({ length: 4 }, () => ['SELECT', 0]);
/** The field `op` of a forwarded call, as MessagePack encodes it. */
const FORWARDED_CALL = Buffer.from('\xa2op\xa8commands', 'latin1');
/** How long a client waits for its replies, in election timeouts. */
const PATIENCE = [0, 0, 0.1, 0.5, 2, 12];
/** The probability that a pipeline gets a fault of its own. */
const AIMED_FAULTS = 0.15;

/**
 * Redis clients that send deep pipelines in many packets, and close, half-close or reset their
 * connections at any moment. There must be no gap in what has run, and nothing may run late.
 */
export class ImpatientConnections {
  readonly #run: RedisRun;
  readonly #client: Resident;
  readonly #departures: Departures;
  readonly #pipelines: Pipeline[] = [];
  /** By the name of a pipeline. */
  readonly #departed = new Map<string, Departure>();
  readonly #subscribers = new Map<Machine, Connection>();
  /** The marks of the messages that were delivered, and of the writes that were forwarded. */
  readonly #heard = new Set<string>();
  readonly #forwarded = new Map<string, unknown>();

  constructor(run: RedisRun) {
    this.#run = run;
    this.#client = new Resident(run, 'impatient');
    this.#departures = new Departures(run.cluster);
    run.cluster.network.holdRules.add(this.#checkForwarded);
  }

  async work(): Promise<void> {
    const reconnect = async (): Promise<void> => {
      while (!this.#run.isCalm) {
        await this.#visit(await this.#client.pickNode());
        await this.#client.rest();
      }
    };
    await Promise.all(Array.from({ length: this.#run.plan.impatient!.connections }, reconnect));
  }

  async audit(): Promise<void> {
    const client = this.#client;
    const { network, invariants, plan, coverage } = this.#run.cluster;
    await client.insist(['EXISTS', CHANNEL]);
    client.close();
    network.holdRules.delete(this.#checkForwarded);
    for (const subscriber of this.#subscribers.values()) subscriber.close();
    const { writes } = invariants.ledger;
    const mayBeFull = plan.faults.some((fault) => fault.startsWith('fill'));
    for (const pipeline of this.#pipelines) {
      const problem = pipeline.problem({ writes, heard: this.#heard, mayBeFull });
      if (problem !== undefined) client.complain(problem);
      const [last, departure] = [pipeline.lastWriteIn(writes), this.#departed.get(pipeline.name)];
      if (last && departure && this.#departures.isLate(last.index, departure)) {
        const seen = `${departure.machine.name} had seen its client go in term ${departure.term}`;
        client.complain(`a new leader has run pipeline ${pipeline.name}, although ${seen}`);
      }
      coverage.count('impatient: pipeline checked');
    }
  }

  async #visit(machine: Machine): Promise<void> {
    const client = this.#client;
    const { dice } = client;
    const { cluster } = this.#run;
    this.#subscribeAt(machine);
    const connection = await client.open(machine, GREETING);
    if (connection === undefined) return;
    const pipeline = new Pipeline(client, connection, `${this.#pipelines.length}`);
    this.#pipelines.push(pipeline);
    this.#departures.watch(connection.socket, (departure) => {
      cluster.say(machine.name, `sees the client of pipeline ${pipeline.name} go`);
      this.#departed.set(pipeline.name, departure);
    });
    const mixture = dice.pick(MIXTURES);
    const gapMs = dice.pick([0.5, 5, cluster.timeouts(0.1), cluster.timeouts(0.5)]);
    const packets = dice.between(2, dice.pick([6, 12, 40]));
    const faultAt = dice.chance(AIMED_FAULTS) ? dice.between(0, packets - 1) : -1;
    for (let at = 0; at < packets && !connection.isClosed && !this.#run.isCalm; at++) {
      if (at === faultAt) this.#disturb(machine);
      pipeline.send(mixture, dice.pick([1, 1, 2, 4]));
      await client.sleep(dice.within(0, gapMs));
    }
    const patienceMs = dice.within(0.5, 1) * cluster.timeouts(dice.pick(PATIENCE));
    await connection.awaitMore(pipeline.unanswered, patienceMs);
    const how = dice.pick(['close', 'half-close', 'reset'] as const);
    if (pipeline.unanswered > 0 && !connection.isClosed)
      cluster.coverage.count(`impatient: ${how} before a reply`);
    if (how === 'reset') connection.socket.resetAndDestroy();
    if (how === 'half-close') {
      connection.socket.end();
      await connection.awaitMore(pipeline.unanswered, cluster.timeouts(dice.pick(PATIENCE)));
    }
    connection.close();
    cluster.say(`${client.name} at ${machine.id}`, `${how} of ${pipeline.describe()}`);
  }

  /** Makes the node lose its leader, or the answers of its leader, in the middle of a pipeline. */
  #disturb(machine: Machine): void {
    const { cluster } = this.#run;
    const { dice } = this.#client;
    const leader = leaderOf(cluster, machine);
    const rpc = machine.node?.internals.consensus?.transport.peer(leader?.id ?? 0)?.rpc('forward');
    if (leader === undefined) return;
    if (rpc === undefined || dice.chance(0.5)) {
      deafen(cluster, dice.pick([machine, leader]), cluster.timeouts(dice.pick([2, 3, 8])));
      return;
    }
    const ms = cluster.timeouts(dice.within(0, 0.3));
    holdFor(cluster, ms, (from) => from.host === leader.id && from.remoteHost === machine.id);
    machine.life.clock.setTimer(() => rpc.close(), ms);
  }

  /** A node delivers to its own subscribers even while it is cut off. */
  #subscribeAt(machine: Machine): void {
    if (this.#subscribers.get(machine)?.isClosed === false) return;
    const subscriber = this.#client.connect(machine);
    this.#subscribers.set(machine, subscriber);
    subscriber.onMessage = ([, , mark]) => this.#heard.add(`${mark}`);
    subscriber.write([['SUBSCRIBE', CHANNEL]]);
  }

  /** Finds the retries at the same leader, which the log cannot tell from slow first attempts. */
  readonly #checkForwarded: HoldRule = (packet, from) => {
    // The log has the marks too, and with `MONITOR` even whole commands.
    if (!packet.includes(FORWARDED_CALL)) return 0;
    // A leader that has restarted has a new connection even without a retry, and runs nothing.
    const mayRun = coreOf(this.#run.cluster.machines[from.remoteHost - 1]!)?.role === 'leader';
    for (const [mark] of packet.toString('latin1').matchAll(MARKS)) {
      const departure = this.#departed.get(mark.slice(1, mark.indexOf('.')));
      // On the same connection, the steps behind a partial answer are sent again without any fault.
      const isRetry = (this.#forwarded.get(mark) ?? from) !== from;
      if (departure?.sockets.has(from) === false && isRetry && mayRun)
        this.#client.complain(`node ${from.host} sends ${mark} again after its client has gone`);
      if (mayRun || !isRetry) this.#forwarded.set(mark, from);
      this.#run.cluster.coverage.count('impatient: write forwarded');
    }
    return 0;
  };
}
