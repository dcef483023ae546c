import { DleError, isDleError, SeededRandom, silentLogger, toBytes, toText } from '@dle/common';
import { EMPTY_BYTES } from '@dle/common/internal';
import { type Answer, FairTurns } from '@dle/net';
import {
  type Condition,
  encodeTransactions,
  type Lifetime,
  newPut,
  type Operation,
  type Outcome,
  type PutRequest,
  parseLockResult,
  parseRequest,
  parseTransactionsResult,
  payloadChecksum,
  putRequest,
  type SessionCall,
  type Transaction,
  type TransactionsResult,
} from '@dle/protocol';
import { NEWEST_CLUSTER_VERSION, writeSessionId } from '@dle/protocol/internal';
import { type LogProposal, RaftLog, type RaftNode } from '@dle/raft';
import { SlowLog } from '@dle/redis';
import { LogStore } from '@dle/storage';
import { EntryBatchBuilder, Namespace } from '@dle/storage/internal';
import { MemVfs } from '@dle/storage/testing';
import { world } from '@dle/virtual/testing';
import { BusySections } from '../../../src/base/shared/busy.js';
import { LongPolls } from '../../../src/base/shared/long-polls.js';
import { DEFAULT_STEP_LIMITS } from '../../../src/base/shared/step-limits.js';
import {
  type StepsCall,
  type StepsResult,
  writeAtLeader,
} from '../../../src/ports/redis-steps/steps-write.js';
import type { Caller } from '../../../src/state/access/access.js';
import { ChangeFeed } from '../../../src/state/feed/change-feed.js';
import { ObservedKeys } from '../../../src/state/feed/observed-keys.js';
import { KeyCounts } from '../../../src/state/records/key-counts.js';
import { isSystemKey } from '../../../src/state/records/system-keys.js';
import { Tally } from '../../../src/state/records/tally.js';
import { Coordinator } from '../../../src/state/writes/coordinator.js';
import { ANONYMOUS } from '../../support/anonymous-caller.js';
import { ManualTurns } from './manual-turns.js';

const OPTIONS = { replicated: true, compaction: { automatic: false } };
/** Maximum difference in speed between the clocks of members, in percent. */
const DRIFT = 10;

type Settle = Parameters<RaftNode<LogProposal>['propose']>[1];

type Filling = (builder: EntryBatchBuilder) => void;
const nothing: Filling = () => {};

/** Lets the store and its disk run one turn of the event loop. */
const turnOfStore = (): Promise<void> => new Promise((resolve) => world.clock.defer(resolve));

interface Proposed {
  readonly last: number;
  readonly settle: Settle;
}

/** The answer to a request, or its error. Both are undefined while the request waits. */
export class Reply {
  answer: Answer | undefined;
  error: DleError | undefined;
  /** Whether the client has closed its connection. */
  isGone = false;

  readonly settle = (error: DleError | undefined, answer: Answer | undefined): void => {
    if (this.answer !== undefined || this.error !== undefined) return;
    if (answer === undefined) this.error = error;
    else this.answer = answer;
  };

  get isSettled(): boolean {
    return this.answer !== undefined || this.error !== undefined;
  }

  /** Outcomes of a request with transactions. */
  get outcomes(): TransactionsResult['outcomes'] {
    const raw = Buffer.concat(this.answer!.raw as readonly Uint8Array[]);
    return parseTransactionsResult({}, raw).outcomes;
  }

  /** Token of a lock. Undefined if the call waits or has to be retried. */
  get token(): number | undefined {
    return this.answer && parseLockResult(this.answer.control).token;
  }
}

/** The parts of a transaction that a test sets. */
export interface Wish {
  readonly call?: SessionCall;
  readonly if?: readonly Condition[];
  readonly do?: readonly Operation[];
  readonly else?: readonly Operation[];
}

/**
 * A coordinator with a real log and store. The test plays the part of consensus: it decides when
 * entries are committed or refused, which node leads, and which entries the next leader has.
 * The store runs on virtual time, so the test file calls `onVirtualTime()`.
 */
export class ScriptedNode {
  readonly clock: ManualTurns = new ManualTurns();
  readonly vfs: MemVfs;
  readonly store: LogStore;
  readonly counts: KeyCounts;
  readonly feed: ChangeFeed;
  coordinator: Coordinator;
  /** Errors that the coordinator has reported. */
  readonly failures: DleError[] = [];
  /** If set, all proposals fail with this error. With `DLE_DISK_FULL`, deletes still succeed. */
  refusal: DleError | undefined;
  /** Whether entries are committed and reads confirmed at once. */
  isQuick = true;
  readonly #log: RaftLog;
  #term = 0;
  #busy!: BusySections;
  #polls!: LongPolls;
  #leads = false;
  #refused: DleError | undefined;
  #queued: { readonly proposal: LogProposal; readonly settle: Settle }[] = [];
  #proposed: Proposed[] = [];
  #reads: Settle[] = [];

  /** Starts a node that leads and has committed an entry of its own term. */
  static async start(seed = 1): Promise<ScriptedNode> {
    const random = new SeededRandom(seed);
    const { clock } = world.process().components;
    const vfs = new MemVfs({ random, clock });
    const store = await LogStore.open('/node', OPTIONS, { vfs, clock, random });
    const log = new RaftLog(store);
    await log.bootstrap({ voters: [1] });
    const node = new ScriptedNode(vfs, store, log);
    await node.lead();
    return node;
  }

  private constructor(vfs: MemVfs, store: LogStore, log: RaftLog) {
    this.vfs = vfs;
    this.store = store;
    this.#log = log;
    this.counts = new KeyCounts({ store, tally: new Tally(), clock: this.clock });
    this.feed = new ChangeFeed({ clock: this.clock });
    this.feed.source = this;
    this.coordinator = this.#begin();
  }

  get lastIndex(): number {
    return this.store.log.lastIndex;
  }

  /** Elects the node. It appends the empty entry of a new leader. */
  async lead(): Promise<void> {
    this.#term += 2;
    this.#leads = true;
    this.#log.saveVote(this.#term, 1, false);
    this.#log.appendNoop(this.lastIndex + 1, this.#term);
    this.coordinator.roleChanged('leader');
    if (this.isQuick) await this.commit();
  }

  /**
   * Elects another node. It has the first `kept` entries that are not committed here, and replaces
   * the rest. `write` adds further records to its first entry.
   */
  async loseLead(kept: number = 0, write: Filling = nothing): Promise<void> {
    const { appliedIndex } = this.store;
    this.#endLead();
    this.coordinator.roleChanged('follower');
    this.#replaceFrom(Math.min(this.lastIndex, appliedIndex + kept) + 1, write);
    await this.commit();
  }

  /** Commits the entries up to `index`, and confirms all reads. */
  async commit(index: number = this.lastIndex): Promise<void> {
    const term = this.#term;
    const { log } = this.store;
    await log.whenFlushed(log.accepted);
    if (term !== this.#term) return;
    if (index > this.store.appliedIndex) {
      this.#log.setCommit(index);
      this.feed.apply(index);
      this.coordinator.applied();
    }
    while ((this.#proposed[0]?.last ?? Number.POSITIVE_INFINITY) <= index) {
      const { settle, last } = this.#proposed.shift()!;
      settle(undefined, last);
    }
    for (const settle of this.#reads.splice(0)) settle(undefined, index);
  }

  /** Stops consensus, as before a snapshot is installed. */
  stop(): void {
    this.#endLead();
    this.coordinator.close();
    this.#busy.close();
    this.#polls.close(new DleError('DLE_UNAVAILABLE', 'the node has stopped'));
  }

  /** Starts consensus again on the same data. */
  async restart(): Promise<void> {
    await this.loseLead();
    this.stop();
    this.coordinator = this.#begin();
  }

  /** Runs turns of the event loop until `condition` returns a value. */
  async until<T>(condition: () => T | undefined | false): Promise<T> {
    for (let turn = 0; turn < 10_000; turn++) {
      this.clock.endTurn();
      const found = condition();
      if (found !== undefined && found !== false) return found;
      await turnOfStore();
    }
    throw new Error('timed out');
  }

  /** Advances the clock in small steps, as in a running process. */
  async live(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= 250) {
      this.clock.pass(Math.min(left, 250));
      for (let turn = 0; turn < 8; turn++) {
        this.clock.endTurn();
        await turnOfStore();
      }
    }
  }

  /** Sends transactions in one request. `isRetry`: an earlier copy may exist. */
  ask(wishes: readonly Wish[], isRetry = false, caller: Caller = ANONYMOUS): Reply {
    const transactions = wishes.map(
      ({ call, if: conditions = [], do: whenMet = [], else: otherwise = [] }): Transaction => {
        return { call, conditions, whenMet, otherwise };
      },
    );
    const reply = new Reply();
    const encoded = encodeTransactions(transactions);
    this.coordinator.transact(transactions, { isRetry, caller, encoded }, reply.settle);
    return reply;
  }

  /** Sends a transaction that waits until its conditions are met. */
  wait(
    { call, if: conditions = [], do: whenMet = [], else: otherwise = [] }: Wish,
    waitMs: number,
  ): Reply {
    const reply = new Reply();
    const transaction = { call, conditions, whenMet, otherwise };
    const isGone = (): boolean => reply.isGone;
    const waiting = { transaction, isRetry: false, caller: ANONYMOUS, waitMs, isGone };
    this.coordinator.wait(waiting, reply.settle);
    return reply;
  }

  /** Sends a put without conditions. */
  put(key: string, value: string): Reply {
    return this.putAll([[key, value]]);
  }

  /** Sends puts without conditions in one request. */
  putAll(pairs: readonly (readonly [string, string])[], call?: SessionCall): Reply {
    const reply = new Reply();
    const puts = pairs.map(([key, value]) => newPut(toBytes(key), toBytes(value)));
    const { control, raw } = putRequest(puts, { call });
    const request = parseRequest(control, Buffer.concat(raw)) as PutRequest;
    this.coordinator.put(request, ANONYMOUS, reply.settle);
    return reply;
  }

  /** Executes one transaction and returns its outcome. @throws DleError */
  async txn(wish: Wish, isRetry = false): Promise<Outcome & { readonly revision: number }> {
    const reply = this.ask([wish], isRetry);
    await this.until(() => reply.isSettled);
    if (reply.error !== undefined) throw reply.error;
    const { outcome, revision } = reply.outcomes[0]!;
    if (outcome.refusal !== undefined) throw outcome.refusal;
    return { ...outcome, revision };
  }

  /** Sends Redis commands, each a line of words. `result` is set when they are answered. */
  send(
    lines: readonly string[],
    more: Partial<StepsCall> = {},
  ): { result?: StepsResult | DleError } {
    const steps = lines.map((line) => {
      const commands = line.split('; ').map((one) => one.split(' ').map((word) => toBytes(word)));
      return { commands, isTransaction: commands.length > 1, watches: [] };
    });
    const sent: { result?: StepsResult | DleError } = {};
    const call = {
      protocol: 2,
      caller: ANONYMOUS,
      isRetry: false,
      countSubscribers: () => 0,
    } as const;
    writeAtLeader(
      { ...call, slot: undefined, from: undefined, steps, ...more },
      this.coordinator.writeParts,
      (error, result) => {
        sent.result = error ?? result!;
      },
    );
    return sent;
  }

  /** Runs Redis commands once, and returns the replies as text. @throws DleError */
  async redis(lines: readonly string[], more?: Partial<StepsCall>): Promise<string[]> {
    const sent = this.send(lines, more);
    const result = await this.until(() => sent.result);
    if (result instanceof DleError) throw result;
    return result.replies.map((reply) => toText(reply)!.trimEnd().replaceAll('\r\n', ' '));
  }

  lock(call: SessionCall, key: string, value?: string): Reply {
    const reply = new Reply();
    const wish = {
      call,
      key: toBytes(key),
      value: value === undefined ? undefined : toBytes(value),
    };
    this.coordinator.lock(wish, ANONYMOUS, reply.settle);
    this.clock.endTurn();
    return reply;
  }

  /** Retries until the leader has loaded the sessions, in the same way as a client. */
  async openSession(ttlMs = 30_000): Promise<TestSession> {
    for (;;) {
      try {
        const { results } = await this.txn({ do: [{ type: 'openSession', ttlMs, random: 7 }] });
        return new TestSession(results![0] as Uint8Array);
      } catch (thrown) {
        if (!isDleError(thrown, 'DLE_UNAVAILABLE')) throw thrown;
      }
    }
  }

  async openWriteSession(number = 1): Promise<TestSession> {
    const id = writeSessionId(number, 0, 7);
    await this.txn({ do: [{ type: 'openWriteSession', id }] });
    return new TestSession(id);
  }

  text(key: string): string | undefined {
    const value = this.store.getSync(key);
    return value && toText(value);
  }

  /** Returns the keys of clients, or those of the cluster itself. */
  async keys(isSystem = false): Promise<string[]> {
    const keys = await this.store.keys().all();
    return keys
      .filter((key) => isSystemKey(key) === isSystem)
      .map((key) => Buffer.from(key).toString('latin1'));
  }

  async close(): Promise<void> {
    this.stop();
    this.counts.close();
    await this.store.close();
  }

  #endLead(): void {
    this.#leads = false;
    const unknown = { effect: 'unknown' } as const;
    const inLog = new DleError('DLE_OUTCOME_UNKNOWN', 'the leader changed', unknown);
    for (const { settle } of this.#proposed.splice(0)) settle(inLog, 0);
    const reading = new DleError('DLE_UNAVAILABLE', 'the leader changed', { retryable: true });
    for (const settle of this.#reads.splice(0)) settle(reading, 0);
  }

  #begin(): Coordinator {
    const failed = (error: DleError): void => void this.failures.push(error);
    const raft = this.#raft() as unknown as RaftNode<LogProposal>;
    const { clock, store, counts, feed } = this;
    const turns = new FairTurns({ clock });
    this.#polls = new LongPolls({ clock, turns, hasLeader: () => true });
    this.#busy = new BusySections({ clock }, { beatMs: 50 });
    const parts = {
      clock,
      turns,
      random: new SeededRandom(1),
      polls: this.#polls,
      raft,
      store,
      counts,
      busy: this.#busy,
      patientClock: clock,
      waits: { commitMs: 5_000 },
      mirror: { add: () => {}, delete: () => {}, clear: () => {}, takeRenewed: () => [] },
      electionTimeoutMs: 500,
      stepLimits: DEFAULT_STEP_LIMITS,
      failed,
      slowLog: new SlowLog(1),
      metrics: { returnedElements: 0 },
      leaderTasks: [],
      observed: new ObservedKeys({
        clock,
        turns,
        feed,
        logger: silentLogger,
        random: new SeededRandom(2),
      }),
    };
    return new Coordinator(parts, DRIFT);
  }

  /** The methods of `RaftNode` that the coordinator uses. */
  #raft(): object {
    const node = this;
    return {
      stopped: undefined,
      get isLeader() {
        return node.#leads;
      },
      get refusal() {
        return node.refusal === node.#refused ? node.#refused : undefined;
      },
      core: {
        isClusterFull: false,
        transferTarget: 0,
        get configuration() {
          return {
            index: 1,
            configuration: { voters: [1], members: { level: NEWEST_CLUSTER_VERSION } },
          };
        },
        get term() {
          return node.#term;
        },
        get lastIndex() {
          return node.lastIndex;
        },
      },
      propose: (proposal: LogProposal, settle: Settle) => {
        node.#queued.push({ proposal, settle });
      },
      submit: () => node.#submit(),
      read: (settle: Settle) => {
        node.#reads.push(settle);
        if (node.isQuick) void node.commit();
      },
    };
  }

  #submit(): void {
    for (const { proposal, settle } of this.#queued.splice(0)) {
      const { refusal } = this;
      const isFull = refusal?.code === 'DLE_DISK_FULL';
      this.#refused = isFull ? refusal : undefined;
      if (refusal !== undefined && !(isFull && proposal.givesBack)) {
        settle(refusal, 0);
        continue;
      }
      this.#log.appendProposed([proposal], this.lastIndex + 1, this.#term);
      this.#proposed.push({ last: this.lastIndex, settle });
      if (this.isQuick) void this.commit();
    }
  }

  /** Replaces the entries from `index` on by an entry of the next leader. */
  #replaceFrom(index: number, write: Filling): void {
    this.#term++;
    this.#log.saveVote(this.#term, 2, false);
    const other = new EntryBatchBuilder(index, this.#term);
    other.opaque(Namespace.consensus, toBytes('noop'), EMPTY_BYTES);
    other.endEntry();
    write(other);
    this.store.log.append(other.finish(), { replaces: index <= this.lastIndex });
  }
}

/** A session that numbers its calls. */
export class TestSession {
  readonly id: Uint8Array;
  #sequence = 0;

  constructor(id: Uint8Array) {
    this.id = id;
  }

  call(slot = 0): SessionCall {
    return { session: this.id, slot, sequence: ++this.#sequence, random: 1_000 + this.#sequence };
  }
}

export function put(key: string, value: string, lifetime: Lifetime = 'unlimited'): Operation {
  const bytes = { key: toBytes(key), value: toBytes(value) };
  return { type: 'put', ...bytes, checksum: payloadChecksum(bytes.key, bytes.value), lifetime };
}

export function del(key: string): Operation {
  return { type: 'delete', key: toBytes(key) };
}

export function revisionIs(key: string, revision: number): Condition {
  return { type: 'revision', key: toBytes(key), revision };
}
