import type { Configuration, NodeId } from '../core/types.js';
import { check } from './check.js';
import type { TestEntry } from './test-entry.js';
import type { TestNode } from './test-node.js';

/**
 * Checks the logs of all nodes against each other:
 *
 * - Log matching: two entries with the same index and term are the same, and so are all entries
 *   before them.
 * - Leader completeness: a new leader has all entries that were committed in earlier terms.
 * - State machine safety: all nodes commit the same entry at an index.
 * - Only a leader commits a new entry. The entry is of its own term, and a majority has it on disk
 *   from then on.
 * - An atomic group is committed as a whole, and no entry of another term follows a part of it.
 */
export class LogInvariants {
  readonly #nodes: readonly TestNode[];
  readonly #entries = new Map<string, TestEntry>();
  readonly #committed: TestEntry[] = [];
  /** The term in which each entry of `#committed` was committed. These terms never fall. */
  readonly #committedIn: number[] = [];
  /** The configuration of the leader that has committed the last entry. */
  #configuration: Configuration = { voters: [] };
  readonly #damagedNodes = new Set<NodeId>();

  constructor(nodes: readonly TestNode[]) {
    this.#nodes = nodes;
    for (const node of nodes) for (const entry of node.log.entries) this.appended(node, entry);
  }

  /** All committed entries, in order. */
  get committed(): readonly TestEntry[] {
    return this.#committed;
  }

  /** The last committed configuration, and all later ones. They may still be committed. */
  get possibleConfigurations(): readonly Configuration[] {
    const last = this.#committed.findLast(({ configuration }) => configuration !== undefined);
    const later = [...this.#entries.values()].filter(({ index }) => index > this.#committed.length);
    return [last, ...later].flatMap((entry) => entry?.configuration ?? []);
  }

  /** The disk of a node has lost flushed entries without an error. */
  lostEntries(node: TestNode): void {
    this.#damagedNodes.add(node.id);
  }

  hasLostEntries(node: TestNode): boolean {
    return this.#damagedNodes.has(node.id);
  }

  appended(node: TestNode, entry: TestEntry): void {
    const { index, term, previousTerm } = entry;
    const key = `${index}@${term}`;
    const first = this.#entries.get(key);
    if (first === undefined) this.#entries.set(key, entry);
    else check(first === entry, `node ${node.id} has a different entry ${key}`);
    const { term: before = 0, isContinued } = node.log.entries[index - 2] ?? {};
    check(
      !isContinued || before === term,
      `on node ${node.id}, entry ${key} follows an unfinished group`,
    );
    check(
      before === previousTerm,
      `on node ${node.id}, entry ${key} follows term ${before}; on another node, term ${previousTerm}`,
    );
  }

  /** A node has won the election of `term`. */
  elected(node: TestNode, term: number): void {
    // A node can learn late that it was elected in an older term. It then lacks entries that were
    // committed in later terms.
    const last = this.#committed[this.#committedIn.findLastIndex((earlier) => earlier < term)];
    if (last === undefined) return;
    // By log matching, a log with this entry also has all earlier ones.
    check(
      node.log.entries[last.index - 1] === last,
      `node ${node.id} leads term ${term} without entry ${last.index}, which is committed`,
    );
  }

  /**
   * The commit index of a node has risen.
   *
   * @param leader the leader of the node's term.
   */
  commitAdvanced(node: TestNode, from: number, to: number, leader: NodeId | undefined): void {
    const { entries } = node.log;
    check(to <= entries.length, `node ${node.id} commits ${to}, which is not in its log`);
    check(!entries[to - 1]?.isContinued, `node ${node.id} commits ${to}, within a group`);
    const isNew = to > this.#committed.length;
    for (let index = from + 1; index <= to; index++) {
      const entry = entries[index - 1]!;
      const other = this.#committed[index - 1];
      if (other === undefined) {
        this.#committed.push(entry);
        this.#committedIn.push(node.core.term);
      } else check(other === entry, `node ${node.id} commits a different entry at ${index}`);
    }
    if (!isNew) return;
    const { term, configuration } = node.core;
    this.#configuration = configuration!.configuration;
    // The check uses the leader of the term, because the node may have stepped down after
    // committing its own removal.
    check(leader === node.id, `node ${node.id} commits ${to} before any leader does`);
    const entryTerm = entries[to - 1]!.term;
    check(
      entryTerm === term,
      `node ${node.id} commits entry ${to} of term ${entryTerm} by counting replicas in term ${term}`,
    );
  }

  /**
   * Checks that a majority has the last committed entry on disk. By log matching, these nodes also
   * have all earlier ones.
   */
  checkCommittedIsDurable(): void {
    const last = this.#committed.at(-1);
    if (last === undefined) return;
    const { voters, outgoing = [] } = this.#configuration;
    this.#checkIsDurable(last, voters);
    if (outgoing.length > 0) this.#checkIsDurable(last, outgoing);
  }

  #checkIsDurable(entry: TestEntry, voters: readonly NodeId[]): void {
    let holders = 0;
    for (const { id, log } of this.#nodes) {
      if (!voters.includes(id)) continue;
      // A voter that has lost data counts as a holder, because its vote cannot elect a leader that
      // lacks the entry.
      const { entries, lostData } = log.durable;
      const isDurable = entries[entry.index - 1] === entry;
      if (isDurable || lostData || this.#damagedNodes.has(id)) holders++;
    }
    check(
      holders * 2 > voters.length,
      `entry ${entry.index} is committed, but durable on only ${holders} of ${voters.length} voters`,
    );
  }
}
