import { assert } from '@dle/common/internal';
import { NO_BASE } from '../../src/core/log-view.js';
import type {
  Configuration,
  CoreEffect,
  CoreOptions,
  Event,
  LogBase,
  MembershipChange,
  Message,
  NodeId,
  ReadLevel,
  RecoveredState,
} from '../../src/core/types.js';
import { describeEffect, describeEvent } from '../../src/testing/describe.js';
import {
  type TestBatch,
  type TestEntry,
  type TestEnvironment,
  TestLog,
  TestNode,
} from '../../src/testing/index.js';
import { Invariants } from '../../src/testing/invariants.js';
import { Links } from '../../src/testing/links.js';
import { firstEntry } from '../../src/testing/test-entry.js';

/** Small round numbers, which keep traces readable. */
export const MANUAL_OPTIONS: Omit<CoreOptions, 'id'> = {
  electionTimeoutMs: 100,
  heartbeatIntervalMs: 20,
  leaseReads: false,
  maxClockDriftPercent: 10,
  maxAppendBytes: 1_000,
  maxInflightAppends: 4,
  maxInflightBytes: 10_000,
  maxUncommittedBytes: 100_000,
  logRetentionBytes: 1_000,
  maxLogBytes: 10_000,
  diskTimeoutMs: 1_000,
};

/** The recovered state of a new node. */
export const UNUSED: Omit<RecoveredState, 'batches'> = {
  term: 0,
  vote: 0,
  restarted: false,
  lostData: false,
  commit: 0,
  base: NO_BASE,
};

/** An initial log entry of a node. */
export interface Preset {
  readonly term: number;
  readonly configuration?: Configuration;
}

interface InTransit {
  readonly message: Message;
  readonly entries: TestBatch | undefined;
}

interface Snapshot {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly base: LogBase;
  readonly entries: readonly TestEntry[];
}

/** Selects messages in transit: those on a link, and of these the first few or the last one. */
export interface Choice {
  readonly from?: NodeId;
  readonly to?: NodeId;
  readonly count?: number | 'last';
}

/**
 * A cluster that is controlled step by step. Messages stay in transit until they are delivered,
 * time stands still until it is advanced, and writes are flushed at once unless the flush is held.
 * All invariants are checked after each step. Node n always draws the election timeout T + n/10 T.
 */
export class ManualCluster implements TestEnvironment {
  readonly nodes = new Map<NodeId, TestNode>();
  readonly links = new Links();
  /** Nodes whose process is paused. They handle no messages and no ticks. */
  readonly paused = new Set<NodeId>();
  readonly sent: Message[] = [];
  readonly effects: { readonly node: NodeId; readonly effect: CoreEffect }[] = [];
  readonly #options: Omit<CoreOptions, 'id'>;
  readonly #presets = new Map<NodeId, { term: number; vote: NodeId; entries: TestEntry[] }>();
  readonly #known = new Map<string, TestEntry>();
  readonly #held = new Set<NodeId>();
  #transit: InTransit[] = [];
  #snapshots: Snapshot[] = [];
  #invariants: Invariants | undefined;
  #now = 0;
  #lastRead = 0;
  #lines: string[] = [];

  constructor(
    ids: readonly NodeId[],
    options: Partial<CoreOptions> = {},
    voters: readonly NodeId[] = ids,
  ) {
    this.#options = { ...MANUAL_OPTIONS, ...options };
    const entries = voters.length === 0 ? [] : [firstEntry(voters)];
    for (const id of ids) this.#presets.set(id, { term: entries.length, vote: 0, entries });
  }

  /** Adds nodes with an empty log, which can become members. */
  addEmpty(ids: readonly NodeId[]): void {
    for (const id of ids) this.#presets.set(id, { term: 0, vote: 0, entries: [] });
  }

  /** Returns the trace since the last call. */
  takeLines(): readonly string[] {
    const lines = this.#lines;
    this.#lines = [];
    return lines;
  }

  get now(): number {
    return this.#now;
  }

  get inTransit(): readonly Message[] {
    return this.#transit.map(({ message }) => message);
  }

  node(id: NodeId): TestNode {
    this.#startNodes();
    const node = this.nodes.get(id);
    assert(node !== undefined, `there is no node ${id}`);
    return node;
  }

  /**
   * Sets the log of a node after the first entry, its term and its vote. Must be called before the
   * first step.
   */
  preset(id: NodeId, presets: readonly Preset[], term: number, vote: NodeId = 0): void {
    assert(this.#invariants === undefined, 'too late to choose a log');
    const entries = this.#presets.get(id)!.entries.slice(0, 1);
    for (const { term: entryTerm, configuration } of presets) {
      const index = entries.length + 1;
      const previousTerm = entries.at(-1)?.term ?? 0;
      const key = `${index}@${entryTerm}`;
      const made = { index, term: entryTerm, previousTerm, bytes: 10, value: `p${key}` };
      const entry =
        this.#known.get(key) ?? (configuration === undefined ? made : { ...made, configuration });
      this.#known.set(key, entry);
      entries.push(entry);
    }
    this.#presets.set(id, { term, vote, entries });
  }

  campaign(id: NodeId): void {
    this.#act(id, (node) => node.step({ type: 'campaign', now: this.#now }));
  }

  propose(id: NodeId, values: readonly string[], bytes = 10): void {
    const proposals = values.map((value) => ({ value, bytes }));
    this.#act(id, (node) => node.propose(this.#now, proposals));
  }

  transfer(id: NodeId, target: NodeId, drains = false): void {
    this.#act(id, (node) => node.step({ type: 'transfer', now: this.#now, target, drains }));
  }

  changeMembers(id: NodeId, change: MembershipChange): void {
    this.#act(id, (node) => node.step({ type: 'changeMembers', now: this.#now, change }));
  }

  read(id: NodeId, level?: ReadLevel): void {
    const read = ++this.#lastRead;
    this.#act(id, (node) => {
      this.#invariants!.readBegins(node, read);
      const event = { type: 'read', now: this.#now, id: read } as const;
      node.step(level === undefined ? event : { ...event, level });
    });
  }

  /**
   * Delivers the messages that are in transit now, but not the answers to them. Returns their
   * number.
   */
  deliver(choice: Choice = {}): number {
    this.#startNodes();
    const chosen = this.#choose(choice);
    for (const { message, entries } of chosen) {
      const node = this.node(message.to);
      const event = { type: 'message', now: this.#now, message } as const;
      if (node.isUp) {
        node.step(entries === undefined ? event : { ...event, entries });
        this.#flush();
      }
    }
    return chosen.length;
  }

  /** Removes and returns messages in transit, as if they were lost. */
  drop(choice: Choice = {}): readonly Message[] {
    this.#startNodes();
    return this.#choose(choice).map(({ message }) => message);
  }

  /** Adds copies of messages in transit after all others. */
  duplicate(choice: Choice = {}): void {
    const before = this.#transit;
    this.#transit = [...before];
    const copies = this.#choose(choice);
    this.#transit = [...before, ...copies];
  }

  /** Adds a message that no core has sent. */
  inject(message: Message, entries?: TestBatch): void {
    this.#startNodes();
    this.#transit.push({ message, entries });
  }

  holdFlush(id: NodeId): void {
    this.#held.add(id);
  }

  releaseFlush(id: NodeId): void {
    this.#held.delete(id);
    this.#flush();
  }

  /** Flushes the writes of a node up to `write`, or all of them. */
  flush(id: NodeId, write?: number): void {
    this.#act(id, (node) => node.flush(this.#now, write ?? node.log.lastWrite));
  }

  crash(id: NodeId, keep = 0): void {
    const node = this.node(id);
    node.crash(keep);
    this.#invariants!.crashed(node);
  }

  resign(id: NodeId): void {
    this.#act(id, (node) => node.step({ type: 'resign', now: this.#now }));
  }

  announcePause(id: NodeId, pauseMs: number): void {
    this.#act(id, (node) => node.step({ type: 'pause', now: this.#now, pauseMs }));
  }

  setDiskFull(id: NodeId, isFull: boolean): void {
    this.#act(id, (node) => node.step({ type: 'diskSpace', now: this.#now, isFull }));
  }

  failLog(id: NodeId): void {
    this.resign(id);
    this.crash(id);
  }

  /** Purges as many entries as possible. */
  purge(id: NodeId): void {
    const index = this.node(id).core.purgeableIndex;
    this.#act(id, (node) => node.step({ type: 'purge', now: this.#now, index }));
  }

  /** Completes the snapshot transfer to `to`. The snapshot is installed if the node needs it. */
  install(to: NodeId): void {
    const { from, base, entries } = this.#endSnapshot(to);
    const node = this.node(to);
    if (node.core.needsSnapshot(base)) {
      node.install(entries);
      this.#invariants!.crashed(node);
      this.#start(node);
    } else this.#lines.push(`${to}: does not need the snapshot of ${base.index}@${base.term}`);
    this.#snapshotEnded(from, to, base.index);
  }

  loseSnapshot(to: NodeId): void {
    const { from } = this.#endSnapshot(to);
    this.#snapshotEnded(from, to, 0);
  }

  /** Replaces the damaged disk of a node, and restarts the node. */
  wipe(id: NodeId): void {
    const node = this.node(id);
    node.wipe();
    this.#invariants!.crashed(node);
    this.#start(node);
  }

  /** Restarts a node after its disk has lost the flushed entries from `index` on. */
  forget(id: NodeId, index: number): void {
    this.crash(id);
    this.node(id).log.loseEntries(index);
    this.#invariants!.log.lostEntries(this.node(id));
    this.restart(id);
  }

  restart(id: NodeId): void {
    this.#start(this.node(id));
  }

  /** Delivers messages until none are in transit. */
  stabilize(): void {
    for (let rounds = 0; this.deliver() > 0; rounds++) assert(rounds < 1_000, 'it never ends');
  }

  /** Advances time and runs ticks. Messages stay in transit. */
  advance(ms: number): void {
    this.#advance(ms, () => {});
  }

  /** Advances time, runs ticks, and delivers all messages at once. */
  run(ms: number): void {
    this.stabilize();
    this.#advance(ms, () => this.stabilize());
  }

  onSend(_node: TestNode, message: Message, entries: TestBatch | undefined): void {
    this.sent.push(message);
    if (this.links.isUp(message.from, message.to)) this.#transit.push({ message, entries });
  }

  onSendSnapshot({ id, log }: TestNode, to: NodeId, base: LogBase): void {
    const entries = log.entries.slice(0, base.index);
    this.#snapshots.push({ from: id, to, base, entries });
  }

  onWrite(): void {}

  onStep(node: TestNode, event: Event, effects: readonly CoreEffect[]): void {
    this.#lines.push(`${node.id}: ${describeEvent(event)}`);
    for (const effect of effects) {
      this.#lines.push(`   ${describeEffect(effect)}`);
      this.effects.push({ node: node.id, effect });
    }
    this.#invariants!.stepped(node, event, effects);
  }

  #act(id: NodeId, action: (node: TestNode) => void): void {
    action(this.node(id));
    this.#flush();
  }

  #choose({ from, to, count }: Choice): readonly InTransit[] {
    const matching = this.#transit.filter(
      ({ message }) =>
        !this.paused.has(message.to) &&
        (from === undefined || message.from === from) &&
        (to === undefined || message.to === to),
    );
    const chosen = count === 'last' ? matching.slice(-1) : matching.slice(0, count);
    this.#transit = this.#transit.filter((inTransit) => !chosen.includes(inTransit));
    return chosen;
  }

  #flush(): void {
    for (const node of this.nodes.values()) {
      while (node.isUp && node.log.unflushed > 0 && !this.#held.has(node.id)) {
        node.flush(this.#now, node.log.lastWrite);
      }
    }
  }

  #advance(ms: number, between: () => void): void {
    this.#startNodes();
    const end = this.#now + ms;
    for (;;) {
      const up = [...this.nodes.values()].filter((node) => node.isUp && !this.paused.has(node.id));
      const due = Math.min(...up.map((node) => node.core.deadline));
      if (due > end) break;
      this.#now = Math.max(this.#now, due);
      this.#lines.push(`at ${this.#now} ms`);
      for (const node of up) {
        if (node.core.deadline > this.#now) continue;
        this.#act(node.id, () => node.step({ type: 'tick', now: this.#now }));
      }
      between();
    }
    this.#now = end;
  }

  #endSnapshot(to: NodeId): Snapshot {
    const snapshot = this.#snapshots.find((one) => one.to === to);
    assert(snapshot !== undefined, `no snapshot is on its way to node ${to}`);
    this.#snapshots = this.#snapshots.filter((one) => one !== snapshot);
    return snapshot;
  }

  #snapshotEnded(from: NodeId, peer: NodeId, index: number): void {
    const event = { type: 'snapshotEnded', now: this.#now, peer, index } as const;
    this.#act(from, (node) => node.step(event));
  }

  /** Starts all nodes before the first step. */
  #startNodes(): void {
    if (this.#invariants !== undefined) return;
    for (const [id, { term, vote, entries }] of this.#presets) {
      const log = new TestLog({ term, vote, entries });
      const random = { nextUint32: () => Math.ceil((id / 10) * 0x1_0000_0000) };
      const options = { ...this.#options, id };
      this.nodes.set(id, new TestNode({ environment: this, log, random }, options));
    }
    const nodes = [...this.nodes.values()];
    this.#invariants = new Invariants(nodes, this.#options, () => this.#now);
    for (const node of this.nodes.values()) this.#start(node);
  }

  #start(node: TestNode): void {
    node.start(this.#now);
    this.#invariants!.started(node);
  }
}
