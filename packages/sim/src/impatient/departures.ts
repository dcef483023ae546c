import type { VirtualSocket } from '@dle/virtual';
import { coreOf } from '../cluster/at-rest.js';
import type { Machine } from '../cluster/machine.js';
import type { SimCluster } from '../cluster/sim-cluster.js';

/** The moment at which a node has seen the end of a client's connection. */
export interface Departure {
  readonly machine: Machine;
  /** The last term whose leader the node can have known by then. */
  readonly term: number;
  /** The term of the node when the connection began. */
  readonly firstTerm: number;
  /** The connections that existed then. */
  readonly sockets: ReadonlySet<VirtualSocket>;
}

interface Election {
  readonly at: number;
  readonly term: number;
  readonly leader: Machine;
}

/** Notes when nodes see their clients go, and finds the writes that a later leader has run. */
export class Departures {
  readonly #cluster: SimCluster;
  readonly #elections: Election[] = [];

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
    const note = (leader: Machine): void => {
      const term = coreOf(leader)?.term ?? 0;
      if (term > (this.#elections.at(-1)?.term ?? 0))
        this.#elections.push({ at: cluster.time.now, term, leader });
    };
    cluster.machines.filter((one) => coreOf(one)?.role === 'leader').forEach(note);
    cluster.onLeader(note);
  }

  /** Calls `seen` when the node sees the end of a client's socket, which must be connected. */
  watch({ peer, remoteHost }: VirtualSocket, seen: (departure: Departure) => void): void {
    const { machines, network } = this.#cluster;
    const machine = machines[remoteHost - 1]!;
    const firstTerm = coreOf(machine)?.term ?? 0;
    const note = (): void => {
      peer!.off('end', note).off('close', note);
      const core = coreOf(machine);
      if (core === undefined) return;
      const term = Math.min(core.term, this.#elections.at(-1)?.term ?? 0);
      seen({ machine, term, firstTerm, sockets: new Set(network.sockets) });
    };
    peer!.prependListener('end', note).prependListener('close', note);
  }

  /** Whether the entry at `index` is from a leader to which nothing can have been on its way. */
  isLate(index: number, { term, firstTerm }: Departure): boolean {
    const { entries } = this.#cluster.invariants.ledger;
    const { writtenAt } = entries.find((entry) => entry.index === index)!;
    const writer = this.#elections.findLast(({ at }) => at <= writtenAt);
    if (writer === undefined || writer.term <= term) return false;
    const known = this.#elections.filter((one) => firstTerm <= one.term && one.term <= term);
    return known.every(({ leader }) => leader !== writer.leader);
  }
}
