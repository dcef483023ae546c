import { SeededRandom } from '@dle/common';
import type { CoreEffect, CoreOptions, Event, LogBase, Message, NodeId } from '@dle/raft';
import { reachedByQuorum, type VoterSets } from '@dle/raft/internal';
import { EventQueue, HistoryHash, Invariants, Links } from '@dle/raft/test-support';
import { Dice, type TestBatch, type TestEnvironment, TestLog, TestNode } from '@dle/raft/testing';
import { Clients } from './clients.js';
import { firstLogs } from './first-logs.js';
import { labelOf, Narrator, namesOf } from './narrator.js';
import { type Action, LAST_MS, type Plan } from './plan.js';
import type { MessageView, NodeView, View } from './view.js';

const OPTIONS: Omit<CoreOptions, 'id'> = {
  electionTimeoutMs: 150,
  heartbeatIntervalMs: 30,
  leaseReads: false,
  maxClockDriftPercent: 10,
  maxAppendBytes: 1_000,
  maxInflightAppends: 4,
  maxInflightBytes: 10_000,
  maxUncommittedBytes: 100_000,
  logRetentionBytes: 100_000,
  maxLogBytes: 1_000_000,
  diskTimeoutMs: 300,
};
const HANGING_FLUSH_MS = 2_000;
const STATE_TRANSFER_MS = 60;

/** A node with its disk. */
interface Host {
  readonly node: TestNode;
  /** The random source that decides how long each flush takes. */
  readonly dice: Dice;
  hasSlowDisk: boolean;
  /** The flush that is running. A later one replaces it when the disk becomes fast again. */
  flush: object | undefined;
  nextTick: number;
}

/** A future event. */
type Item = () => void;

/** An event that the timeline shows, with the sentence that describes it. */
export interface Change {
  readonly event: number;
  readonly at: number;
  readonly text: string;
}

/**
 * A cluster of real Raft cores with simulated disks, links and clients. The plan determines
 * everything. Each node, link and disk has its own random numbers, so that an action on one of them
 * does not change the delays of the others.
 */
export class Run implements TestEnvironment {
  readonly changes: Change[] = [];
  readonly #hosts: readonly Host[];
  readonly #links = new Links();
  readonly #linkDice: (from: NodeId, to: NodeId) => Dice;
  readonly #flights = new Map<number, MessageView>();
  readonly #queue = new EventQueue<Item>();
  readonly #hash = new HistoryHash();
  readonly #narrator = new Narrator();
  readonly #clients = new Clients((text) => this.#say(text));
  readonly #invariants: Invariants;
  #now = 0;
  #event = 0;
  #sent = 0;
  #broken: string | undefined;

  constructor(plan: Plan) {
    const options = { ...OPTIONS, ...plan.options };
    this.#hosts = firstLogs(plan).map((state, position) => {
      const id = position + 1;
      const components = {
        environment: this,
        log: new TestLog(state),
        random: new SeededRandom(64 * plan.seed + id),
      };
      return {
        node: new TestNode(components, { ...options, id }),
        dice: new Dice(plan.seed, 1_024 + id),
        hasSlowDisk: false,
        flush: undefined,
        nextTick: Number.POSITIVE_INFINITY,
      };
    });
    const linkDice = new Map<number, Dice>();
    this.#linkDice = (from, to) => {
      const stream = 32 * from + to;
      const dice = linkDice.get(stream) ?? new Dice(plan.seed, stream);
      linkDice.set(stream, dice);
      return dice;
    };
    const nodes = this.#hosts.map(({ node }) => node);
    this.#invariants = new Invariants(nodes, options, () => this.#now);
    for (const host of this.#hosts) this.#start(host);
    for (const action of plan.actions) {
      this.#queue.schedule(action.at, () => this.#act(action));
    }
  }

  get now(): number {
    return this.#now;
  }

  /** The number of events so far. */
  get event(): number {
    return this.#event;
  }

  /** The invariant of Raft that does not hold. The run has stopped there. */
  get broken(): string | undefined {
    return this.#broken;
  }

  /** Two runs have the same fingerprint only if every step was the same. */
  get fingerprint(): string {
    return this.#hash.value;
  }

  /** Processes one event. Returns `false` if the run has ended. */
  next(): boolean {
    if (this.#broken !== undefined || this.#now >= LAST_MS) return false;
    const next = this.#queue.next();
    if (next === undefined) return false;
    this.#now = Math.max(this.#now, next.time);
    this.#event++;
    try {
      next.item();
    } catch (thrown) {
      this.#broken = (thrown as Error).message;
    }
    return true;
  }

  /** Plays up to this event. */
  to(event: number): this {
    while (this.#event < event && this.next());
    return this;
  }

  /** Plays all events up to this time. */
  until(time: number): this {
    while (this.nextTime <= time && this.next());
    return this;
  }

  /** The time of the next event. */
  get nextTime(): number {
    return this.#queue.nextTime;
  }

  /** The node that leads in the highest term, or undefined. */
  get leader(): TestNode | undefined {
    return this.#hosts
      .map(({ node }) => node)
      .filter((node) => node.isUp && node.leads)
      .sort((a, b) => b.core.term - a.core.term)[0];
  }

  view(): View {
    const ids = this.#hosts.map(({ node }) => node.id);
    const isCut = (a: NodeId, b: NodeId) => !this.#links.isUp(a, b);
    const { leader } = this;
    const members = leader?.core.configuration?.configuration ?? { voters: [] };
    const isReached = (id: NodeId) => this.#hosts[id - 1]!.node.isUp && !isCut(leader!.id, id);
    return {
      now: this.#now,
      event: this.#event,
      leader: leader?.id ?? 0,
      hasMajority: !!leader && reachedByQuorum(members, (id) => (isReached(id) ? 1 : 0)) === 1,
      nodes: this.#hosts.map((host) => this.#viewOf(host, members)),
      messages: [...this.#flights.values()],
      cuts: ids.flatMap((a) => ids.filter((b) => a < b && isCut(a, b)).map((b) => [a, b] as const)),
      writes: this.#clients.writes,
    };
  }

  #viewOf({ node, hasSlowDisk }: Host, { voters, outgoing = [] }: VoterSets): NodeView {
    const { durable, entries } = node.log;
    const { committed } = this.#invariants.log;
    const status = node.isUp ? node.core.status() : undefined;
    return {
      id: node.id,
      isUp: node.isUp,
      hasSlowDisk,
      votes: voters.includes(node.id) || outgoing.includes(node.id),
      role: status?.role ?? 'follower',
      term: status?.term ?? durable.term,
      leader: status?.leader ?? 0,
      deadline: node.isUp ? node.core.deadline : 0,
      entries: entries.map((entry, position) => ({
        term: entry.term,
        label: labelOf(entry),
        // The cluster was formed with the first entry.
        isSafe: position === 0 || committed[position] === entry,
        isPurged: position < durable.baseIndex,
      })),
    };
  }

  #act({ verb, nodes }: Action): void {
    const ids = nodes.map((node) => (node === 'leader' ? (this.leader?.id ?? 0) : node));
    const [first = 0, ...others] = ids;
    const host = this.#hosts[first - 1];
    const now = this.#now;
    if (verb === 'write') {
      const node = nodes.length === 0 ? this.leader : host?.node;
      this.#say(node ? `A client writes to node ${node.id}.` : 'A client writes.');
      this.#clients.write(now, node);
    } else if (verb === 'heal') this.#heal(first, others);
    else if (verb === 'purge') this.#purge();
    // The action names the leader, but there is none.
    else if (host === undefined) return;
    else if (verb === 'start') {
      if (!host.node.isUp) this.#start(host, `Node ${first} starts.`);
    } else if (!host.node.isUp) return;
    else if (verb === 'stop') this.#stop(host);
    else if (verb === 'cut') this.#cut(first, others);
    else if (verb === 'slow' || verb === 'fast') this.#setDisk(host, verb === 'slow');
    else if (verb === 'campaign') host.node.step({ type: 'campaign', now });
    else this.#changeMembers(verb, ids);
  }

  #start(host: Host, text?: string): void {
    if (text !== undefined) this.#say(text);
    host.flush = undefined;
    host.nextTick = Number.POSITIVE_INFINITY;
    host.node.start(this.#now);
    this.#narrator.started(host.node);
    this.#invariants.started(host.node);
    this.#scheduleTick(host);
  }

  #stop({ node }: Host): void {
    this.#say(`Node ${node.id} stops.`);
    node.crash(0);
    this.#clients.stopped(node);
    this.#invariants.crashed(node);
  }

  #cut(node: NodeId, others: readonly NodeId[]): void {
    const all = this.#hosts.map((host) => host.node.id).filter((id) => id !== node);
    this.#links.split([node], others.length === 0 ? all : others);
    const from = others.length === 0 ? 'the others' : `node ${others.join(', ')}`;
    this.#say(`Node ${node} is cut off from ${from}.`);
  }

  #heal(node: NodeId, others: readonly NodeId[]): void {
    if (node === 0) this.#links.heal();
    for (const { node: other } of this.#hosts) {
      if (others.length > 0 && !others.includes(other.id)) continue;
      this.#links.mend(node, other.id);
      this.#links.mend(other.id, node);
    }
    this.#say(node === 0 ? 'All links work again.' : `Node ${node} is connected again.`);
  }

  #setDisk(host: Host, isSlow: boolean): void {
    host.hasSlowDisk = isSlow;
    this.#say(`The disk of node ${host.node.id} ${isSlow ? 'hangs' : 'works again'}.`);
    if (host.node.log.unflushed > 0) this.#flushLater(host);
  }

  #changeMembers(verb: 'add' | 'replace', ids: readonly NodeId[]): void {
    const { leader } = this;
    const [first = 0, second = 0] = ids;
    const change = verb === 'add' ? { add: [first] } : { promote: [second], remove: [first] };
    this.#say(
      verb === 'add'
        ? `Node ${first} is to join.`
        : `Node ${second} is to vote in place of node ${first}.`,
    );
    leader?.step({ type: 'changeMembers', now: this.#now, change });
  }

  #purge(): void {
    const { leader } = this;
    if (leader === undefined) return;
    const index = Math.min(leader.core.purgeableIndex, leader.applied);
    if (index <= leader.core.baseIndex) return;
    this.#say(`Node ${leader.id} removes its oldest entries: its state contains them.`);
    leader.step({ type: 'purge', now: this.#now, index });
  }

  onSend(_node: TestNode, message: Message, entries: TestBatch | undefined): void {
    const { from, to, term, type } = message;
    const kind = /vote/i.test(type) ? 'vote' : entries === undefined ? 'other' : 'entries';
    this.#fly({ from, to, term, kind }, this.#linkDice(from, to).between(8, 12), () => {
      const { node } = this.#hosts[to - 1]!;
      if (!node.isUp) return;
      const event = { type: 'message', now: this.#now, message } as const;
      node.step(entries === undefined ? event : { ...event, entries });
    });
  }

  onSendSnapshot(node: TestNode, to: NodeId, base: LogBase): void {
    const entries = node.log.entries.slice(0, base.index);
    const { term } = node.core;
    const host = this.#hosts[to - 1]!;
    const end = (index: number) => {
      if (!node.isUp || !node.leads || node.core.term !== term) return;
      node.step({ type: 'snapshotEnded', now: this.#now, peer: to, index });
    };
    this.#say(`Node ${node.id} sends its whole state to node ${to}.`);
    const message = { from: node.id, to, term, kind: 'state' } as const;
    this.#fly(
      message,
      STATE_TRANSFER_MS,
      () => {
        if (!host.node.isUp) return end(0);
        if (host.node.core.needsSnapshot(base)) {
          host.node.install(entries);
          this.#invariants.crashed(host.node);
          this.#start(host, `Node ${to} has the whole state.`);
        }
        end(base.index);
      },
      () => end(0),
    );
  }

  /** Sends a message between two nodes. It is lost if their link is cut when it arrives. */
  #fly(
    { from, to, term, kind }: Pick<MessageView, 'from' | 'to' | 'term' | 'kind'>,
    takes: number,
    arrive: () => void,
    lose?: () => void,
  ): void {
    const sentAt = this.#now;
    const arrivesAt = sentAt + takes;
    const flight: MessageView = { id: ++this.#sent, from, to, term, kind, sentAt, arrivesAt };
    if (this.#links.isUp(from, to)) this.#flights.set(flight.id, flight);
    this.#queue.schedule(arrivesAt, () => {
      this.#flights.delete(flight.id);
      if (this.#links.isUp(from, to)) arrive();
      else lose?.();
    });
  }

  onWrite(node: TestNode): void {
    const host = this.#hosts[node.id - 1]!;
    if (host.flush === undefined) this.#flushLater(host);
  }

  onStep(node: TestNode, event: Event, effects: readonly CoreEffect[]): void {
    this.#hash.add(node.id, event, effects);
    for (const text of this.#narrator.stepped(node, effects)) this.#say(text);
    const before = this.#invariants.log.committed.length;
    this.#invariants.stepped(node, event, effects);
    const committed = this.#invariants.log.committed.slice(before);
    if (committed.length > 0) this.#say(`A majority has ${namesOf(committed)}.`);
    this.#clients.stepped(node, effects);
    this.#scheduleTick(this.#hosts[node.id - 1]!);
  }

  /** Schedules a flush. Only one runs at a time, and later writes wait for the next one. */
  #flushLater(host: Host): void {
    const { node, hasSlowDisk, dice } = host;
    const { incarnation } = node;
    const write = node.log.lastWrite;
    const flush = {};
    host.flush = flush;
    this.#queue.schedule(this.#now + (hasSlowDisk ? HANGING_FLUSH_MS : dice.between(2, 4)), () => {
      if (host.flush !== flush || !node.isUp || node.incarnation !== incarnation) return;
      host.flush = undefined;
      node.flush(this.#now, write);
      if (node.log.unflushed > 0 && host.flush === undefined) this.#flushLater(host);
    });
  }

  /** Schedules the next tick. A node has one timer, which may fire too early but never too late. */
  #scheduleTick(host: Host): void {
    const { node } = host;
    if (!node.isUp || node.core.deadline === Number.POSITIVE_INFINITY) return;
    const at = Math.floor(node.core.deadline) + 1;
    if (host.nextTick <= at) return;
    host.nextTick = at;
    const { incarnation } = node;
    this.#queue.schedule(at, () => {
      // A later call may have replaced this tick by an earlier one.
      if (!node.isUp || node.incarnation !== incarnation || host.nextTick !== at) return;
      host.nextTick = Number.POSITIVE_INFINITY;
      if (node.core.deadline <= this.#now) node.step({ type: 'tick', now: this.#now });
      else this.#scheduleTick(host);
    });
  }

  #say(text: string): void {
    this.changes.push({ event: this.#event, at: this.#now, text });
  }
}
