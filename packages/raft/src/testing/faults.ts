import type { Dice } from '@dle/common/testing';
import type { Fault, FaultPlan } from './fault-plan.js';
import type { NodePicker } from './node-picker.js';
import type { SimCluster } from './sim-cluster.js';
import type { TestNode } from './test-node.js';

/** Number of old messages that are delivered again at once. */
const REPLAYED_MESSAGES = 10;

/** Injects the faults of a plan into a cluster. */
export class Faults {
  readonly #dice: Dice;
  readonly #cluster: SimCluster;
  readonly #picker: NodePicker;
  readonly #plan: FaultPlan;
  #isOver = false;
  /** No entries are proposed before this time. */
  noProposalsUntil = 0;

  constructor(
    components: { dice: Dice; cluster: SimCluster; picker: NodePicker },
    plan: FaultPlan,
  ) {
    this.#dice = components.dice;
    this.#cluster = components.cluster;
    this.#picker = components.picker;
    this.#plan = plan;
  }

  /** Cancels the remaining steps of earlier faults. */
  end(): void {
    this.#isOver = true;
  }

  inject(fault: Fault): void {
    const node = this.#picker.faultTarget();
    if (node === undefined) return;
    switch (fault) {
      case 'crash':
        this.#cluster.crash(node);
        this.#restartLater(node);
        break;
      case 'failLog':
        this.#cluster.failLog(node);
        this.#restartLater(node);
        break;
      case 'wipe':
        this.#wipe(node);
        break;
      case 'pause':
        this.#cluster.pause(node, this.#dice.between(1, 4 * this.#plan.options.electionTimeoutMs));
        break;
      case 'announcePause':
        this.#announcePause();
        break;
      case 'campaign':
        this.#cluster.campaign(node);
        break;
      case 'transfer':
        this.#transfer();
        break;
      case 'restartVoters':
        this.#restartVoters();
        break;
      case 'isolateLeader':
        this.#isolateLeader();
        break;
      case 'replay':
        this.#cluster.replay(node, REPLAYED_MESSAGES);
        break;
      case 'restartAtOnce':
        this.#restartAtOnce(node);
        break;
      case 'transferAndCutInbound': {
        const leader = this.#transfer();
        // The cut comes at the moment when the leader sends `timeoutNow`.
        this.#cluster.schedule(1, () => {
          if (leader !== undefined && !this.#isOver) this.#cutInbound(leader);
        });
        break;
      }
      default:
        this.#disconnect(fault, node);
    }
  }

  /**
   * Destroys at most one disk at a time, and only if another voter has all committed entries in
   * every configuration that can come into force.
   */
  #wipe(node: TestNode): void {
    const { nodes, invariants } = this.#cluster;
    if (nodes.some(({ log }) => log.durable.lostData)) return;
    const { possibleConfigurations } = invariants.log;
    const isSafe = possibleConfigurations.every(
      ({ voters, outgoing = voters }) => Math.min(voters.length, outgoing.length) > 1,
    );
    if (possibleConfigurations.length === 0 || !isSafe) return;
    this.#cluster.wipe(node);
    this.#restartLater(node);
  }

  #transfer(): TestNode | undefined {
    const leader = this.#picker.likelyLeader();
    const target = this.#dice.pick([{ id: 0 }, ...this.#cluster.nodes]).id;
    if (leader !== undefined) this.#cluster.transfer(leader, target);
    return leader;
  }

  /**
   * Tests the lease after restarts. One node is cut off from the leader. When it is about to
   * campaign, all others are cut off too, and those that acknowledged the leader last are
   * restarted. If they voted now, there would be a new leader during the lease of the old one.
   */
  #restartVoters(): void {
    const { nodes, links } = this.#cluster;
    const leader = nodes.find((node) => node.leads);
    if (leader === undefined) return;
    const others = nodes.filter((node) => node !== leader);
    const candidate = this.#dice.pick(others.length === 0 ? nodes : others);
    links.split([leader.id], [candidate.id]);
    const { electionTimeoutMs } = this.#plan.options;
    // Proposals pause, because the candidate would otherwise lack entries and lose the election.
    this.noProposalsUntil = this.#cluster.now + 3 * electionTimeoutMs;
    this.#cluster.schedule(this.#dice.between(electionTimeoutMs, 2 * electionTimeoutMs), () => {
      if (this.#isOver || !leader.leads) return;
      links.split(
        [leader.id],
        others.map(({ id }) => id),
      );
      for (const node of others) {
        if (node === candidate || !node.isUp) continue;
        this.#cluster.crash(node);
        this.#cluster.start(node);
      }
    });
  }

  /**
   * Tests the end of the lease. The leader is cut off from all others, and one of them tries again
   * and again to replace it. The lease must have ended before that succeeds, even if the leader's
   * clock is the slowest and theirs are the fastest.
   */
  #isolateLeader(): void {
    const { nodes, links } = this.#cluster;
    const leader = nodes.find((node) => node.leads);
    if (leader === undefined) return;
    const others = nodes.filter((node) => node !== leader);
    links.split(
      [leader.id],
      others.map(({ id }) => id),
    );
    if (leader.id === this.#plan.slowDisk || this.#dice.chance(0.2)) this.#replaceUnflushed(leader);
    // Only one node campaigns, because several candidates would split the votes.
    const [candidate] = others
      .filter(({ isUp }) => isUp)
      .sort((some, other) => other.core.lastIndex - some.core.lastIndex);
    const { electionTimeoutMs } = this.#plan.options;
    for (let parts = 16; parts <= 24; parts++) {
      this.#cluster.schedule(Math.ceil((parts * electionTimeoutMs) / 16), () => {
        if (this.#isOver || !leader.leads || !candidate?.isUp || this.#cluster.isPaused(candidate))
          return;
        if (candidate.core.role === 'follower') this.#cluster.campaign(candidate);
      });
    }
  }

  /**
   * Lets an isolated leader hear the others while its last write is on the way to its disk. The
   * flush of that write must not count for the entries that the next leader puts in its place.
   */
  #replaceUnflushed(leader: TestNode): void {
    const { electionTimeoutMs } = this.#plan.options;
    const { links, nodes } = this.#cluster;
    this.#cluster.stallDisk(leader, 3 * electionTimeoutMs);
    links.heal();
    for (const { id } of nodes) if (id !== leader.id) links.cut(leader.id, id);
  }

  /**
   * Lets the leader announce a pause, stay silent for less or more than that time, and end the
   * pause.
   */
  #announcePause(): void {
    const cluster = this.#cluster;
    const isAwake = (node: TestNode): boolean => node.leads && !cluster.isPaused(node);
    const leader = cluster.nodes.find(isAwake);
    if (leader === undefined) return;
    const { electionTimeoutMs } = this.#plan.options;
    const pauseMs = this.#dice.between(1, 4 * electionTimeoutMs);
    const beginsMs = this.#dice.between(1, electionTimeoutMs);
    const silentMs = this.#dice.between(1, 2 * pauseMs);
    cluster.announcePause(leader, pauseMs);
    cluster.schedule(beginsMs, () => {
      if (!this.#isOver && isAwake(leader)) cluster.pause(leader, silentMs);
    });
    cluster.schedule(beginsMs + silentMs + 1, () => {
      if (isAwake(leader)) cluster.announcePause(leader, 0);
    });
  }

  /**
   * Cuts the leader off before it writes, and restarts it when the write is flushed. It then has an
   * entry that no other node knows.
   */
  isolateNextWrite(leader: TestNode): void {
    const { nodes, links } = this.#cluster;
    links.split(
      [leader.id],
      nodes.map(({ id }) => id).filter((id) => id !== leader.id),
    );
    this.#cluster.schedule(this.#plan.maxFlushMs + 1, () => {
      if (this.#isOver || !leader.isUp || this.#cluster.isPaused(leader)) return;
      this.#cluster.crash(leader);
      this.#restartLater(leader);
    });
  }

  /**
   * Restarts a node at once, and repeats its reads and old messages. Answers to requests from
   * before the restart must not be accepted.
   */
  #restartAtOnce(node: TestNode): void {
    const { electionTimeoutMs } = this.#plan.options;
    const read = (): void => {
      if (!this.#isOver && node.isUp && !this.#cluster.isPaused(node)) {
        this.#cluster.read(node, 'follower');
        this.#cluster.replay(node, REPLAYED_MESSAGES);
      }
    };
    read();
    this.#cluster.crash(node);
    this.#cluster.start(node);
    for (let eighth = 1; eighth <= 8; eighth++) {
      this.#cluster.schedule(Math.ceil((eighth * electionTimeoutMs) / 8), read);
    }
  }

  #cutInbound({ id }: TestNode): void {
    const { links, nodes } = this.#cluster;
    for (const other of nodes) if (other.id !== id) links.cut(other.id, id);
  }

  #restartLater(node: TestNode): void {
    const { electionTimeoutMs } = this.#plan.options;
    const longest = this.#dice.chance(0.3) ? electionTimeoutMs / 10 : 4 * electionTimeoutMs;
    this.#cluster.schedule(this.#dice.between(0, Math.floor(longest)), () => {
      if (!node.isUp) this.#cluster.start(node);
    });
  }

  #disconnect(
    fault: 'split' | 'isolate' | 'cutOneWay' | 'cutBothWays' | 'cutInbound' | 'heal',
    node: TestNode,
  ): void {
    const { id } = node;
    const { links, nodes } = this.#cluster;
    const others = nodes.map((node) => node.id).filter((other) => other !== id);
    if (fault === 'heal') links.heal();
    else if (fault === 'isolate') links.split([id], others);
    else if (fault === 'cutInbound') this.#cutInbound(node);
    else if (fault === 'cutBothWays') links.split([id], [this.#dice.pick([...others, id])]);
    else if (fault === 'cutOneWay' && others.length > 0) links.cut(id, this.#dice.pick(others));
    else if (fault === 'split') {
      const side = others.filter(() => this.#dice.chance(0.5));
      const otherSide = others.filter((other) => !side.includes(other));
      links.split([id, ...side], otherSide);
    }
  }
}
