import type { Random } from '@dle/common';
import { assert } from '@dle/common/internal';
import { RaftCore } from '../core/raft-core.js';
import type { CoreEffect, CoreOptions, Event, LogBase, Message, NodeId } from '../core/types.js';
import type { TestBatch, TestEntry } from './test-entry.js';
import type { TestLog } from './test-log.js';

/** Handles the effects of simulated nodes. */
export interface TestEnvironment {
  /** A node sends a message. It may be lost, delayed, duplicated or reordered. */
  onSend(node: TestNode, message: Message, entries: TestBatch | undefined): void;
  /** A node sends a snapshot that ends with the entry `base.index`. */
  onSendSnapshot(node: TestNode, to: NodeId, base: LogBase): void;
  /** A node has written something that must be flushed. */
  onWrite(node: TestNode): void;
  /** A node has completed a step and its effects. */
  onStep(node: TestNode, event: Event, effects: readonly CoreEffect[]): void;
}

/** The size of a leader's empty entry. */
const NOOP_BYTES = 72;
/** The size that the core assumes for a configuration. */
const CONFIGURATION_BYTES = 256;

/** A core with a simulated log. Its state machine only counts applied entries. */
export class TestNode {
  readonly id: NodeId;
  readonly log: TestLog;
  readonly #environment: TestEnvironment;
  readonly #random: Random;
  readonly #options: CoreOptions;
  #core: RaftCore | undefined;
  #incarnation = 0;
  #applied = 0;
  #proposing: readonly Pick<TestEntry, 'value' | 'bytes' | 'isContinued'>[] = [];

  constructor(
    components: { log: TestLog; random: Random; environment: TestEnvironment },
    options: CoreOptions,
  ) {
    this.#environment = components.environment;
    this.#random = components.random;
    this.log = components.log;
    this.#options = options;
    this.id = options.id;
  }

  get isUp(): boolean {
    return this.#core !== undefined;
  }

  /** The core of a running node. */
  get core(): RaftCore {
    assert(this.#core !== undefined, `node ${this.id} is down`);
    return this.#core;
  }

  /** Number of starts. Events of an earlier process are dropped. */
  get incarnation(): number {
    return this.#incarnation;
  }

  /** The last applied index. */
  get applied(): number {
    return this.#applied;
  }

  get leads(): boolean {
    return this.#core?.role === 'leader';
  }

  start(now: number): void {
    assert(this.#core === undefined, `node ${this.id} is up`);
    this.#incarnation++;
    const recovered = { ...this.log.recover(), restarted: this.#incarnation > 1 };
    this.#core = new RaftCore({ random: this.#random }, this.#options, recovered, now);
    this.#applied = recovered.commit;
  }

  /** Stops the process and loses all unflushed writes except the first `keep`. */
  crash(keep: number): void {
    this.#core = undefined;
    this.#applied = 0;
    this.log.crash(keep);
  }

  /** Stops the process and replaces its damaged disk. */
  wipe(): void {
    this.crash(0);
    this.log.wipe();
  }

  /** Stops the process and replaces its log with a snapshot. */
  install(entries: readonly TestEntry[]): void {
    this.#core = undefined;
    this.#applied = 0;
    this.log.install(entries);
  }

  /** `isGroup`: whether the entries must be committed together. */
  propose(
    now: number,
    proposals: readonly { value: string; bytes: number }[],
    isGroup: boolean = false,
  ): void {
    this.#proposing = proposals.map((proposal, at) =>
      isGroup && at < proposals.length - 1 ? { ...proposal, isContinued: true } : proposal,
    );
    this.step({ type: 'propose', now, sizes: proposals.map(({ bytes }) => bytes), isGroup });
  }

  /** The disk reports that all writes up to `write` are flushed. */
  flush(now: number, write: number): void {
    this.log.flush(write);
    this.step({ type: 'flushed', now, write });
  }

  step(event: Event): void {
    const effects = this.core.step(event);
    for (const effect of effects) this.#perform(effect);
    this.#environment.onStep(this, event, effects);
  }

  #perform(effect: CoreEffect): void {
    switch (effect.type) {
      case 'saveVote':
        this.log.saveVote(effect.write, this.#applied, effect);
        this.#environment.onWrite(this);
        break;
      case 'appendNoop':
        this.#write(effect.write, [
          this.#entry(effect.index, effect.term, { value: '', bytes: NOOP_BYTES }),
        ]);
        break;
      case 'appendProposed':
        this.#write(effect.write, this.#proposedEntries(effect.firstIndex, effect.term));
        break;
      case 'appendConfiguration': {
        const { write, index, term, configuration } = effect;
        const content = { value: '', bytes: CONFIGURATION_BYTES, configuration };
        this.#write(write, [this.#entry(index, term, content)]);
        break;
      }
      case 'appendReceived': {
        const batch = effect.entries as TestBatch;
        this.#write(effect.write, batch.entries.slice(effect.fromIndex - batch.firstIndex));
        break;
      }
      case 'send': {
        const { message } = effect;
        const isAppend = message.type === 'appendRequest';
        const { previousIndex, lastIndex } = isAppend
          ? message
          : { previousIndex: 0, lastIndex: 0 };
        this.#environment.onSend(this, message, this.log.read(previousIndex + 1, lastIndex));
        break;
      }
      case 'commit':
        this.#applied = effect.index;
        break;
      case 'sendSnapshot':
        this.#environment.onSendSnapshot(this, effect.to, this.core.baseAt(this.#applied));
        break;
      case 'purge':
        this.log.purge(effect.base.index);
        break;
    }
  }

  #write(write: number, entries: readonly TestEntry[]): void {
    this.log.writeEntries(write, this.#applied, entries);
    this.#environment.onWrite(this);
  }

  #proposedEntries(firstIndex: number, term: number): readonly TestEntry[] {
    const entries: TestEntry[] = [];
    let previousTerm = this.#termBefore(firstIndex);
    for (const content of this.#proposing) {
      entries.push({ index: firstIndex + entries.length, term, previousTerm, ...content });
      previousTerm = term;
    }
    return entries;
  }

  #entry(
    index: number,
    term: number,
    content: Pick<TestEntry, 'value' | 'bytes' | 'configuration'>,
  ): TestEntry {
    return { index, term, previousTerm: this.#termBefore(index), ...content };
  }

  #termBefore(index: number): number {
    return this.log.entries[index - 2]?.term ?? 0;
  }
}
