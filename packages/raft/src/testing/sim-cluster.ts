import { SeededRandom } from '@dle/common';
import type { Dice } from '@dle/common/testing';
import type {
  CoreEffect,
  Event,
  LogBase,
  MembershipChange,
  Message,
  NodeId,
  ReadLevel,
} from '../core/types.js';
import { Coverage } from './coverage.js';
import { describeEffect, describeEvent } from './describe.js';
import { EventQueue } from './event-queue.js';
import { drawClockSpeeds, type FaultPlan } from './fault-plan.js';
import { HistoryHash } from './history-hash.js';
import { Invariants } from './invariants.js';
import { Links } from './links.js';
import { firstEntry, type TestBatch, type TestEntry } from './test-entry.js';
import { TestLog } from './test-log.js';
import { type TestEnvironment, TestNode } from './test-node.js';

/** Maximum duration of a message or flush after the phase with faults. */
const UNDISTURBED_MS = 5;
/** Number of messages per node that can be delivered again. */
const MAX_REPLAYABLE = 64;

interface Delivery {
  readonly type: 'deliver';
  readonly message: Message;
  readonly entries: TestBatch | undefined;
}

interface SnapshotInTransit {
  readonly sender: TestNode;
  readonly incarnation: number;
  readonly term: number;
  readonly receiver: TestNode;
  readonly base: LogBase;
  readonly entries: readonly TestEntry[];
}

/** A future event. Events of a node are dropped if the node has restarted meanwhile. */
type SimEvent =
  | Delivery
  | {
      readonly type: 'flush';
      readonly node: TestNode;
      readonly incarnation: number;
      readonly write: number;
    }
  | { readonly type: 'tick'; readonly node: TestNode; readonly incarnation: number }
  | { readonly type: 'call'; readonly action: () => void };

/**
 * A cluster of cores on one thread with a virtual clock. Its network and disks fail according to
 * the plan. All invariants are checked after each step.
 */
export class SimCluster implements TestEnvironment {
  readonly nodes: readonly TestNode[];
  readonly links: Links = new Links();
  readonly invariants: Invariants;
  readonly coverage: Coverage = new Coverage();
  readonly hash: HistoryHash = new HistoryHash();
  readonly #plan: FaultPlan;
  readonly #dice: Dice;
  readonly #trace: ((line: string) => void) | undefined;
  /** The speed of each node's clock, relative to virtual time. */
  readonly #clockSpeeds: readonly number[];
  readonly #queue = new EventQueue<SimEvent>();
  readonly #nextTicks = new Map<TestNode, number>();
  readonly #flushing = new Set<TestNode>();
  readonly #pausedUntil = new Map<TestNode, number>();
  readonly #stalledUntil = new Map<TestNode, number>();
  readonly #latestSnapshots = new Map<string, SnapshotInTransit>();
  /** The latest messages to each node, including lost ones. */
  readonly #sentTo = new Map<NodeId, Delivery[]>();
  #isUndisturbed = false;
  #now = 0;
  #steps = 0;
  #lastValue = 0;
  #lastRead = 0;

  constructor(
    components: { dice: Dice; trace: ((line: string) => void) | undefined },
    plan: FaultPlan,
  ) {
    this.#dice = components.dice;
    this.#trace = components.trace;
    this.#plan = plan;
    const count = plan.voters + plan.extraNodes;
    const ids = Array.from({ length: count }, (_, position) => position + 1);
    const first = firstEntry(ids.slice(0, plan.voters));
    this.#clockSpeeds = drawClockSpeeds(this.#dice, ids, plan.options);
    this.nodes = ids.map((id) => this.#makeNode(id, id <= plan.voters ? [first] : []));
    this.invariants = new Invariants(this.nodes, plan.options, (node) => this.#clock(node));
  }

  get now(): number {
    return this.#now;
  }

  get steps(): number {
    return this.#steps;
  }

  isPaused(node: TestNode): boolean {
    return (this.#pausedUntil.get(node) ?? 0) > this.#now;
  }

  schedule(afterMs: number, action: () => void): void {
    this.#queue.schedule(this.#now + afterMs, { type: 'call', action });
  }

  /** Processes the next event. */
  runNext(): void {
    const { time, item } = this.#queue.next()!;
    this.#now = Math.max(this.#now, time);
    if (item.type === 'call') item.action();
    else if (item.type === 'deliver') this.#deliver(item);
    else if (this.isPaused(item.node)) this.#postpone(item.node, item);
    else if (item.incarnation === item.node.incarnation && item.node.isUp) {
      if (item.type === 'flush') this.#flush(item.node, item.write);
      else this.#tick(item.node);
    }
  }

  start(node: TestNode): void {
    node.start(this.#clock(node));
    this.#log(node, `starts with log of ${node.log.entries.length}, commit ${node.applied}`);
    this.#nextTicks.delete(node);
    this.#flushing.delete(node);
    this.#pausedUntil.delete(node);
    this.coverage.recordState(node);
    this.invariants.started(node);
    this.#scheduleTick(node);
  }

  /** Crashes a node. Some of its unflushed writes may survive. */
  crash(node: TestNode): void {
    const keep = this.#dice.between(0, node.log.unflushed);
    this.coverage.beforeCrash(node, keep);
    this.#log(node, `crashes, keeping ${keep} of ${node.log.unflushed} unflushed writes`);
    node.crash(keep);
    this.invariants.crashed(node);
  }

  /** Replaces the damaged disk of a node. Only its term and vote are saved. */
  wipe(node: TestNode): void {
    this.#log(node, 'loses its disk');
    this.coverage.record('disk replaced');
    node.wipe();
    this.invariants.crashed(node);
  }

  /** Purges the log of a node, as a driver does. */
  purge(node: TestNode): void {
    const index = Math.min(node.core.purgeableIndex, node.applied);
    if (index <= node.core.baseIndex) return;
    this.coverage.record('log purged');
    node.step({ type: 'purge', now: this.#clock(node), index });
  }

  /** The log of a node accepts no more writes. The node resigns and stops. */
  failLog(node: TestNode): void {
    node.step({ type: 'resign', now: this.#clock(node) });
    this.crash(node);
  }

  /** Pauses the process of a node. It does not notice how long the pause was. */
  pause(node: TestNode, forMs: number): void {
    this.#log(node, `pauses for ${forMs} ms`);
    this.#pausedUntil.set(node, this.#now + forMs);
  }

  /** The next flush of the node ends after `forMs`, and covers all writes except the newest. */
  stallDisk(node: TestNode, forMs: number): void {
    this.#log(node, `has a disk that stalls for ${forMs} ms`);
    this.#stalledUntil.set(node, this.#now + forMs);
  }

  /** A leader tells its followers that it may be silent for `pauseMs`. 0 ends that. */
  announcePause(node: TestNode, pauseMs: number): void {
    node.step({ type: 'pause', now: this.#clock(node), pauseMs });
  }

  campaign(node: TestNode): void {
    node.step({ type: 'campaign', now: this.#clock(node) });
  }

  transfer(node: TestNode, target: NodeId): void {
    node.step({ type: 'transfer', now: this.#clock(node), target, drains: this.#chance(0.3) });
  }

  propose(node: TestNode, count: number, isGroup: boolean = false): void {
    const proposals = Array.from({ length: count }, () => ({
      value: `v${++this.#lastValue}`,
      bytes: this.#dice.between(1, 60),
    }));
    node.propose(this.#clock(node), proposals, isGroup);
  }

  changeMembers(node: TestNode, change: MembershipChange): void {
    node.step({ type: 'changeMembers', now: this.#clock(node), change });
  }

  read(node: TestNode, level: ReadLevel): void {
    const id = ++this.#lastRead;
    this.invariants.readBegins(node, id);
    node.step({ type: 'read', now: this.#clock(node), id, level });
  }

  /** Ends all faults. All nodes run and are connected, and messages and flushes are fast. */
  endFaults(): void {
    this.#isUndisturbed = true;
    this.links.heal();
    this.#stalledUntil.clear();
    // The ticks of paused nodes were postponed, so they are scheduled again.
    for (const node of this.#pausedUntil.keys()) {
      this.#nextTicks.delete(node);
      if (node.isUp) this.#scheduleTick(node);
    }
    this.#pausedUntil.clear();
    for (const node of this.nodes) if (!node.isUp) this.start(node);
  }

  /** Delivers copies of old messages to `node`. */
  replay(node: TestNode, count: number): void {
    const sent = this.#sentTo.get(node.id) ?? [];
    for (let copies = 0; copies < count && sent.length > 0; copies++) {
      this.#queue.schedule(this.#now, this.#dice.pick(sent));
    }
  }

  onSend(_node: TestNode, sent: Message, entries: TestBatch | undefined): void {
    // Sets `awaitsCommit` in some responses, as a driver does.
    const awaitsCommit = sent.type === 'appendResponse' && sent.index % 3 === 0;
    const message = awaitsCommit ? { ...sent, awaitsCommit } : sent;
    this.#recordSent({ type: 'deliver', message, entries });
    if (!this.links.isUp(message.from, message.to)) return;
    if (this.#chance(this.#plan.dropRate)) return;
    this.#deliverLater(message, entries);
    if (this.#chance(this.#plan.duplicateRate)) this.#deliverLater(message, entries);
  }

  onSendSnapshot(node: TestNode, to: NodeId, base: LogBase): void {
    const transfer = {
      sender: node,
      incarnation: node.incarnation,
      term: node.core.term,
      receiver: this.nodes[to - 1]!,
      base,
      entries: node.log.entries.slice(0, base.index),
    };
    this.coverage.record('snapshot started');
    this.#latestSnapshots.set(`${node.id}>${to}`, transfer);
    const takes = this.#duration(false, this.#plan.maxSnapshotMs);
    this.schedule(takes, () => this.#install(transfer));
  }

  onWrite(node: TestNode): void {
    if (!this.#flushing.has(node)) this.#flushLater(node);
  }

  onStep(node: TestNode, event: Event, effects: readonly CoreEffect[]): void {
    this.#steps++;
    this.hash.add(node.id, event, effects);
    if (this.#trace !== undefined) {
      this.#log(node, describeEvent(event));
      for (const effect of effects) this.#trace(`${' '.repeat(14)}${describeEffect(effect)}`);
    }
    this.invariants.stepped(node, event, effects);
    this.coverage.stepped(node, event, effects);
    this.#scheduleTick(node);
  }

  #makeNode(id: NodeId, entries: readonly TestEntry[]): TestNode {
    const log = new TestLog({ term: entries.length, vote: 0, entries });
    const random = new SeededRandom(this.#dice.random.nextUint32());
    return new TestNode({ environment: this, log, random }, { ...this.#plan.options, id });
  }

  /** Returns the time on the clock of a node. Clocks differ by at most `maxClockDriftPercent`. */
  #clock(node: TestNode): number {
    return this.#now * this.#clockSpeed(node);
  }

  #clockSpeed({ id }: TestNode): number {
    return this.#clockSpeeds[id - 1]!;
  }

  #deliver(item: Delivery): void {
    const node = this.nodes[item.message.to - 1]!;
    if (!node.isUp) return;
    if (this.isPaused(node)) {
      this.#postpone(node, item);
      return;
    }
    const { message, entries } = item;
    const now = this.#clock(node);
    node.step(
      entries === undefined
        ? { type: 'message', now, message }
        : { type: 'message', now, message, entries },
    );
  }

  /** Completes a snapshot transfer. It may have failed on the way. */
  #install(transfer: SnapshotInTransit): void {
    const { sender, receiver, base, entries } = transfer;
    const isCutOff = !this.links.isUp(sender.id, receiver.id) || this.#chance(this.#plan.dropRate);
    let receivedIndex = 0;
    if (receiver.isUp && !this.isPaused(receiver) && !isCutOff) {
      receivedIndex = base.index;
      if (receiver.core.needsSnapshot(base)) {
        this.#log(receiver, `takes over the state at ${base.index}@${base.term}`);
        this.coverage.record('snapshot installed');
        receiver.install(entries);
        this.invariants.crashed(receiver);
        this.start(receiver);
      } else this.coverage.record('snapshot not needed');
      if (this.#chance(this.#plan.dropRate)) receivedIndex = 0;
    }
    this.#endTransfer(transfer, receivedIndex);
  }

  /**
   * Reports the result to the sender, unless it has aborted the transfer or started another one.
   */
  #endTransfer(transfer: SnapshotInTransit, index: number): void {
    const { sender, receiver, incarnation, term } = transfer;
    if (sender.isUp && this.isPaused(sender)) {
      const waits = this.#pausedUntil.get(sender)! - this.#now;
      this.schedule(waits, () => this.#endTransfer(transfer, index));
      return;
    }
    const isCurrent = this.#latestSnapshots.get(`${sender.id}>${receiver.id}`) === transfer;
    if (
      !isCurrent ||
      !sender.leads ||
      sender.incarnation !== incarnation ||
      sender.core.term !== term
    )
      return;
    if (index === 0) this.coverage.record('snapshot failed');
    sender.step({ type: 'snapshotEnded', now: this.#clock(sender), peer: receiver.id, index });
  }

  #recordSent(delivery: Delivery): void {
    const { to } = delivery.message;
    const sent = this.#sentTo.get(to);
    if (sent === undefined) this.#sentTo.set(to, [delivery]);
    else if (sent.push(delivery) > MAX_REPLAYABLE) sent.shift();
  }

  #postpone(node: TestNode, item: SimEvent): void {
    this.#queue.schedule(this.#pausedUntil.get(node)!, item);
  }

  #flush(node: TestNode, write: number): void {
    this.#flushing.delete(node);
    const hasStalled = this.#now >= (this.#stalledUntil.get(node) ?? Number.POSITIVE_INFINITY);
    if (hasStalled) this.#stalledUntil.delete(node);
    node.flush(this.#clock(node), hasStalled ? Math.max(write, node.log.lastWrite - 1) : write);
    if (node.log.unflushed > 0 && !this.#flushing.has(node)) this.#flushLater(node);
  }

  /**
   * Fires the timer of a node. As with a driver, a node has one timer, which may fire too early but
   * not too late.
   */
  #tick(node: TestNode): void {
    this.#nextTicks.delete(node);
    if (node.core.deadline <= this.#clock(node))
      node.step({ type: 'tick', now: this.#clock(node) });
    else this.#scheduleTick(node);
  }

  #scheduleTick(node: TestNode): void {
    if (node.core.deadline === Number.POSITIVE_INFINITY) return;
    // The first whole millisecond that is certainly not before the deadline.
    const deadline = Math.floor(node.core.deadline / this.#clockSpeed(node)) + 1;
    if ((this.#nextTicks.get(node) ?? Number.POSITIVE_INFINITY) <= deadline) return;
    this.#nextTicks.set(node, deadline);
    this.#queue.schedule(deadline, { type: 'tick', node, incarnation: node.incarnation });
  }

  #deliverLater(message: Message, entries: TestBatch | undefined): void {
    const { delayRate, maxLatencyMs } = this.#plan;
    const latency = this.#duration(this.#chance(delayRate), maxLatencyMs);
    this.#queue.schedule(this.#now + latency, { type: 'deliver', message, entries });
  }

  /** One flush runs at a time. Later writes wait for the next one. */
  #flushLater(node: TestNode): void {
    const { hangRate, maxFlushMs, slowDisk, options } = this.#plan;
    const maxMs = node.id === slowDisk ? options.electionTimeoutMs : maxFlushMs;
    const latency = this.#duration(this.#chance(hangRate), maxMs);
    const write = node.log.lastWrite;
    this.#flushing.add(node);
    this.#queue.schedule(Math.max(this.#now, this.#stalledUntil.get(node) ?? 0) + latency, {
      type: 'flush',
      node,
      incarnation: node.incarnation,
      write,
    });
  }

  #duration(isSlow: boolean, maxMs: number): number {
    if (isSlow) return this.#dice.between(0, 3 * this.#plan.options.electionTimeoutMs);
    return this.#dice.between(0, this.#isUndisturbed ? Math.min(maxMs, UNDISTURBED_MS) : maxMs);
  }

  #chance(probability: number): boolean {
    return !this.#isUndisturbed && probability > 0 && this.#dice.chance(probability);
  }

  #log(node: TestNode, what: string): void {
    this.#trace?.(`${String(this.#now).padStart(8)} ms ${node.id}: ${what}`);
  }
}
