import type { Clock } from '@dle/common';
import { backlogOf } from '@dle/storage/internal';
import type { Consensus } from '../../cluster/raft/raft-runner.js';
import type { LargeWrites } from '../../state/writes/large-writes.js';

/** What a call can wait for. docs/monitor.md explains each cause. */
export const WAIT_CAUSES = {
  flush: 'the disk of this node to flush the log',
  'disk-read': 'the disk of this node to read records',
  compaction: 'compaction to catch up',
  'large-writes': 'earlier large writes',
  majority: 'a majority of the nodes',
  election: 'the election of a leader, which needs a majority of the nodes',
  leader: 'the leader',
  'event-loop': 'the event loop of this node, which was blocked',
  scan: 'the scan of its keys',
  turn: 'its turn behind other calls',
} as const;

export type WaitCause = keyof typeof WAIT_CAUSES;

/** What a call needs. A `scan` is the first page of a range, and a `page` needs no other node. */
export type CallKind = 'write' | 'largeWrite' | 'read' | 'staleRead' | 'scan' | 'page';

const SAMPLE_MS = 100;
/** Samples are kept for this time, and taken for at most this long after the last call began. */
const HISTORY_MS = 60_000;

interface NodeState extends Consensus {
  readonly largeWrites: LargeWrites;
  /** Whether the log has entries that are not committed, and none was since the last sample. */
  readonly isStalled: boolean;
}

const WRITES: readonly CallKind[] = ['write', 'largeWrite'];
const IN_CLUSTER: readonly CallKind[] = [...WRITES, 'read', 'scan'];

/** The states that hold up some kinds of calls. The first one that applies counts. */
const HOLDUPS: readonly (readonly [
  WaitCause,
  readonly CallKind[],
  (node: NodeState) => boolean,
])[] = [
  ['election', IN_CLUSTER, ({ raft: { core } }) => core.leader === 0 || core.transferTarget !== 0],
  ['large-writes', ['largeWrite'], ({ largeWrites }) => largeWrites.hasWaiting],
  ['leader', [...WRITES, 'read'], ({ raft }) => !raft.isLeader],
  [
    'leader',
    ['scan'],
    ({ raft, transport }) => transport.peer(raft.core.leader)?.isAnswering === false,
  ],
  [
    'flush',
    WRITES,
    ({ raft: { core }, isStalled }) => isStalled && core.durableIndex <= core.commit,
  ],
  ['majority', WRITES, ({ isStalled }) => isStalled],
  ['compaction', WRITES, ({ replica }) => backlogOf(replica.store).cleared !== undefined],
  [
    'disk-read',
    [...IN_CLUSTER, 'staleRead', 'page'],
    ({ coordinator, replica }) => coordinator.disk.isLoading || replica.store.cold.delaysEntries,
  ],
  ['majority', IN_CLUSTER, ({ raft }) => raft.isLeader && !raft.hasLease()],
];

interface Sample {
  readonly at: number;
  /** For how long the event loop was blocked before `at`. */
  readonly lateMs: number;
  /** One bit for each of `HOLDUPS` that applied. */
  readonly holdups: number;
}

export interface WaitCausesComponents {
  readonly clock: Clock;
  readonly runningConsensus: () => Consensus | undefined;
  readonly largeWrites: LargeWrites;
}

/**
 * Finds out what a call has waited for. Following each call through the node would slow all of them
 * down. So a timer samples the state of the node while calls are open, and a call that turns out
 * slow gets the cause that most samples of its time show.
 */
export class WaitCauses {
  readonly #components: WaitCausesComponents;
  readonly #samples: Sample[] = [];
  #open = 0;
  #lastBeganAt = 0;
  /** When the next sample is due. Undefined while no timer runs. */
  #dueAt: number | undefined;
  #commit: number | undefined;

  constructor(components: WaitCausesComponents) {
    this.#components = components;
  }

  /** To be called when a call begins to wait, unless it does so on purpose. `end` must follow. */
  begin(now: number): void {
    this.#open++;
    this.#lastBeganAt = now;
    if (this.#dueAt === undefined) this.#sampleLater(now);
  }

  /** Returns whether the call was slow: it has waited for two samples, which show its cause. */
  end(ms: number): boolean {
    this.#open--;
    return ms > 2 * SAMPLE_MS;
  }

  /** Returns the main cause for a call that began at `beganAt`, and ends now. */
  protected causeOf(kind: CallKind, beganAt: number, now: number): WaitCause {
    const usual = kind === 'scan' || kind === 'page' ? 'scan' : 'turn';
    // The timer may not have run yet since the event loop was blocked.
    const blockedMs = now - Math.max(this.#dueAt ?? now, beganAt);
    const waited = new Map<WaitCause, number>([['event-loop', Math.max(0, blockedMs)]]);
    const add = (cause: WaitCause, ms: number) => waited.set(cause, (waited.get(cause) ?? 0) + ms);
    for (let place = this.#samples.length - 1; place >= 0; place--) {
      const { at, lateMs, holdups } = this.#samples[place]!;
      if (at <= beganAt) break;
      const found = HOLDUPS.find(([, kinds], bit) => holdups & (1 << bit) && kinds.includes(kind));
      add(found?.[0] ?? usual, SAMPLE_MS);
      add('event-loop', Math.min(lateMs, at - beganAt));
    }
    return [...waited].reduce((most, one) => (one[1] > most[1] ? one : most))[0];
  }

  #sampleLater(now: number): void {
    const { clock, runningConsensus } = this.#components;
    this.#commit = runningConsensus()?.raft.core.commit;
    this.#dueAt = now + SAMPLE_MS;
    clock.setTimer(this.#sample, SAMPLE_MS);
  }

  readonly #sample = (): void => {
    const at = this.#components.clock.now();
    const lateMs = Math.max(0, at - this.#dueAt!);
    this.#dueAt = undefined;
    if (this.#open === 0 || at - this.#lastBeganAt > HISTORY_MS) return;
    const count = this.#samples.push({ at, lateMs, holdups: this.#holdups() });
    if (count > HISTORY_MS / SAMPLE_MS) this.#samples.shift();
    this.#sampleLater(at);
  };

  #holdups(): number {
    const { runningConsensus, largeWrites } = this.#components;
    const consensus = runningConsensus();
    // Without Raft, the node has no leader, which is the first of `HOLDUPS`.
    if (consensus === undefined) return 1;
    const { commit, lastIndex } = consensus.raft.core;
    const isStalled = commit < lastIndex && commit === this.#commit;
    const node = { ...consensus, largeWrites, isStalled };
    return HOLDUPS.reduce((bits, [, , applies], bit) => bits | (+applies(node) << bit), 0);
  }
}
