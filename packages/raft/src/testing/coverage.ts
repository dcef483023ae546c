import { isJoint, membersOf, votersOf } from '../core/configuration.js';
import type { CoreEffect, Event, IndexedConfiguration, Message, Role } from '../core/types.js';
import type { TestNode } from './test-node.js';

/** The rare events that the simulation must reach, because it cannot test what never happens. */
const RARE_EVENTS = [
  'leader elected',
  'election without a winner',
  'leader deposed by a newer term',
  'leader without a quorum stepped down',
  'leader with a hanging disk stepped down',
  'leader with a failed disk stepped down',
  'pre-vote refused',
  'vote refused',
  'vote withheld',
  'vote held until flushed',
  'entries replaced',
  'entries replaced before they were flushed',
  'duplicate entries skipped',
  'append rejected, missing entry',
  'append rejected, conflicting entry',
  'request of an older term answered',
  'empty append sent after a heartbeat',
  'committed before own flush',
  'entries of an older term committed',
  'unfinished group replaced',
  'group committed',
  'proposal refused: notLeader',
  'proposal refused: transferring',
  'proposal refused: overloaded',
  'transfer started',
  'transfer waited for missing entries',
  'transfer failed',
  'transfer refused: transferUnderWay',
  'transfer refused: notCaughtUp',
  'transfer refused: invalid',
  'leadership transferred',
  'joint configuration started',
  'joint configuration ended',
  'joint configuration of another leader ended',
  'configuration replaced',
  'learner added or removed',
  'leader removed itself',
  'removed node learned of its removal',
  'change refused: notReady',
  'change refused: changeUnderWay',
  'change refused: transferring',
  'change refused: notCaughtUp',
  'change refused: wouldLoseQuorum',
  'change refused: invalid',
  'read confirmed',
  'reads shared a round',
  'read served by lease',
  'lease read without a lease',
  'read index requested',
  'follower read confirmed',
  'read index requested again',
  'follower read refused: notLeader',
  'follower read refused: noAnswer',
  'read refused at once',
  'read refused on step-down',
  'crash lost a vote',
  'crash lost entries',
  'log purged',
  'snapshot started',
  'snapshot installed',
  'snapshot not needed',
  'snapshot failed',
  'disk replaced',
  'mark of lost data cleared',
] as const;

export type RareEvent = (typeof RARE_EVENTS)[number];

/** The state of a node before a step. */
interface Before {
  readonly role: Role;
  readonly term: number;
  readonly commit: number;
  readonly hadUnflushed: boolean;
  readonly lostData: boolean;
  readonly configuration: IndexedConfiguration | undefined;
}

/** Counts how often each rare event has occurred, by observing the cores from outside. */
export class Coverage {
  readonly #counts: Map<RareEvent, number> = new Map(RARE_EVENTS.map((event) => [event, 0]));
  readonly #before = new Map<TestNode, Before>();

  get counts(): ReadonlyMap<RareEvent, number> {
    return this.#counts;
  }

  add(other: Coverage): void {
    for (const [event, count] of other.counts) this.#count(event, count);
  }

  /** Stores the state of a node before its next step. */
  recordState(node: TestNode): void {
    const { role, term, commit, configuration, lostData } = node.core;
    const hadUnflushed = node.log.unflushed > 0;
    this.#before.set(node, { role, term, commit, hadUnflushed, configuration, lostData });
  }

  /** The node is about to crash and to lose all unflushed writes except the first `keep`. */
  beforeCrash(node: TestNode, keep: number): void {
    const { entries, durable, unflushed } = node.log;
    if (keep >= unflushed) return;
    if (entries.at(-1) !== durable.entries.at(-1)) this.#count('crash lost entries');
    if (node.core.vote !== durable.vote) this.#count('crash lost a vote');
  }

  /** Counts an event that is not visible in a step. */
  record(event: RareEvent): void {
    this.#count(event);
  }

  stepped(node: TestNode, event: Event, effects: readonly CoreEffect[]): void {
    const before = this.#before.get(node)!;
    this.#countRoles(node, before, event, effects);
    if (node.leads && node.core.commit > before.commit) this.#countCommit(node, before);
    if (event.type === 'message') this.#countMessage(node, event.message, effects);
    if (isLeaseRead(event) && node.leads && !effects.some(({ type }) => type === 'readable')) {
      this.#count('lease read without a lease');
    }
    for (const effect of effects) this.#effect(node, before, event, effect);
    this.recordState(node);
  }

  #countRoles(node: TestNode, before: Before, event: Event, effects: readonly CoreEffect[]): void {
    const { role, term } = node.core;
    if (before.role === 'leader' && role !== 'leader') {
      if (term > before.term) this.#count('leader deposed by a newer term');
      else if (event.type === 'resign') this.#count('leader with a failed disk stepped down');
      else if (event.type === 'tick' && effects.some(sendsTimeoutNow)) {
        this.#count('leader with a hanging disk stepped down');
      } else if (knowsRemoval(node)) this.#count('leader removed itself');
      else this.#count('leader without a quorum stepped down');
    }
    const isVoid = role === 'preCandidate' || (role === 'follower' && term === before.term);
    if (before.role === 'candidate' && isVoid) this.#count('election without a winner');
  }

  #countCommit(node: TestNode, before: Before): void {
    const { durable, entries } = node.log;
    if (durable.entries.length < node.core.commit) this.#count('committed before own flush');
    if (entries[before.commit]!.isContinued) this.#count('group committed');
    if (entries[before.commit]!.term < node.core.term)
      this.#count('entries of an older term committed');
  }

  #countMessage(node: TestNode, message: Message, effects: readonly CoreEffect[]): void {
    const has = (type: CoreEffect['type']): boolean => effects.some((found) => found.type === type);
    const isNewer = message.term > node.core.term;
    switch (message.type) {
      case 'voteRequest':
        if (isNewer) this.#count('vote withheld');
        else if (has('saveVote') && !has('send')) this.#count('vote held until flushed');
        break;
      case 'appendRequest': {
        const { previousIndex, previousTerm, lastIndex } = message;
        const fits = node.log.entries[previousIndex - 1]?.term === previousTerm;
        if (message.from === node.core.leader && fits && lastIndex > previousIndex) {
          if (!has('appendReceived')) this.#count('duplicate entries skipped');
        }
        break;
      }
      case 'heartbeatResponse':
        if (has('send')) this.#count('empty append sent after a heartbeat');
        break;
    }
  }

  #effect(node: TestNode, before: Before, event: Event, effect: CoreEffect): void {
    switch (effect.type) {
      case 'role':
        if (effect.role === 'leader') this.#count('leader elected');
        if (effect.role === 'candidate' && isTimeoutNow(event)) {
          this.#count('leadership transferred');
        }
        break;
      case 'saveVote':
        if (before.lostData && !effect.lostData) this.#count('mark of lost data cleared');
        break;
      case 'appendNoop':
        if (effect.replaces) this.#count('unfinished group replaced');
        break;
      case 'appendReceived':
        if (!effect.replaces) break;
        this.#count('entries replaced');
        if (before.hadUnflushed) this.#count('entries replaced before they were flushed');
        if ((before.configuration?.index ?? 0) >= effect.fromIndex) {
          this.#count('configuration replaced');
        }
        break;
      case 'transferStarted':
        this.#count('transfer started');
        break;
      case 'transferFailed':
        this.#count('transfer failed');
        break;
      case 'transferRefused':
        if (effect.reason !== 'notLeader') this.#count(`transfer refused: ${effect.reason}`);
        break;
      case 'appendConfiguration':
        this.#countConfiguration(node, before, event);
        break;
      case 'changeRefused':
        if (effect.reason !== 'notLeader') this.#count(`change refused: ${effect.reason}`);
        break;
      case 'commit':
        if (!node.leads && knowsRemoval(node) && before.commit < node.core.configuration!.index) {
          this.#count('removed node learned of its removal');
        }
        break;
      case 'send':
        this.#countSent(node, event, effect.message);
        break;
      case 'proposalRefused':
        this.#count(`proposal refused: ${effect.reason}`);
        break;
      case 'readable':
        if (isLeaseRead(event) && !isAlone(node)) {
          this.#count('read served by lease');
        } else if (node.leads) this.#count('read confirmed');
        else this.#count('follower read confirmed');
        if (effect.ids.length > 1) this.#count('reads shared a round');
        break;
      case 'readRefused':
        if (event.type === 'read') this.#count('read refused at once');
        else if (before.role === 'leader') this.#count('read refused on step-down');
        else if (effect.reason !== 'overloaded') {
          this.#count(`follower read refused: ${effect.reason}`);
        }
        break;
    }
  }

  #countConfiguration(node: TestNode, before: Before, event: Event): void {
    const { configuration } = node.core.configuration!;
    const last = before.configuration!;
    if (isJoint(configuration)) this.#count('joint configuration started');
    else if (event.type === 'changeMembers') this.#count('learner added or removed');
    else {
      this.#count('joint configuration ended');
      if (node.log.entries[last.index - 1]!.term < node.core.term) {
        this.#count('joint configuration of another leader ended');
      }
    }
  }

  #countSent(node: TestNode, event: Event, message: Message): void {
    if (message.type === 'preVoteResponse' && !message.granted) this.#count('pre-vote refused');
    if (message.type === 'voteResponse' && !message.granted) this.#count('vote refused');
    if (message.type === 'readIndexRequest') {
      if (event.type === 'read') this.#count('read index requested');
      else if (event.type === 'message' && event.message.type === 'heartbeat') {
        this.#count('read index requested again');
      }
    }
    if (message.type === 'timeoutNow' && event.type === 'message' && node.leads) {
      this.#count('transfer waited for missing entries');
    }
    if (message.type !== 'appendResponse' || !message.rejected) return;
    if (event.type === 'message' && event.message.term < message.term) {
      this.#count('request of an older term answered');
    } else if (message.index > node.core.lastIndex) this.#count('append rejected, missing entry');
    else this.#count('append rejected, conflicting entry');
  }

  #count(event: RareEvent, times: number = 1): void {
    this.#counts.set(event, this.#counts.get(event)! + times);
  }
}

/** Whether the node knows that it was removed. */
function knowsRemoval({ id, core }: TestNode): boolean {
  const { index, configuration } = core.configuration ?? {};
  if (configuration === undefined || index! > core.commit) return false;
  return !membersOf(configuration).includes(id);
}

function isTimeoutNow(event: Event): boolean {
  return event.type === 'message' && event.message.type === 'timeoutNow';
}

function isLeaseRead(event: Event): boolean {
  return event.type === 'read' && event.level === 'lease';
}

function isAlone({ core }: TestNode): boolean {
  return votersOf(core.configuration!.configuration).length === 1;
}

function sendsTimeoutNow(effect: CoreEffect): boolean {
  return effect.type === 'send' && effect.message.type === 'timeoutNow';
}
