import { Client } from '@dle/client';
import { DleError, isDleError, silentLogger } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import type { Sockets } from '@dle/net';
import type { VirtualSocket } from '@dle/virtual';
import { OF_REDIS } from '../checks/system-records.js';
import { EXPECTED_CODES } from '../clients/call-log.js';
import type { Outcome, RedisRun } from '../redis/caller.js';
import { Resident } from '../redis/resident.js';
import { type Departure, Departures } from './departures.js';
import { MARKS } from './pipeline.js';

const KEY = `${OF_REDIS}impatient/calls`;
/** How long a program waits for a call, in election timeouts. */
const PATIENCE = [0.02, 0.2, 1, 4];

interface Call {
  /** The number of its client, and its place among the calls of that client. */
  readonly client: number;
  readonly place: number;
  /** The connections on which the call was sent. */
  readonly sockets: Set<VirtualSocket>;
  end?: { readonly kind: Outcome['kind']; readonly at: number };
}

/**
 * A program at the node's own port, whose calls of `Client` time out or are aborted, and which
 * closes its client while calls are in flight. The writes of a client take effect in their order,
 * at most once, and as their outcomes say. None is sent again after it was given up.
 */
export class ImpatientCalls {
  readonly #run: RedisRun;
  readonly #program: Resident;
  readonly #departures: Departures;
  readonly #departed = new Map<VirtualSocket, Departure>();
  /** By the value that a call writes. */
  readonly #calls = new Map<string, Call>();

  constructor(run: RedisRun) {
    this.#run = run;
    this.#program = new Resident(run, 'impatient program');
    this.#departures = new Departures(run.cluster);
  }

  async work(): Promise<void> {
    const program = this.#program;
    const { dice, components } = program;
    const endpoints = this.#run.cluster.machines.map(({ address }) => address);
    const sockets: Sockets = {
      ...components.sockets,
      connect: (address) => this.#observe(components.sockets.connect(address) as VirtualSocket),
    };
    for (let number = 0; !this.#run.isCalm; number++) {
      const client = new Client({ ...components, sockets, logger: silentLogger }, { endpoints });
      const calls: Promise<void>[] = [];
      for (let left = dice.between(2, 20); left > 0 && !this.#run.isCalm; left--) {
        calls.push(
          this.#write(client, { client: number, place: calls.length, sockets: new Set() }),
        );
        if (dice.chance(0.6)) await program.sleep(this.#patienceMs() / 2);
      }
      await Promise.all([client.close(), ...calls]);
      await program.rest();
    }
  }

  async audit(): Promise<void> {
    const program = this.#program;
    const written = new Set<Call>();
    const newest = new Map<number, number>();
    for (const { key, value, index } of this.#run.cluster.invariants.ledger.writes) {
      if (key !== KEY) continue;
      const call = this.#calls.get(value!)!;
      if (call.place <= (newest.get(call.client) ?? -1))
        program.complain(`${value} has run twice or out of order`);
      newest.set(call.client, call.place);
      written.add(call);
      const departures = [...call.sockets].map((socket) => this.#departed.get(socket));
      if (departures.every((one) => one !== undefined && this.#departures.isLate(index, one)))
        program.complain(`a new leader has run ${value} after its client had gone`);
    }
    for (const [value, call] of this.#calls) {
      const { kind } = call.end!;
      if (kind === (written.has(call) ? 'refused' : 'done'))
        program.complain(`${value} was ${kind}, but the log says otherwise`);
    }
  }

  #patienceMs(): number {
    const { dice } = this.#program;
    return Math.ceil(dice.within(0.01, this.#run.cluster.timeouts(dice.pick(PATIENCE))));
  }

  async #write(client: Client, call: Call): Promise<void> {
    const program = this.#program;
    const { cluster } = this.#run;
    const value = `<client-${call.client}.${call.place}>`;
    this.#calls.set(value, call);
    const controller = new AbortController();
    const isAborted = program.dice.chance(0.5);
    if (isAborted) void program.sleep(this.#patienceMs()).then(() => controller.abort());
    const options = isAborted ? { signal: controller.signal } : { timeoutMs: this.#patienceMs() };
    let kind: Outcome['kind'] = 'done';
    try {
      if (program.dice.chance(0.7)) await client.put(KEY, value, options);
      else await client.txn({ do: [{ put: KEY, value }] }, options);
    } catch (thrown) {
      if (!isDleError(thrown, ...EXPECTED_CODES, 'DLE_ABORTED'))
        program.complain(`${value} got ${thrown}`);
      kind = DleError.from(thrown).effect === 'none' ? 'refused' : 'unknown';
      if (kind === 'unknown') cluster.coverage.count('impatient: call given up in flight');
    }
    call.end = { kind, at: cluster.time.now };
    cluster.say(program.name, `${value}: ${kind}`);
  }

  #observe(socket: VirtualSocket): VirtualSocket {
    const write = socket.write.bind(socket);
    socket.once('connect', () =>
      this.#departures.watch(socket, (departure) => this.#departed.set(socket, departure)),
    );
    socket.write = (bytes, taken) => {
      for (const [value] of latin1(bytes).matchAll(MARKS)) {
        const { sockets, end } = this.#calls.get(value)!;
        sockets.add(socket);
        if (end !== undefined && end.at < this.#run.cluster.time.now)
          this.#program.complain(`${value} is sent after it was given up`);
      }
      return write(bytes, taken);
    };
    return socket;
  }
}
