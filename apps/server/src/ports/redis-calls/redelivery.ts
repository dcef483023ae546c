import { type Clock, DleError, type Logger } from '@dle/common';
import { latin1, type TimeBudget, whenTime } from '@dle/common/internal';
import type { Step } from '@dle/redis';
import { failureOf, isError, splitArray } from '@dle/redis/internal';
import { askMember } from '../../cluster/leader/operator-choice.js';
import type { Consensus } from '../../cluster/raft/raft-runner.js';
import { readReceipt } from '../redis-steps/receipts.js';
import type { CallRouter } from './call-router.js';
import { HELD, type Known } from './member-requests.js';
import { partsOfId } from './witnesses.js';

/**
 * A node counts as lost if it has not answered for its receipts in so many reviews, which take five
 * seconds. Unlike a clock, their number leaves out the time in which the leader was blocked.
 */
const LOST_REVIEWS = 10;
/** In place of a number of reviews: the node has said that it does not hold the receipt. */
const DISOWNED = Number.POSITIVE_INFINITY;
/** So many receipts are asked for or put back together. */
const AT_ONCE = 256;

export interface RedeliveryComponents {
  readonly clock: Clock;
  readonly turns: TimeBudget;
  readonly logger: Logger;
  readonly commands: Pick<CallRouter, 'settleReceipts' | 'members'>;
  readonly consensus: () => Consensus | undefined;
}

/**
 * Lets the leader put back the elements of the receipts that no node holds, unless a witness knows
 * that the reply was written. It asks a node only for those that two reviews have seen, and a
 * healthy node confirms a receipt sooner.
 */
export class Redelivery {
  readonly #components: RedeliveryComponents;
  /** For each receipt, the number of reviews since it was first seen, or last said to be held. */
  #reviews = new Map<string, number>();
  #term = 0;
  #isReturning = false;
  /** The code with which the last return has failed. */
  #failedWith: string | undefined;

  constructor(components: RedeliveryComponents) {
    this.#components = components;
  }

  /** To be called at each review of a leader. Rejects if the store cannot be read. */
  async review(): Promise<void> {
    const consensus = this.#components.consensus();
    if (consensus === undefined) return;
    const { raft, replica, transport } = consensus;
    const before = raft.core.term === this.#term ? this.#reviews : undefined;
    this.#term = raft.core.term;
    this.#reviews = new Map();
    const byNode = new Map<number, string[]>();
    for (const id of replica.counts.receipts) {
      const { node } = partsOfId(id);
      this.#reviews.set(id, transport.peer(node)?.isBusy ? 0 : (before?.get(id) ?? -1) + 1);
      if (!byNode.has(node)) byNode.set(node, []);
      byNode.get(node)!.push(id);
    }
    const lost = [...byNode].flatMap(([node, ids]) => this.#lostAmong(consensus, node, ids));
    if (lost.length === 0) this.#failedWith = undefined;
    if (lost.length === 0 || this.#isReturning) return;
    this.#isReturning = true;
    try {
      // After a failure, the next review or the next leader finds the receipts that are left.
      const logFailure = (thrown: unknown): void => this.#logFailure(DleError.from(thrown));
      const undelivered = await this.#dropDelivered(consensus, lost).catch(logFailure);
      await this.#putBack(await this.#read(consensus, undelivered ?? [])).catch(logFailure);
    } finally {
      this.#isReturning = false;
    }
  }

  #logFailure({ code, message }: DleError): void {
    if (code === this.#failedWith) return;
    this.#failedWith = code;
    const what = 'the elements of undelivered pops are not back yet, and the leader tries again';
    this.#components.logger.warn({ code }, `${what}: ${message}`);
  }

  /** Returns the receipts of a node whose elements go back now, and asks it about the others. */
  #lostAmong(consensus: Consensus, node: number, ids: readonly string[]): readonly string[] {
    const reviewsOf = (id: string): number => this.#reviews.get(id)!;
    const disowned = ids.filter((id) => reviewsOf(id) === DISOWNED);
    const doubted = ids.filter((id) => reviewsOf(id) > 0 && reviewsOf(id) !== DISOWNED);
    const isLost = doubted.some((id) => reviewsOf(id) >= LOST_REVIEWS);
    for (let at = 0; at < doubted.length; at += AT_ONCE)
      void this.#askHolder(consensus, node, doubted.slice(at, at + AT_ONCE));
    // All pops of a lost node go back together, which keeps their order.
    return isLost ? disowned.concat(doubted) : disowned;
  }

  async #askHolder(consensus: Consensus, node: number, ids: readonly string[]): Promise<void> {
    const { held } = await this.#ask(consensus, node, ids);
    if (held === undefined) return;
    for (const [at, id] of ids.entries()) this.#reviews.set(id, held[at] ? 0 : DISOWNED);
  }

  /** Deletes the receipts whose replies a witness knows of, and returns the others. */
  async #dropDelivered(consensus: Consensus, all: readonly string[]): Promise<string[]> {
    const undelivered: string[] = [];
    for (let from = 0; from < all.length; from += AT_ONCE) {
      const ids = all.slice(from, from + AT_ONCE);
      const peers = [...consensus.transport.peers].filter(({ isAnswering }) => isAnswering);
      const nodes = [consensus.raft.core.id, ...peers.map(({ member }) => member.id)];
      const answers = await Promise.all(nodes.map((node) => this.#ask(consensus, node, ids)));
      const delivered = ids.filter((_, at) => answers.some(({ witnessed }) => witnessed?.[at]));
      undelivered.push(...ids.filter((id) => !delivered.includes(id)));
      if (delivered.length > 0) await this.#components.commands.settleReceipts([], delivered);
    }
    return undelivered;
  }

  /** The answer is empty if the node gives none. */
  async #ask(consensus: Consensus, node: number, ids: readonly string[]): Promise<Partial<Known>> {
    if (node === consensus.raft.core.id) return this.#components.commands.members.knownOf(ids);
    return askMember(consensus, consensus.transport.peer(node), { op: HELD, ids }).catch(
      () => ({}),
    );
  }

  /** Returns the steps that undo the pops, the last pop first, so that a list regains its order. */
  async #read({ replica, coordinator }: Consensus, ids: readonly string[]): Promise<Step[]> {
    const pops = [];
    for (const id of ids) {
      await new Promise<void>((resolve) => whenTime(this.#components, resolve));
      const pop = await coordinator.read(
        () => {},
        (disk) => disk.attempt(() => readReceipt(replica.state, id)),
      );
      if (pop !== undefined) pops.push({ ...pop, ...partsOfId(id) });
    }
    pops.sort((one, other) => other.index - one.index || other.place - one.place);
    return pops.map(({ step }) => step);
  }

  async #putBack(steps: Step[]): Promise<void> {
    const { commands, logger, consensus } = this.#components;
    while (steps.length > 0 && consensus()?.raft.isLeader) {
      const { replies } = await commands.settleReceipts(steps.slice(0, AT_ONCE), []);
      for (const [at, { receipt }] of steps.splice(0, replies.length).entries()) {
        const reply = replies[at]!;
        const failure = failureOf(reply);
        if (failure?.code === 'DLE_DISK_FULL') throw failure;
        // The commands of a transaction fail one by one.
        const error = [splitArray(reply)].flat().find(isError);
        if (error === undefined) continue;
        await commands.settleReceipts([], [receipt!.id]);
        const why = latin1(error.subarray(1, -2));
        logger.warn({}, `the elements of an undelivered pop could not be put back: ${why}`);
      }
    }
  }
}
