import type { Dice } from '@dle/common/testing';
import type { SimCluster } from './sim-cluster.js';
import type { TestNode } from './test-node.js';

/** Picks the nodes for requests and faults. */
export class NodePicker {
  readonly #dice: Dice;
  readonly #cluster: SimCluster;

  constructor({ dice, cluster }: { dice: Dice; cluster: SimCluster }) {
    this.#dice = dice;
    this.#cluster = cluster;
  }

  anyNode(): TestNode | undefined {
    const running = this.running;
    return running.length === 0 ? undefined : this.#dice.pick(running);
  }

  /**
   * Usually returns a node that believes that it leads, of which there may be several. Otherwise
   * returns any running node.
   */
  likelyLeader(): TestNode | undefined {
    const running = this.running;
    const leaders = running.filter((node) => node.leads);
    const choices = this.#dice.chance(0.9) ? leaders : running;
    return choices.length === 0 ? undefined : this.#dice.pick(choices);
  }

  get running(): readonly TestNode[] {
    return this.#cluster.nodes.filter((node) => node.isUp && !this.#cluster.isPaused(node));
  }

  /**
   * Returns a node for a fault. It prefers leaders and nodes with unflushed writes, where faults
   * find the most bugs.
   */
  faultTarget(): TestNode | undefined {
    const { running } = this;
    if (running.length === 0) return undefined;
    const busy = running.filter((node) => node.log.unflushed > 0);
    const leading = running.filter((node) => node.leads);
    const choices = this.#dice.pick([running, busy, leading]);
    return this.#dice.pick(choices.length === 0 ? running : choices);
  }
}
