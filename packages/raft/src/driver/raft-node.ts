import { type Clock, DleError } from '@dle/common';
import { RaftCore } from '../core/raft-core.js';
import type {
  AppendRequest,
  Configuration,
  CoreEffect,
  Event,
  MembershipChange,
  Message,
  NodeId,
  ReadLevel,
  RecoveredState,
} from '../core/types.js';
import { AppendSender } from './append-sender.js';
import { Applier } from './applier.js';
import { BatchSubmitter } from './batch-submitter.js';
import { CoreRunner } from './core-runner.js';
import { EffectWriter } from './effect-writer.js';
import { notLeader, transferFailed } from './errors.js';
import { FollowerResponses } from './follower-responses.js';
import { FollowerRotation } from './follower-rotation.js';
import { FullLogPolicy } from './full-log-policy.js';
import { Gatherer } from './gatherer.js';
import { LogPurger } from './log-purger.js';
import { CONFIGURATION_RESERVE, LogSpace } from './log-space.js';
import { PendingCalls } from './pending-calls.js';
import { unknownFieldError } from './pending-change.js';
import type { Proposal, RaftNodeComponents, RoleChange } from './ports.js';
import { type RaftConfig, validateRaftConfig } from './raft-config.js';
import { ReadWatchdog } from './read-watchdog.js';
import { SnapshotTransfers } from './snapshot-transfers.js';
import { SpareFollowers } from './spare-followers.js';
import { type Settle, settled } from './waiting-calls.js';

const NO_PROPOSALS: readonly never[] = [];

/**
 * The driver: runs a core with its ports. It handles one event at a time, synchronously and with
 * all of its effects.
 */
export class RaftNode<P extends Proposal> {
  /** The state of the core, for operators. */
  readonly core: Omit<RaftCore, 'step'>;
  readonly #components: RaftNodeComponents<P>;
  readonly #config: RaftConfig;
  readonly #clock: Clock;
  readonly #core: RaftCore;
  readonly #runner: CoreRunner;
  readonly #gatherer: Gatherer;
  readonly #readWatchdog: ReadWatchdog;
  readonly #spares: SpareFollowers;
  readonly #rotation: FollowerRotation;
  readonly #writer: EffectWriter<P>;
  readonly #space: LogSpace<P>;
  readonly #successor: () => NodeId;
  readonly #fullLog: FullLogPolicy;
  readonly #applier: Applier;
  readonly #responder: FollowerResponses;
  /** Undefined without a `SnapshotTransfer`. The log is then never purged. */
  readonly #snapshots: SnapshotTransfers | undefined;
  readonly #purger: LogPurger | undefined;
  readonly #calls: PendingCalls<P>;
  readonly #submitter: BatchSubmitter<P>;
  /** The role after the last executed effect. The core may already have another one. */
  #isLeading = false;
  /** The last term in which this node has led, and its commit index after the last step of it. */
  #ledTerm = 0;
  #ledCommit = 0;
  #stopped: DleError | undefined;
  #configuration: Configuration | undefined;
  #roleListener: (change: RoleChange) => void = () => {};
  #configurationListener: (configuration: Configuration) => void = () => {};
  #failureListener: (error: DleError) => void = (err) =>
    this.#components.logger.error(
      { code: err.code, err },
      `Raft has stopped on this node: ${err.message}`,
    );

  /**
   * Recovers from the log and starts as a follower.
   *
   * @throws DleError `DLE_INVALID_ARGUMENT` for an invalid configuration, and the errors of the
   *   log.
   */
  static async start<P extends Proposal>(
    components: RaftNodeComponents<P>,
    config: RaftConfig,
  ): Promise<RaftNode<P>> {
    validateRaftConfig(config);
    const node = new RaftNode(components, config, await components.log.recover());
    // The caller cannot have set a failure listener yet.
    if (node.stopped !== undefined) throw node.stopped;
    return node;
  }

  private constructor(
    components: RaftNodeComponents<P>,
    config: RaftConfig,
    recovered: RecoveredState,
  ) {
    this.#components = components;
    this.#config = config;
    const { clock, random, log, transport, stateMachine, snapshots } = components;
    this.#clock = clock;
    const core = new RaftCore({ random }, config, recovered, clock.now());
    this.core = this.#core = core;
    if (snapshots !== undefined) {
      this.#purger = new LogPurger(core, stateMachine, config.logRetentionBytes);
      this.#snapshots = new SnapshotTransfers({ ...components, snapshots, core }, (peer, index) =>
        this.#runner.step({ type: 'snapshotEnded', now: this.#clock.now(), peer, index }),
      );
    } else if (core.baseIndex > 0) {
      const message = `a log that starts after entry ${core.baseIndex} needs a SnapshotTransfer`;
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    this.#runner = new CoreRunner(
      core,
      clock,
      {
        execute: this.#execute.bind(this),
        stepped: this.#stepped.bind(this),
        failed: this.#fail.bind(this),
      },
      components.busyTime,
    );
    this.#calls = new PendingCalls(config);
    const isCurrent = this.#isCurrent.bind(this);
    const appends = new AppendSender(components, isCurrent);
    this.#readWatchdog = new ReadWatchdog(core, appends, config.diskTimeoutMs);
    const sender = {
      send: (request: AppendRequest) => appends.send(this.#submitter.mark(request)),
    };
    this.#spares = new SpareFollowers(core);
    this.#rotation = new FollowerRotation(core);
    this.#gatherer = new Gatherer(
      {
        clock,
        spares: this.#spares,
        rotation: this.#rotation,
        sender,
        sendAppend: (request, now) => {
          if (sender.send(request)) this.#rotation.sent(request, now);
        },
        sendHeartbeat: (heartbeat) => {
          if (this.#leadsIn(heartbeat.term)) transport.send(heartbeat);
        },
      },
      config,
    );
    this.#writer = new EffectWriter(log);
    this.#space = new LogSpace(components, config.diskTimeoutMs);
    const parts = { core, runner: this.#runner, space: this.#space, clock, transport };
    const successor = (): NodeId => components.successor?.() ?? 0;
    this.#successor = successor;
    this.#fullLog = new FullLogPolicy({ ...parts, successor }, (error) => this.#fail(error));
    this.#submitter = new BatchSubmitter({ ...parts, calls: this.#calls, fullLog: this.#fullLog });
    this.#applier = new Applier(
      { stateMachine, clock, core },
      (index) => {
        this.#calls.applied(index);
        this.#responder.applied();
      },
      (error) => this.#fail(error),
    );
    this.#responder = new FollowerResponses(
      { transport, applier: this.#applier },
      config.maxInflightBytes,
    );
    log.listen(this.#onFlushed.bind(this), this.#fail.bind(this));
    this.#applier.applyUpTo(recovered.commit);
    // The only voter of a cluster becomes leader at once.
    this.#runner.step({ type: 'tick', now: this.#clock.now() });
  }

  /** Whether this node leads. A node that has stopped or failed does not. */
  get isLeader(): boolean {
    return this.#stopped === undefined && this.#core.state.role === 'leader';
  }

  /** Whether this node leads, and knows without a message that no other node has been elected. */
  hasLease(): boolean {
    return this.#stopped === undefined && this.#runner.hasLease();
  }

  /** Why the node has stopped. Undefined while it runs. */
  get stopped(): DleError | undefined {
    return this.#stopped;
  }

  /** Why the log refuses entries, such as a full disk. Undefined if it accepts them. */
  get refusal(): DleError | undefined {
    return this.#space.refusal;
  }

  /** Sets the listener for changes of the role, the term and the leader. */
  onRole(listener: (change: RoleChange) => void): void {
    this.#roleListener = listener;
  }

  /** Sets the listener for configurations that have come into force. */
  onConfiguration(listener: (configuration: Configuration) => void): void {
    this.#configurationListener = listener;
  }

  /**
   * Sets the listener that is called once if the node fails, for example because its log has
   * failed. The node then takes no part in the cluster. Its state can still be read. The default
   * listener logs the error.
   */
  onFailure(listener: (error: DleError) => void): void {
    this.#failureListener = listener;
  }

  /**
   * Proposes one or more entries. `settle` gets the index of the last one when it is committed and
   * applied, also if the node has stepped down since the commit. See also
   * `StateMachine.knowsResults`. Errors:
   * - `DLE_NOT_LEADER`, `DLE_UNAVAILABLE`, `DLE_OVERLOADED`, `DLE_DISK_FULL`: nothing was written.
   * - `DLE_OUTCOME_UNKNOWN`: the node has lost its leadership before the commit, has stopped, or
   *   has not applied the entries in time.
   * - the reason why the node has stopped, such as `DLE_STORAGE_POISONED`.
   */
  propose(proposal: P, settle: Settle): void {
    const error = this.#leaderError() ?? this.#calls.proposals.push(proposal, settle);
    if (error !== undefined) settle(error, 0);
    else this.#submitter.schedule();
  }

  /** As `propose`, with a promise of the index. */
  proposeAsync(proposal: P): Promise<number> {
    return settled((settle) => this.propose(proposal, settle));
  }

  /**
   * Submits all queued proposals and reads to the core now, and not at the end of the event-loop
   * turn. Accepted proposals then start at the previous `core.lastIndex + 1`. Must not be called
   * from within a `settle`.
   */
  submit(): void {
    this.#submitter.submit();
  }

  /**
   * Calls `settle` with an index as soon as the local state contains everything that was committed
   * before this call. `level` says how this is confirmed; followers serve only `follower` and
   * `followerLease`. Errors: `DLE_NOT_LEADER`, `DLE_OVERLOADED`, and `DLE_UNAVAILABLE` if there is
   * no leader or it does not answer.
   */
  read(settle: Settle, level: ReadLevel = 'linearizable'): void {
    const isForAnyMember = level === 'follower' || level === 'followerLease';
    const refusal = isForAnyMember ? this.#stopped : this.#leaderError();
    const error = refusal ?? this.#calls.reads.push(level, settle);
    if (error !== undefined) settle(error, 0);
    else this.#submitter.schedule();
  }

  /** As `read`, with a promise of the index. */
  readAsync(level?: ReadLevel): Promise<number> {
    return settled((settle) => this.read(settle, level));
  }

  /**
   * Handles a message from a peer. If its entries are damaged or the log refuses them, the message
   * counts as lost.
   */
  receive(message: Message, entryBytes?: Uint8Array): void {
    if (this.#stopped !== undefined) return;
    if (entryBytes === undefined || entryBytes.length === 0) {
      const now = this.#clock.now();
      if (this.#isLeading) {
        this.#spares.note(message, now);
        this.#rotation.note(message);
      }
      if (message.type === 'readIndexRequest') this.#gatherer.releaseTo(message.from, now);
      this.#runner.step({ type: 'message', now, message });
      return;
    }
    const entries = this.#space.receive(message, entryBytes);
    if (entries === undefined) this.#fullLog.onRefusal();
    else this.#runner.step({ type: 'message', now: this.#clock.now(), message, entries });
  }

  /**
   * Changes the members. `settle` gets the index of the final configuration when it is committed.
   * Errors:
   * - `DLE_NOT_LEADER`, `DLE_UNAVAILABLE`, `DLE_DISK_FULL`, `DLE_CHANGE_REFUSED`
   *   (`details.reason` says why), `DLE_INVALID_ARGUMENT` (an unknown field in `change`): nothing
   *   was changed.
   * - `DLE_OUTCOME_UNKNOWN`
   */
  changeMembers(change: MembershipChange, settle: Settle): void {
    // A full disk accepts a change of only the application's data, which deletes may depend on.
    const isVital = Object.keys(change).every((field) => field === 'members');
    const error =
      unknownFieldError(change) ??
      this.#leaderError() ??
      this.#space.reserve(CONFIGURATION_RESERVE, undefined, isVital) ??
      this.#calls.change.start(settle, this.#runner.callTime);
    if (error !== undefined) {
      settle(error, 0);
      return;
    }
    this.#runner.runSoon(() => {
      this.#calls.change.submitted(this.#core);
      this.#runner.step({ type: 'changeMembers', now: this.#clock.now(), change });
    });
  }

  /**
   * Transfers leadership to `target`, or by default to another up-to-date voter. The node refuses
   * proposals meanwhile, for at most an election timeout. `settle` gets the id of the new leader.
   * Errors: `DLE_NOT_LEADER`, `DLE_UNAVAILABLE`, `DLE_TRANSFER_FAILED` (`details.reason` says why).
   *
   * With `drains`, the transfer also works if the leader sends entries more slowly than it gets
   * them. The target only has to keep up with the commits (`PeerStatus.keepsUp`). The node refuses
   * proposals until its backlog is committed, and then for at most two election timeouts.
   *
   * With `maxBacklogMs`, the transfer fails with the reason `notCaughtUp` as soon as a proposal has
   * waited longer than that for its commit. No election has begun by then.
   */
  transfer(
    target: NodeId | undefined,
    settle: Settle,
    options?: { readonly drains?: boolean; readonly maxBacklogMs?: number },
  ): void {
    const maxBacklogMs = options?.maxBacklogMs ?? Number.POSITIVE_INFINITY;
    const error =
      this.#leaderError() ??
      this.#backlogError(maxBacklogMs) ??
      this.#calls.transfer.start(settle, this.#runner.callTime, maxBacklogMs);
    if (error !== undefined) {
      settle(error, 0);
      return;
    }
    // Proposals from before this call are still accepted.
    if (!this.#runner.isStepping) this.submit();
    this.#runner.runSoon(() =>
      this.#runner.step({
        type: 'transfer',
        now: this.#clock.now(),
        target: target ?? this.#successor(),
        drains: options?.drains === true,
      }),
    );
  }

  /**
   * Steps down at once and asks the most up-to-date voter to take over. For a leader that cannot do
   * its work. Unlike `transfer`, this does not wait until the other node has all entries.
   * Uncommitted proposals end with `DLE_OUTCOME_UNKNOWN`, and entries that only this node has may
   * be lost.
   */
  resign(): void {
    if (this.#leaderError() !== undefined) return;
    this.#runner.runSoon(() => this.#runner.step({ type: 'resign', now: this.#clock.now() }));
  }

  /**
   * Refuses new proposals with `DLE_UNAVAILABLE`, and completes the current ones. For a leader that
   * is about to stop and has no successor.
   */
  refuseProposals(): void {
    this.#calls.proposals.close();
  }

  /**
   * For a leader that is about to block its event loop: the followers start no election for
   * `pauseMs`, at most ten election timeouts. A majority knows it when a later `read` has settled.
   * A failover meanwhile takes that much longer, so end the pause with 0.
   */
  announcePause(pauseMs: number): void {
    this.#runner.runSoon(() =>
      this.#runner.step({ type: 'pause', now: this.#clock.now(), pauseMs }),
    );
  }

  /** Starts an election now, unless a leader is alive. */
  campaign(): void {
    this.#runner.runSoon(() => this.#runner.step({ type: 'campaign', now: this.#clock.now() }));
  }

  /**
   * Stops the node and answers all pending calls. Calls that had no effect get the error `reason`.
   * The log stays open, because it belongs to the caller.
   */
  stop(reason?: DleError): void {
    this.#end(reason ?? new DleError('DLE_CLOSED', 'the node is stopping', { retryable: true }));
  }

  /** Returns the error for calls that only a leader can answer, if this node does not lead. */
  #leaderError(): DleError | undefined {
    if (this.#stopped !== undefined) return this.#stopped;
    return this.isLeader ? undefined : notLeader(this.#core.leader);
  }

  /** Returns the error for a transfer if a proposal has waited more than `maxMs` for its commit. */
  #backlogError(maxMs: number): DleError | undefined {
    if (maxMs === Number.POSITIVE_INFINITY || !this.isLeader) return undefined;
    const since = this.#calls.proposals.uncommittedSince(this.#core.commit);
    if (since === undefined || this.#runner.callTime - since <= maxMs) return undefined;
    const message = `writes wait more than ${maxMs} ms for their commit: reduce the load, and try again`;
    return transferFailed('notCaughtUp', message);
  }

  /** A backlog that has only just arrived shows its length while the transfer drains it. */
  #cancelSlowTransfer(): void {
    const error = this.#backlogError(this.#calls.transfer.maxBacklogMs);
    if (error === undefined) return;
    this.#calls.transfer.fail(error);
    this.#runner.runSoon(() =>
      this.#runner.step({ type: 'cancelTransfer', now: this.#clock.now() }),
    );
  }

  #isCurrent({ term, previousIndex }: AppendRequest): boolean {
    return this.#leadsIn(term) && previousIndex >= this.#core.state.log.baseIndex;
  }

  #leadsIn(term: number): boolean {
    return this.isLeader && term === this.#core.state.term;
  }

  /**
   * Returns how far this node knows its proposals to be committed. The commit index of a later term
   * says nothing about them, because another leader may have replaced their entries.
   */
  #ownCommit(): number {
    if (this.#core.term === this.#ledTerm) this.#ledCommit = this.#core.commit;
    return this.#ledCommit;
  }

  /** See `StateMachine.knowsResults`. */
  #settleCommitted(): void {
    if (this.#components.stateMachine.knowsResults)
      this.#calls.proposals.applied(this.#ownCommit());
  }

  #stepped(event: Event): void {
    const { commit, log, isFull } = this.#core.state;
    if (this.#isLeading) this.#ledCommit = commit;
    const configuration = log.configuration?.configuration;
    if (configuration !== this.#configuration && configuration !== undefined) {
      this.#configuration = configuration;
      this.#configurationListener(configuration);
    }
    this.#calls.change.stepped(this.#core);
    if (this.#space.refusal !== undefined || isFull) this.#fullLog.retry();
    // The log grows only by flushes, and ticks notice the other reasons soon enough.
    const mayBeDue =
      event.type === 'flushed' || event.type === 'tick' || this.#space.refusal !== undefined;
    const purgeable = mayBeDue ? this.#purger?.due(this.#space) : undefined;
    if (purgeable !== undefined) {
      this.#runner.step({ type: 'purge', now: this.#clock.now(), index: purgeable });
    }
    if (event.type !== 'tick') return;
    const { stepTime } = this.#runner;
    this.#calls.expire(stepTime - this.#config.requestTimeoutMs);
    this.#cancelSlowTransfer();
    if (!this.#readWatchdog.tick(stepTime)) return;
    const { diskTimeoutMs } = this.#config;
    this.#components.logger.warn(
      { diskTimeoutMs },
      `this leader steps down, because its disk has not returned the entries for its followers within ${diskTimeoutMs} ms: check the disk`,
    );
    this.resign();
  }

  #execute(effect: CoreEffect): void {
    const { log } = this.#components;
    switch (effect.type) {
      case 'saveVote':
      case 'appendNoop':
      case 'appendConfiguration':
      case 'appendReceived':
        this.#writer.write(effect, NO_PROPOSALS);
        break;
      case 'appendProposed':
        this.#writer.write(
          effect,
          this.#calls.proposals.accepted(effect.firstIndex, this.#runner.stepTime),
        );
        break;
      case 'proposalRefused':
      case 'readRefused':
      case 'changeRefused':
      case 'transferStarted':
      case 'transferRefused':
      case 'transferFailed':
        this.#calls.onResult(effect, this.#core.leader);
        break;
      case 'send':
        this.#send(effect.message);
        break;
      case 'commit':
        log.setCommit(effect.index);
        // A leader applies at once, because its proposals wait for that.
        if (this.#isLeading) this.#applier.applyUpTo(effect.index);
        else this.#applier.applySoon(effect.index);
        break;
      case 'readable':
        this.#calls.reads.confirmed(effect.ids, effect.index, this.#runner.stepTime);
        this.#calls.reads.applied(this.#components.stateMachine.appliedIndex);
        break;
      case 'sendSnapshot':
        this.#snapshots!.start(effect.to);
        break;
      case 'purge':
        log.purge(effect.base);
        break;
      case 'role':
        this.#isLeading = effect.role === 'leader';
        if (this.#isLeading) this.#ledTerm = effect.term;
        else {
          this.#settleCommitted();
          this.#calls.proposals.lostLeadership(this.#ownCommit());
          this.#snapshots?.abortAll();
        }
        this.#calls.transfer.onRole(effect);
        this.#roleListener(effect);
        this.#spares.clear();
        this.#rotation.clear();
        break;
    }
  }

  #send(message: Message): void {
    const { now } = this.#runner;
    if (message.type === 'appendRequest') {
      const bytes = this.#writer.proposedBytes(message);
      if (bytes === undefined) this.#gatherer.send(message, now);
      else this.#gatherer.add(message, bytes, this.#writer.isFlushing, now);
    } else if (message.type === 'heartbeat') this.#gatherer.addHeartbeat(message, now);
    else if (message.type === 'appendResponse' && this.#awaitsCommit()) {
      this.#responder.send({ ...message, awaitsCommit: true });
    } else if (message.type === 'appendResponse' || message.type === 'heartbeatResponse') {
      this.#responder.send(message);
    } else this.#components.transport.send(message);
  }

  #awaitsCommit(): boolean {
    return this.#components.stateMachine.isAwaited === true || this.#calls.reads.size > 0;
  }

  #onFlushed(ticket: number): void {
    if (this.#stopped !== undefined) return;
    const now = this.#clock.now();
    if (this.#gatherer.flushed(now)) this.#components.transport.flush?.();
    const write = this.#writer.flushed(ticket);
    if (write !== undefined) this.#runner.step({ type: 'flushed', now, write });
  }

  #fail(error: DleError): void {
    if (this.#stopped !== undefined) return;
    const effects = this.#resignAfterFailure();
    // A leader asks another node to take over at once, unless the core itself may have failed.
    for (const effect of error.code === 'DLE_INTERNAL' ? [] : effects) {
      if (effect.type === 'send') this.#components.transport.send(effect.message);
    }
    this.#end(error);
    this.#failureListener(error);
    if (this.#isLeading) this.#roleListener({ role: 'follower', term: this.#core.term, leader: 0 });
  }

  #resignAfterFailure(): readonly CoreEffect[] {
    try {
      return this.#core.step({ type: 'resign', now: this.#clock.now() });
    } catch {
      // The core is broken, and its first error is the one to report.
      return [];
    }
  }

  #end(error: DleError): void {
    if (this.#stopped !== undefined) return;
    const { code, message, retryable } = error;
    // The stored error has no unknown effect, because later calls on this node do nothing.
    this.#stopped = new DleError(code, message, { retryable, cause: error });
    this.#runner.stop();
    this.#applier.stop();
    this.#snapshots?.abortAll();
    this.#settleCommitted();
    this.#calls.failAll(this.#stopped);
  }
}
