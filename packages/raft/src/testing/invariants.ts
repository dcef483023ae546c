import { isJoint, isOnlyVoter } from '../core/configuration.js';
import type { CoreEffect, CoreOptions, Event, Message, NodeId } from '../core/types.js';
import { checkBounds } from './bounds.js';
import { check } from './check.js';
import { checkConfiguration, checkLeaderIsVoter } from './configuration-invariants.js';
import { ContactInvariants } from './contact-invariants.js';
import { LogInvariants } from './log-invariants.js';
import { ReadInvariants } from './read-invariants.js';
import type { TestNode } from './test-node.js';

/** What a node has told others. It must not contradict this later, not even after a crash. */
interface NodeRecord {
  term: number;
  commit: number;
  isIdle: boolean;
  /** When the disk started to write after it was idle, or when it last completed a write. */
  busySince: number;
  /** When the current leadership transfer started. */
  transferSince: number;
  /** In a transfer that drains a backlog, a commit beyond this index counts as a new start. */
  drainedTo: number;
  /** The highest term in which the node has sent a message. */
  spokenTerm: number;
  /** The votes of the node by term. */
  readonly votes: Map<number, NodeId>;
}

/**
 * Checks the invariants of Raft (paper figure 3, and what follows from them) after each step. The
 * cost does not grow with the length of the run.
 *
 * - There is one leader per term. A node has one vote per term, also after a crash.
 * - Terms never fall. What a message says is durable before the message is sent.
 * - A leader that transfers leadership accepts no entries, and gives up after an election timeout.
 * - A leader has a disk that works.
 * - Only applied entries are purged, and the size of the log is bounded.
 * - A node has all entries that it has acknowledged, unless its disk was damaged.
 *
 * Other files check the other invariants: `LogInvariants`, `ReadInvariants`, `ContactInvariants`,
 * `checkBounds` and `checkConfiguration`.
 */
export class Invariants {
  readonly #options: Omit<CoreOptions, 'id'>;
  readonly log: LogInvariants;
  readonly reads: ReadInvariants = new ReadInvariants();
  readonly #contacts: ContactInvariants;
  readonly #known = new Map<NodeId, NodeRecord>();
  /** The leader of each term. */
  readonly #leaders = new Map<number, NodeId>();

  /** @param clock returns the time on the clock of a node. */
  constructor(
    nodes: readonly TestNode[],
    options: Omit<CoreOptions, 'id'>,
    clock: (node: TestNode) => number,
  ) {
    this.log = new LogInvariants(nodes);
    this.#options = options;
    this.#contacts = new ContactInvariants(nodes, options, clock);
    for (const node of nodes) {
      const nothing = {
        term: 0,
        commit: 0,
        transferSince: 0,
        drainedTo: Infinity,
        isIdle: true,
        busySince: 0,
        spokenTerm: 0,
      };
      this.#known.set(node.id, { ...nothing, votes: new Map() });
    }
  }

  /** A node is about to receive a read. */
  readBegins(node: TestNode, id: number): void {
    this.reads.started(node.id, id, this.log.committed.length);
  }

  /** A node has crashed. Its reads will not be answered. */
  crashed(node: TestNode): void {
    this.reads.crashed(node.id);
    this.log.checkCommittedIsDurable();
  }

  /** A node has started again. */
  started(node: TestNode): void {
    const known = this.#known.get(node.id)!;
    const { term, commit } = node.core;
    check(term >= known.spokenTerm, `node ${node.id} has lost term ${known.spokenTerm}`);
    known.term = term;
    known.commit = 0;
    this.#commitAdvanced(node, known, commit);
  }

  /** A node has completed a step and its effects. */
  stepped(node: TestNode, event: Event, effects: readonly CoreEffect[]): void {
    const known = this.#known.get(node.id)!;
    const { term, commit, deadline } = node.core;
    check(term >= known.term, `the term of node ${node.id} falls from ${known.term} to ${term}`);
    known.term = term;
    for (const effect of effects) this.#checkEffect(node, known, event, effect);
    check(
      commit >= known.commit,
      `the commit index of node ${node.id} falls from ${known.commit} to ${commit}`,
    );
    if (commit > known.commit) this.#commitAdvanced(node, known, commit);
    check(!Number.isNaN(deadline), `node ${node.id} has no deadline`);
    if (event.type === 'tick') check(deadline > event.now, `node ${node.id} ticks forever`);
    checkLeaderIsVoter(node);
    this.#checkDisk(node, known, event);
    this.#checkPurgeable(node);
    checkBounds(node, effects, this.#options);
    const problem = this.#contacts.stepped(node, event, effects);
    check(problem === undefined, `${problem}`);
    if (node.core.commit > known.drainedTo) {
      known.drainedTo = node.core.commit;
      known.transferSince = event.now;
    }
    if (event.type === 'tick' && node.core.transferTarget !== 0) {
      const since = event.now - known.transferSince;
      // A transfer that drains waits for the next commit, and then for the target and its election.
      const drainTimeouts = commit < node.core.lastIndex ? 10 : 2;
      const timeouts = Number.isFinite(known.drainedTo) ? drainTimeouts : 1;
      check(
        since < timeouts * this.#options.electionTimeoutMs,
        `node ${node.id} has been transferring leadership for ${since} ms`,
      );
    }
    this.log.checkCommittedIsDurable();
  }

  #commitAdvanced(node: TestNode, known: NodeRecord, commit: number): void {
    this.log.commitAdvanced(node, known.commit, commit, this.#leaders.get(node.core.term));
    known.commit = commit;
  }

  /**
   * Checks that a leader with a hanging disk steps down, if another node could take over. The
   * oldest unflushed write is at least as old as `busySince`.
   */
  #checkDisk(node: TestNode, known: NodeRecord, event: Event): void {
    if (event.type === 'flushed' || known.isIdle) known.busySince = event.now;
    known.isIdle = node.log.unflushed === 0;
    if (event.type !== 'tick' || !node.leads) return;
    if (isOnlyVoter(node.core.configuration!.configuration, node.id)) return;
    const since = event.now - known.busySince;
    check(
      since < this.#options.diskTimeoutMs,
      `node ${node.id} leads, but its disk has been busy for ${since} ms`,
    );
  }

  #checkPurgeable(node: TestNode): void {
    const { purgeableIndex } = node.core;
    check(
      purgeableIndex <= node.applied,
      `node ${node.id} may purge entries that it has not applied`,
    );
    const { entries } = node.log;
    check(!entries[purgeableIndex - 1]?.isContinued, `node ${node.id} may purge a part of a group`);
    // An atomic entry group stays in the log as long as its last entry is needed.
    let first = purgeableIndex;
    while (entries[first]?.isContinued) first++;
    const kept = entries.slice(first).reduce((sum, { bytes }) => sum + bytes, 0);
    const { logRetentionBytes, maxLogBytes } = this.#options;
    const most = node.leads ? maxLogBytes : logRetentionBytes;
    const isBounded = kept <= most || purgeableIndex === node.applied;
    check(isBounded, `node ${node.id} keeps too many bytes in its log: ${kept}`);
  }

  #checkEffect(node: TestNode, known: NodeRecord, event: Event, effect: CoreEffect): void {
    switch (effect.type) {
      case 'role':
        if (effect.role === 'leader') this.#checkLeader(node, effect.term);
        break;
      case 'appendNoop':
        this.#checkAppended(node, known, effect.index, effect.index);
        break;
      case 'appendConfiguration':
        this.#checkAppended(node, known, effect.index, effect.index);
        checkConfiguration(node, effect.index, effect.configuration);
        break;
      case 'saveVote':
        check(
          !effect.lostData || node.log.durable.lostData || this.log.hasLostEntries(node),
          `node ${node.id} lacks entries that it has acknowledged`,
        );
        break;
      case 'purge':
        check(
          effect.base.index <= node.applied,
          `node ${node.id} purges entries that it has not applied`,
        );
        break;
      case 'transferStarted':
        known.transferSince = event.now;
        known.drainedTo = event.type === 'transfer' && event.drains ? node.core.commit : Infinity;
        break;
      case 'appendProposed':
        check(
          node.core.transferTarget === 0,
          `node ${node.id} accepts entries while it transfers leadership`,
        );
        this.#checkAppended(node, known, effect.firstIndex, effect.firstIndex + effect.count - 1);
        break;
      case 'appendReceived': {
        const { entries, fromIndex } = effect;
        this.#checkAppended(node, known, fromIndex, entries.firstIndex + entries.count - 1);
        break;
      }
      case 'send':
        this.#checkSent(node, known, effect.message);
        break;
      case 'commit':
        this.#checkApplied(node, effect.index);
        break;
      case 'readable':
        for (const id of effect.ids) {
          const committed = Math.max(this.log.committed.length, node.core.commit);
          this.reads.confirmed(id, effect.index, committed);
        }
        break;
      case 'readRefused':
        for (const id of effect.ids) this.reads.refused(id);
        break;
    }
  }

  #checkLeader(node: TestNode, term: number): void {
    const other = this.#leaders.get(term);
    check(other === undefined, `nodes ${other} and ${node.id} both lead term ${term}`);
    this.#leaders.set(term, node.id);
    this.log.elected(node, term);
  }

  #checkAppended(node: TestNode, known: NodeRecord, fromIndex: number, lastIndex: number): void {
    check(
      fromIndex > known.commit,
      `node ${node.id} replaces entry ${fromIndex}, but has committed up to ${known.commit}`,
    );
    check(
      node.log.entries.length === lastIndex,
      `the log of node ${node.id} does not end at ${lastIndex}`,
    );
    for (let index = fromIndex; index <= lastIndex; index++) {
      this.log.appended(node, node.log.entries[index - 1]!);
    }
  }

  #checkApplied(node: TestNode, index: number): void {
    const { entries, durable } = node.log;
    check(index <= node.core.commit, `node ${node.id} applies ${index} before it is committed`);
    check(!entries[index - 1]?.isContinued, `node ${node.id} applies ${index}, within a group`);
    check(
      durable.entries[index - 1] === entries[index - 1] && durable.entries.length >= index,
      `node ${node.id} applies ${index} before its own flush`,
    );
  }

  #checkSent(node: TestNode, known: NodeRecord, message: Message): void {
    const { durable, entries } = node.log;
    if (message.type === 'preVoteRequest') return;
    if (message.type === 'preVoteResponse' && message.granted) return;
    check(
      durable.term >= message.term,
      `node ${node.id} sends a message of term ${message.term}, but only term ${durable.term} is durable`,
    );
    known.spokenTerm = Math.max(known.spokenTerm, message.term);
    if (message.type === 'voteRequest') {
      this.#checkVote(node, known, message.term, node.id);
      check(
        durable.entries.length >= message.lastIndex &&
          durable.entries[message.lastIndex - 1] === entries[message.lastIndex - 1],
        `node ${node.id} requests votes for entries that are not durable`,
      );
    }
    if (message.type === 'voteResponse' && message.granted) {
      this.#checkVote(node, known, message.term, message.to);
    }
    if (message.type === 'appendResponse' && !message.rejected) {
      const { index } = message;
      check(
        durable.entries.length >= index && durable.entries[index - 1] === entries[index - 1],
        `node ${node.id} acknowledges ${index} before it is durable`,
      );
    }
    if (message.type === 'appendRequest' || message.type === 'heartbeat') {
      check(
        this.#leaders.get(message.term) === node.id,
        `node ${node.id} sends a message as leader of term ${message.term}, which it does not lead`,
      );
    }
  }

  #checkVote(node: TestNode, known: NodeRecord, term: number, candidate: NodeId): void {
    const { durable } = node.log;
    check(
      durable.term === term && durable.vote === candidate,
      `node ${node.id} votes for ${candidate} in term ${term} before it is durable`,
    );
    const other = known.votes.get(term) ?? candidate;
    check(
      other === candidate,
      `node ${node.id} votes for both ${other} and ${candidate} in term ${term}`,
    );
    known.votes.set(term, candidate);
  }

  /**
   * Checks a cluster without faults: all members have committed and applied the same entries, and
   * no membership change is incomplete.
   */
  checkConverged(members: readonly TestNode[]): void {
    const [first] = members;
    const { configuration } = first!.core.configuration!;
    check(!isJoint(configuration), 'the cluster is still in a joint configuration');
    for (const node of members) {
      const { lastIndex, commit } = node.core;
      check(commit === lastIndex, `node ${node.id} has not committed its whole log`);
      check(node.applied === commit, `node ${node.id} has not applied all committed entries`);
      check(
        lastIndex === first!.core.lastIndex &&
          node.log.entries.at(-1) === first!.log.entries.at(-1),
        `nodes ${first!.id} and ${node.id} have different logs`,
      );
      check(!node.core.lostData, `node ${node.id} is still marked as having lost data`);
      check(node.log.unflushed === 0, `node ${node.id} has unflushed writes`);
    }
    check(this.reads.open === 0, `${this.reads.open} reads were not answered`);
  }
}
