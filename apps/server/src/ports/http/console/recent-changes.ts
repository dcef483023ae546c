import type { ChangeView } from '@dle/console/internal';
import type { NodeStatus } from '@dle/protocol';

/** Maximum number of changes that are kept. */
const MAX_CHANGES = 50;

/** Remembers what has changed in the cluster, as this node sees it. */
export class RecentChanges {
  readonly #changes: ChangeView[] = [];
  readonly #timeOfDay: () => number;
  /** The members that have answered before, and do not answer now. */
  readonly #silent = new Set<number>();
  #before: NodeStatus | undefined;

  constructor(timeOfDay: () => number) {
    this.#timeOfDay = timeOfDay;
  }

  /** The newest change comes first. */
  get all(): readonly ChangeView[] {
    return this.#changes.toReversed();
  }

  /** To be called about once a second. */
  note(status: NodeStatus): void {
    const before = this.#before;
    this.#before = status;
    if (before === undefined) this.#add(`Node ${status.node} started.`);
    else if (status.leader !== before.leader) this.#noteLeader(status);
    // Report no changes of members before the first leader, because the node is still learning who
    // they are.
    if (before?.leader === undefined) return;
    this.#noteMembers(before, status);
  }

  #noteLeader({ leader, role }: NodeStatus): void {
    if (role === 'removed') this.#add('This node was removed from the cluster.');
    else this.#add(leader === undefined ? 'The cluster has no leader.' : `Node ${leader} leads.`);
  }

  #noteMembers(before: NodeStatus, { node, members }: NodeStatus): void {
    const known = new Map(before.members.map((member) => [member.id, member]));
    for (const { id, reachable } of members) {
      const old = known.get(id);
      known.delete(id);
      if (old === undefined) this.#add(`Node ${id} was added.`);
      else if (id !== node && old.reachable === true && reachable === false) {
        this.#silent.add(id);
        this.#add(`Node ${id} stopped answering.`);
      } else if (reachable === true && this.#silent.delete(id)) this.#add(`Node ${id} is back.`);
    }
    for (const id of known.keys()) this.#add(`Node ${id} was removed.`);
  }

  #add(text: string): void {
    this.#changes.push({ at: this.#timeOfDay(), text });
    if (this.#changes.length > MAX_CHANGES) this.#changes.shift();
  }
}
