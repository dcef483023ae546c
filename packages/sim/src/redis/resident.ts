import type { Dice } from '@dle/common/testing';
import type { Sockets } from '@dle/net';
import type { Life } from '@dle/virtual';
import { membersOf } from '../cluster/at-rest.js';
import type { Machine } from '../cluster/machine.js';
import type { SimCluster } from '../cluster/sim-cluster.js';
import { brief, Caller, type RedisRun } from './caller.js';
import { Connection, errorIn, type Reply, type Words } from './connection.js';

const CALM_TIMEOUT_MS = 20_000;
const REST_AFTER_FAILURE_MS = 30;

/** A client whose connections have a state, such as subscriptions, and so stay with their nodes. */
export class Resident extends Caller {
  readonly #run: RedisRun;
  readonly #life: Life;
  readonly #host: number;
  /** Longer than a node takes to report that it has no leader, in milliseconds. */
  readonly patienceMs: number;

  constructor(run: RedisRun, name: string, database: number = 0) {
    super(run, name, database);
    this.#run = run;
    this.#life = run.cluster.makeLife();
    this.#host = this.dice.pick(run.hosts);
    this.patienceMs = 5_000 + run.cluster.timeouts(12);
  }

  /** What a client of dle needs to run in this process. */
  get components(): { clock: Life['clock']; random: Dice['random']; sockets: Sockets } {
    const sockets = this.#run.cluster.network.socketsOf(this.#life, this.#host);
    return { clock: this.#life.clock, random: this.dice.random, sockets };
  }

  /**
   * Returns a member that knows a leader, and if possible one that `isWanted`. The faults leave
   * little time in which a client gets anywhere, so it does not spend that on other nodes.
   */
  async pickNode(isWanted: (machine: Machine) => boolean = () => true): Promise<Machine> {
    const { cluster } = this.#run;
    for (;;) {
      const led = membersOf(cluster).filter(
        (machine) => !machine.isPaused && leaderOf(cluster, machine),
      );
      const wanted = led.filter(isWanted);
      if (led.length > 0) return this.dice.pick(wanted.length > 0 ? wanted : led);
      await this.sleep(cluster.timeouts(0.25));
    }
  }

  connect(machine: Machine): Connection {
    return new Connection(this.#run.cluster, this.#life, this.#host, machine);
  }

  /** Connects and sends `setup`. Resolves with undefined, after a rest, if any of that fails. */
  async open(
    machine: Machine,
    setup: readonly Words[],
    onMessage?: Connection['onMessage'],
  ): Promise<Connection | undefined> {
    const connection = this.connect(machine);
    connection.onMessage = (message) => {
      this.#run.cluster.say(`${this.name} at ${machine.id}`, `hears ${brief(message)}`);
      onMessage?.(message);
    };
    const replies = await this.ask(connection, setup);
    if (replies?.every((reply) => errorIn(reply) === undefined)) return connection;
    connection.close();
    await this.sleep(REST_AFTER_FAILURE_MS);
    return undefined;
  }

  /** See `Connection.exchange`. */
  ask(
    connection: Connection,
    commands: readonly Words[],
    take?: (replies: readonly Reply[]) => void,
    timeoutMs: number = this.#run.isCalm ? CALM_TIMEOUT_MS : this.#run.cluster.timeouts(3),
  ): Promise<readonly Reply[] | undefined> {
    return connection.exchange(commands, timeoutMs, (replies) => {
      const result = replies === undefined ? 'no reply' : brief(replies);
      const source = `${this.name} at ${connection.machine.id}`;
      this.#run.cluster.say(source, `${commands.map(brief).join(' ')}: ${result}`);
      if (replies !== undefined) take?.(replies);
      return replies;
    });
  }
}

/** Returns the node that `machine` takes for the leader, if that one does so too. */
export function leaderOf({ machines }: SimCluster, machine: Machine): Machine | undefined {
  const leader = machines[(machine.node?.internals.consensus?.raft.core.leader ?? 0) - 1];
  return leader?.node?.internals.consensus?.raft.isLeader ? leader : undefined;
}
