import { votersOf } from '../core/configuration.js';
import { allowsLease } from '../core/lease.js';
import type { CoreEffect, CoreOptions, Event, Message, NodeId } from '../core/types.js';
import type { TestNode } from './test-node.js';

/** The messages that one node has received, with times of its own clock. */
interface ContactState {
  readonly incarnation: number;
  /** When a leader last contacted the node. This survives a restart. */
  lastLeaderContact: number;
  /**
   * The pre-votes that the node has received, such as `2@7` for node 2 in term 7. They may be old.
   */
  readonly preVotes: Set<string>;
  /** The pre-vote requests that the node has received, in the same form. */
  readonly askers: Set<string>;
  /** For a leader: its term, and when each voter last answered or became a voter. */
  leadsTerm: number;
  readonly answers: Map<NodeId, number>;
  /** The end of the last pause that it has announced. */
  pausedUntil: number;
}

/**
 * Checks the rules that depend on the messages that each node has received (paper section 6;
 * dissertation 3.10, 4.2.3, 6.2 and 9.6):
 *
 * - A node that has heard from a leader grants no vote for an election timeout, also after a
 *   restart.
 * - While a leader serves reads by lease, a quorum withholds its votes, by the clocks of the
 *   voters.
 * - A node starts a term only after a quorum of pre-votes, after all other voters have asked for
 *   pre-votes, or because the leader has asked for it.
 * - A leader is in contact with a quorum, except during a pause that it has announced.
 * - A leader asks a node to take over only if all entries are committed and the node has them.
 */
export class ContactInvariants {
  readonly #nodes: readonly TestNode[];
  readonly #options: Omit<CoreOptions, 'id'>;
  readonly #clock: (node: TestNode) => number;
  readonly #heard = new Map<NodeId, ContactState>();

  /** @param clock returns the time on the clock of a node. */
  constructor(
    nodes: readonly TestNode[],
    options: Omit<CoreOptions, 'id'>,
    clock: (node: TestNode) => number,
  ) {
    this.#nodes = nodes;
    this.#options = options;
    this.#clock = clock;
  }

  /** Returns what is wrong with a step of a node, or undefined. */
  stepped(node: TestNode, event: Event, effects: readonly CoreEffect[]): string | undefined {
    const heard = this.#contactOf(node);
    if (node.leads) updateVoters(node, heard, event.now);
    if (event.type === 'pause') heard.pausedUntil = event.now + event.pauseMs;
    // The vote must respect what the node had heard before this event.
    const problem = this.#voteProblem(node, heard, event, effects);
    if (event.type === 'message') recordMessage(node, heard, event.now, event.message);
    return (
      problem ??
      campaignProblem(node, heard, event, effects) ??
      this.#contactProblem(node, heard, event) ??
      this.#leaseProblem(node, event, effects) ??
      this.#transferProblem(node, effects)
    );
  }

  #contactOf({ id, incarnation }: TestNode): ContactState {
    let heard = this.#heard.get(id);
    if (heard?.incarnation !== incarnation) {
      // Promises to a leader are still valid after a restart.
      const lastLeaderContact = heard?.lastLeaderContact ?? Number.NEGATIVE_INFINITY;
      heard = {
        incarnation,
        lastLeaderContact,
        preVotes: new Set(),
        askers: new Set(),
        leadsTerm: 0,
        answers: new Map(),
        pausedUntil: Number.NEGATIVE_INFINITY,
      };
      this.#heard.set(id, heard);
    }
    return heard;
  }

  #voteProblem(
    { id, log }: TestNode,
    { lastLeaderContact }: ContactState,
    event: Event,
    effects: readonly CoreEffect[],
  ): string | undefined {
    if (event.type !== 'message') return undefined;
    const { message, now } = event;
    if (now >= lastLeaderContact + this.#options.electionTimeoutMs) return undefined;
    const hasVoted =
      message.type === 'voteRequest' &&
      !message.transfer &&
      effects.some(
        (effect) =>
          effect.type === 'saveVote' &&
          effect.term === message.term &&
          effect.vote === message.from,
      ) &&
      // Saving the same vote again, with another `lostData`, is no new vote.
      !(log.durable.term === message.term && log.durable.vote === message.from);
    const wouldVote = effects.some(
      (effect) =>
        effect.type === 'send' &&
        effect.message.type === 'preVoteResponse' &&
        effect.message.granted,
    );
    if (!hasVoted && !wouldVote) return undefined;
    return `node ${id} votes only ${now - lastLeaderContact} ms after it has heard from a leader`;
  }

  /**
   * Checks that a leader without a quorum steps down, at the first heartbeat after an election
   * timeout.
   */
  #contactProblem(
    node: TestNode,
    { answers, pausedUntil }: ContactState,
    event: Event,
  ): string | undefined {
    if (event.type !== 'tick' || !node.leads) return undefined;
    const { electionTimeoutMs, heartbeatIntervalMs } = this.#options;
    const hasContact = isQuorum(node, (voter) => {
      const since = Math.max(answers.get(voter) ?? Number.NEGATIVE_INFINITY, pausedUntil);
      return voter === node.id || event.now < since + electionTimeoutMs + heartbeatIntervalMs;
    });
    return hasContact ? undefined : `node ${node.id} leads without contact to a quorum`;
  }

  #leaseProblem(node: TestNode, event: Event, effects: readonly CoreEffect[]): string | undefined {
    const isOwnRead = event.type === 'read' && allowsLease(event.level);
    const usesLease = (effect: CoreEffect): boolean =>
      effect.type === 'send'
        ? effect.message.type === 'readIndexResponse' && effect.message.byLease === true
        : effect.type === 'readable' && isOwnRead;
    if (!effects.some(usesLease)) return undefined;
    const isWithheld = isQuorum(node, (voter) => {
      if (voter === node.id) return true;
      const { lastLeaderContact = Number.NEGATIVE_INFINITY } = this.#heard.get(voter) ?? {};
      const other = this.#nodes.find(({ id }) => id === voter)!;
      return this.#clock(other) < lastLeaderContact + this.#options.electionTimeoutMs;
    });
    return isWithheld
      ? undefined
      : `node ${node.id} serves a read by lease, but no quorum withholds its votes`;
  }

  #transferProblem(
    { id, leads, core, log }: TestNode,
    effects: readonly CoreEffect[],
  ): string | undefined {
    if (!leads) return undefined;
    for (const effect of effects) {
      if (effect.type !== 'send' || effect.message.type !== 'timeoutNow') continue;
      const { to } = effect.message;
      const { entries, lostData } = this.#nodes.find((node) => node.id === to)!.log.durable;
      // A node that has lost data is exempt, because the leader cannot know of the loss.
      const holdsAll = lostData || entries[core.lastIndex - 1] === log.entries.at(-1);
      if (!holdsAll || core.commit < core.lastIndex)
        return `node ${id} sends timeoutNow to node ${to} too early`;
    }
    return undefined;
  }
}

function updateVoters(node: TestNode, heard: ContactState, now: number): void {
  const { term, configuration } = node.core;
  const { answers } = heard;
  if (heard.leadsTerm !== term) answers.clear();
  heard.leadsTerm = term;
  const voters = votersOf(configuration!.configuration);
  for (const voter of voters) if (!answers.has(voter)) answers.set(voter, now);
  for (const voter of answers.keys()) if (!voters.includes(voter)) answers.delete(voter);
}

function recordMessage(
  { core, leads }: TestNode,
  heard: ContactState,
  now: number,
  message: Message,
): void {
  const { type, from, term } = message;
  const isCurrent = term === core.term;
  if (type === 'preVoteResponse' && message.granted) {
    heard.preVotes.add(`${from}@${term}`);
  }
  if (type === 'preVoteRequest') heard.askers.add(`${from}@${term}`);
  if (type === 'appendRequest' || type === 'heartbeat') {
    if (isCurrent && from === core.leader) heard.lastLeaderContact = now;
  }
  if (type === 'appendResponse' || type === 'heartbeatResponse') {
    if (isCurrent && leads && heard.answers.has(from)) heard.answers.set(from, now);
  }
}

function campaignProblem(
  node: TestNode,
  { preVotes, askers }: ContactState,
  event: Event,
  effects: readonly CoreEffect[],
): string | undefined {
  if (event.type === 'message' && event.message.type === 'timeoutNow') return undefined;
  for (const effect of effects) {
    if (effect.type !== 'role' || effect.role !== 'candidate') continue;
    const { term } = effect;
    const hasPreVotes = isQuorum(node, (id) => id === node.id || preVotes.has(`${id}@${term}`));
    const voters = votersOf(node.core.configuration!.configuration);
    if (voters.every((id) => id === node.id || askers.has(`${id}@${term}`))) continue;
    if (!hasPreVotes) return `node ${node.id} starts term ${term} without a quorum of pre-votes`;
  }
  return undefined;
}

/** Whether `holds` is true for a quorum of the voters. */
function isQuorum({ core }: TestNode, holds: (voter: NodeId) => boolean): boolean {
  const { voters, outgoing = [] } = core.configuration!.configuration;
  return [voters, outgoing].every(
    (set) => set.length === 0 || set.filter(holds).length * 2 > set.length,
  );
}
