import type { CoreEffect, NodeId, Role } from '@dle/raft';
import type { TestBatch, TestEntry, TestNode } from '@dle/raft/testing';

/** Returns the label under which the page shows an entry. */
export function labelOf({ index, value, configuration }: TestEntry): string {
  if (configuration === undefined) return value || 'start';
  if (index === 1) return 'setup';
  const { voters, outgoing = [], learners = [] } = configuration;
  const parts = [outgoing.length > 0 && `${outgoing.join('')}&`, voters.join('')];
  return [...parts, learners.length > 0 && `+${learners.join('')}`].filter(Boolean).join('');
}

/** Says in words what has changed on the nodes: roles, votes and logs. */
export class Narrator {
  readonly #roles = new Map<NodeId, Role>();
  /** The last term in which each node has asked for votes. */
  readonly #campaigns = new Map<NodeId, number>();
  /** The log of each node after its last change. */
  readonly #logs = new Map<NodeId, readonly TestEntry[]>();

  /** A node has started. */
  started(node: TestNode): void {
    this.#roles.set(node.id, 'follower');
    this.#logs.set(node.id, [...node.log.entries]);
  }

  /** Returns a sentence for each change of this step. */
  stepped(node: TestNode, effects: readonly CoreEffect[]): readonly string[] {
    return effects.flatMap((effect) => this.#textOf(node, effect) ?? []);
  }

  #textOf(node: TestNode, effect: CoreEffect): string | undefined {
    const name = `Node ${node.id}`;
    switch (effect.type) {
      case 'role':
        return this.#roleText(node, effect);
      case 'saveVote':
        if (effect.vote === 0 || effect.vote === node.id) return undefined;
        return `${name} votes for node ${effect.vote} in term ${effect.term}.`;
      case 'appendNoop':
        return this.#written(node, `${name} writes the start of its term.`);
      case 'appendProposed':
      case 'appendConfiguration':
        return this.#written(node, `${name} writes ${namesOf(node.log.entries.slice(-1))}.`);
      case 'appendReceived': {
        const { entries, firstIndex } = effect.entries as TestBatch;
        const received = namesOf(entries.slice(effect.fromIndex - firstIndex));
        const replaced = this.#logs.get(node.id)!.slice(effect.fromIndex - 1);
        const text = `${name} receives ${received}`;
        const lost = replaced.length > 0 ? `, and drops ${namesOf(replaced)}` : '';
        return this.#written(node, `${text}${lost}.`);
      }
      case 'send': {
        const { type, term } = effect.message;
        if (type !== 'voteRequest' || this.#campaigns.get(node.id) === term) return undefined;
        this.#campaigns.set(node.id, term);
        return `${name} asks for votes in term ${term}.`;
      }
      default:
        return undefined;
    }
  }

  #written(node: TestNode, text: string): string {
    this.#logs.set(node.id, [...node.log.entries]);
    return text;
  }

  #roleText(
    { id }: TestNode,
    { role, term, leader }: Extract<CoreEffect, { type: 'role' }>,
  ): string | undefined {
    const before = this.#roles.get(id);
    this.#roles.set(id, role);
    switch (role) {
      case 'leader':
        return `Node ${id} leads in term ${term}.`;
      // A candidate is announced later, when it asks for votes, which it does once its own vote is
      // on its disk.
      case 'candidate':
        return undefined;
      case 'preCandidate':
        return `Node ${id} hears no leader, and asks whether it could win.`;
      case 'follower':
        if (before === 'leader') return `Node ${id} gives up leading.`;
        if (leader !== 0) return `Node ${id} follows node ${leader}.`;
        return before === 'candidate' ? `Node ${id} has lost the vote.` : undefined;
    }
  }
}

/** Names entries in a sentence. */
export function namesOf(entries: readonly TestEntry[]): string {
  return entries.map((entry) => `“${labelOf(entry)}”`).join(', ');
}
