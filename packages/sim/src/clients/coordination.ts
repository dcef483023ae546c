import { Dice } from '@dle/common/testing';
import { lockProblems } from '../checks/lock-problems.js';
import { mapProblems } from '../checks/map-problems.js';
import { replayProblems } from '../checks/replay.js';
import { leftovers, sessionProblems, slotProblems } from '../checks/session-problems.js';
import { watchProblems } from '../checks/watch-problems.js';
import type { SimCluster } from '../cluster/sim-cluster.js';
import type { ClientFault, CoordinationPlan } from '../plan.js';
import { CallLog } from './call-log.js';
import { CoordinatingClient } from './coordinating-client.js';
import type { MapRecord } from './map-reader.js';
import { Tenures } from './tenures.js';
import type { WatchRecord } from './watcher.js';

/** Host numbers of these clients start here. */
const FIRST_HOST = 400;
/** Duration of the last fault of a client, relative to the time to live of its session. */
const AWAY = 1.6;
/** How long clients that wait for keys continue without any faults, in milliseconds. */
const UNDISTURBED_MS = 3_000;
/** Most examples in the report of a broken cluster. */
const MOST_PROOFS = 5;

interface Place {
  readonly host: number;
  client: CoordinatingClient;
}

/** Runs the coordinating clients, and the faults of their processes. */
export class Coordination {
  readonly hosts: readonly number[];
  readonly #cluster: SimCluster;
  readonly #plan: CoordinationPlan;
  readonly #dice: Dice;
  readonly #calls: CallLog;
  readonly #tenures: Tenures;
  readonly #watches: WatchRecord[] = [];
  readonly #maps: MapRecord[] = [];
  readonly #places: readonly Place[];
  #clients = 0;
  #numbers = 0;
  #isCalm = false;
  /** The client that is away at the end. */
  #away: CoordinatingClient | undefined;
  /** End of the last fault. */
  #lastFaultEnds = 0;

  constructor(cluster: SimCluster, plan: CoordinationPlan) {
    this.#cluster = cluster;
    this.#plan = plan;
    this.#dice = new Dice(plan.seed, 0);
    this.#calls = new CallLog(cluster);
    this.#tenures = new Tenures(cluster.time);
    this.hosts = Array.from({ length: plan.clients }, (_, at) => FIRST_HOST + at);
    this.#places = this.hosts.map((host) => ({ host, client: this.#begin(host) }));
    if (plan.clients > 0 && plan.faults.length > 0) this.#disturbLater();
  }

  get isWorking(): boolean {
    return this.#places.some(({ client }) => client.isWorking);
  }

  /** Whether a client is still away while its session expires. */
  get isDisturbed(): boolean {
    return this.#cluster.time.now < this.#lastFaultEnds;
  }

  /**
   * Ends the faults of the clients. In some runs, one last client is away for longer than its
   * session lives, while the others continue.
   */
  calmDown(): void {
    this.#isCalm = true;
    for (const { client } of this.#places) client.calmDown();
    const { lastFault, sessionTtlMs } = this.#plan;
    if (lastFault === undefined || this.#places.length === 0) return;
    const ms = sessionTtlMs * AWAY;
    this.#lastFaultEnds = this.#cluster.time.now + ms;
    // After the network has recovered.
    this.#cluster.schedule(1, () => {
      const place = this.#dice.pick(this.#places);
      this.#away = place.client;
      this.#disturb(place, lastFault, ms);
    });
  }

  /**
   * The cluster has no more faults, and its members do not change. Clients that wait for keys
   * continue for a while.
   */
  becomeUndisturbed(): void {
    const { time } = this.#cluster;
    for (const { client } of this.#places) {
      if (client !== this.#away) client.becomeUndisturbed();
    }
    if (this.#places.length === 0 || !this.#plan.works.includes('take')) return;
    this.#lastFaultEnds = Math.max(this.#lastFaultEnds, time.now + UNDISTURBED_MS);
  }

  stop(): void {
    for (const { client } of this.#places) client.stop();
  }

  /** What the cluster still stores for clients that have ended. */
  get leftovers(): readonly string[] {
    return leftovers(this.#cluster.invariants.ledger.allKeys, this.#plan.outlivesSessions);
  }

  /** All contradictions between the log and the answers to clients. */
  get problems(): readonly string[] {
    const { ledger } = this.#cluster.invariants;
    return [
      this.#calls.problems,
      replayProblems(ledger, this.#calls.calls, {
        fastestRate: 1 + this.#cluster.plan.skew,
        // The clock of the previous leader may have stood still in the longest freeze.
        electionMs: this.#cluster.timeouts(4),
      }),
      slotProblems(ledger),
      sessionProblems(ledger, this.#tenures.sessions),
      watchProblems(ledger, this.#watches, this.#calls.calls),
      mapProblems(ledger, this.#maps),
      lockProblems(ledger, this.#tenures.locks),
    ].flatMap((problems) => problems.slice(0, MOST_PROOFS));
  }

  #begin(host: number): CoordinatingClient {
    const { skew } = this.#plan;
    const components = {
      cluster: this.#cluster,
      dice: new Dice(this.#dice.random.nextUint32(), 0),
      calls: this.#calls,
      tenures: this.#tenures,
      watches: this.#watches,
      maps: this.#maps,
      nextNumber: () => ++this.#numbers,
    };
    const life = this.#cluster.makeLife(1 + this.#dice.within(-skew, skew));
    const name = `coordinator ${++this.#clients}`;
    return new CoordinatingClient(components, this.#plan, { name, host, life });
  }

  #disturbLater(): void {
    this.#cluster.schedule(this.#dice.between(1, 2 * this.#plan.msBetweenFaults), () => {
      if (this.#isCalm) return;
      const place = this.#dice.pick(this.#places);
      const ms = this.#dice.magnitude(this.#plan.maxFaultMs);
      this.#disturb(place, this.#dice.pick(this.#plan.faults), ms);
      this.#disturbLater();
    });
  }

  #disturb(place: Place, fault: ClientFault, ms: number): void {
    const { client, host } = place;
    const { time, network, machines, coverage } = this.#cluster;
    if (client.life.pausedUntil > time.now) return;
    this.#cluster.say(client.name, `gets fault ${fault}, for ${ms} ms if it has an end`);
    coverage.count(`client: ${fault}`);
    switch (fault) {
      case 'abandon':
        client.life.end();
        network.processEnded(client.life);
        this.#tenures.ended(client);
        place.client = this.#begin(host);
        return;
      case 'cutOff': {
        const ids = machines.map(({ id }) => id);
        network.links.split([host], ids);
        this.#cluster.schedule(ms, () => {
          for (const id of ids) {
            network.links.mend(host, id);
            network.links.mend(id, host);
          }
        });
        return;
      }
      case 'sleep':
        client.life.sleep();
        break;
      case 'pause':
        break;
    }
    client.life.pausedUntil = time.now + ms;
    client.pauses.push({ from: time.now, until: time.now + ms });
  }
}
