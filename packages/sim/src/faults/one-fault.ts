import type { Machine } from '../cluster/machine.js';
import type { SimCluster } from '../cluster/sim-cluster.js';
import { type SingleFault, SLOW_FAULTS } from '../plan.js';

/** How long a slow disk, process or network takes, in milliseconds. */
const SLOW_MS = 60;
/** Longer than any timeout. */
const FOR_EVER_MS = 1_000_000;

/** A single fault of one node in a cluster that is otherwise healthy. */
export class OneFault {
  /** Description of the fault. */
  readonly what: string;
  readonly isSlowness: boolean;
  readonly kind: SingleFault['kind'];
  readonly machine: Machine;
  readonly #cluster: SimCluster;
  #isOver = false;

  constructor(cluster: SimCluster, { kind, hitsLeader }: SingleFault, voters: readonly number[]) {
    const { dice, machines } = cluster;
    this.#cluster = cluster;
    const among = machines.filter(({ id }) => voters.includes(id));
    const leading = among.filter(({ node }) => node?.internals.consensus?.raft.isLeader);
    const machine = dice.pick(leading.length > 0 && hitsLeader ? leading : among);
    this.isSlowness = SLOW_FAULTS.some((slow) => slow === kind);
    this.machine = machine;
    this.what = `${machine.name} gets fault ${kind}`;
    this.kind = kind;
  }

  /** With `isolate`, the clients at `clientHosts` lose the node as well. */
  begin(clientHosts: readonly number[]): void {
    const cluster = this.#cluster;
    const { machines, network } = cluster;
    const { machine, kind } = this;
    const ids = machines.map(({ id }) => id);
    cluster.say(machine.name, `gets the single fault ${kind}`);
    switch (kind) {
      case 'crash':
        machine.crash();
        break;
      case 'kill':
        machine.kill();
        break;
      case 'pause':
        machine.pause(FOR_EVER_MS);
        break;
      case 'isolate': {
        const others = ids.filter((id) => id !== machine.id);
        network.links.split([machine.id], [...others, ...clientHosts]);
        break;
      }
      case 'hangDisk':
        machine.device.hang(FOR_EVER_MS);
        break;
      case 'slowDisk':
        machine.device.addedMs = SLOW_MS;
        break;
      case 'starve':
        this.#starve();
        break;
      case 'farAway':
        network.addedDelays.set(machine.id, () => SLOW_MS / 2);
        break;
    }
  }

  /** Whether the slow node does not lead, and knows its state unless its priority explains that. */
  get isSteppedAround(): boolean {
    const { raft, health } = this.machine.node?.internals.consensus ?? {};
    const better = this.#cluster.machines.filter((one) => one.priority > this.machine.priority);
    if (this.isTolerated) return true;
    return raft?.isLeader === false && (health?.degradation !== undefined || better.length > 0);
  }

  /**
   * Whether earlier faults and transfers let the slow node lead: it has taken over from a node that
   * was slow too, the alternatives keep losing the leadership, or an operator has chosen it.
   */
  get isTolerated(): boolean {
    const { leaderChoice, health } = this.machine.node?.internals.consensus ?? {};
    const [own, ...others] = leaderChoice?.candidates() ?? [];
    if (own === undefined) return false;
    if (health?.degradation) return !own.isSlow || others.every(({ isSlow }) => isSlow);
    const better = others.filter(({ priority }) => priority > own.priority);
    return better.length > 0 && (own.isChosen || better.every(({ isSlow }) => isSlow));
  }

  #starve(): void {
    if (this.#isOver) return;
    const { life } = this.machine;
    life.pausedUntil = this.#cluster.time.now + 2 * SLOW_MS;
    life.clock.setTimer(() => life.clock.setTimer(() => this.#starve(), 5), 1);
  }

  end(): void {
    const { machine } = this;
    const { network } = this.#cluster;
    this.#cluster.say(machine.name, 'has recovered from the fault');
    this.#isOver = true;
    network.links.heal();
    network.addedDelays.clear();
    machine.goOn();
    machine.device.calmDown();
    if (!machine.isRunning) this.#cluster.start(machine);
  }
}
