import type { Clock, DleError, Logger, Random } from '@dle/common';
import type {
  Configuration,
  EntryBatch,
  LogBase,
  Message,
  NodeId,
  RecoveredState,
  Role,
} from '../core/types.js';

/**
 * The ports of `RaftNode`, except `Clock` of `@dle/common`. `@dle/raft/testing` has a test suite
 * for each port.
 */

/**
 * One new log entry, or several consecutive ones that are accepted or refused together. Their
 * content is a matter between the proposer and the log port.
 */
export interface Proposal {
  /** Total size in bytes. It must equal what `bytesAt` returns once the entries are in the log. */
  readonly bytes: number;
  /** The size of each entry, if there are several. There must be few enough for one write. */
  readonly sizes?: readonly number[];
  /**
   * Whether the entries do nothing but free disk space, such as deletes. The log may accept them
   * even if the disk is full.
   */
  readonly givesBack?: boolean;
  /**
   * Whether the entries are an atomic entry group: they are committed together or not at all, and
   * the state machine gets them in one call. A group may exceed the limits for proposals. The log
   * must report all of its entries but the last in `EntryBatch.continued`.
   */
  readonly isGroup?: boolean;
}

/**
 * The log that the driver needs: one ordered stream of entries, terms and votes.
 *
 * **Order and durability.** The log accepts writes synchronously, in the order of the calls, and
 * makes them durable later in the same order. A crash may lose the last writes, but never an
 * earlier write without the later ones. Each write returns a ticket. Tickets are whole numbers that
 * never fall, and several writes may share one. When `flushed` has reported a ticket, all writes
 * with this or a lower ticket are durable. The port flushes soon after each write without being
 * asked.
 *
 * **Errors.** If a write throws a `DleError`, the node stops and fails all pending calls. A full
 * disk must not cause this, so `reserve` reports it before the write.
 *
 * **Ownership.** Bytes are shared and not copied. Neither side may change them after they were
 * passed in or out, even if the entries are replaced.
 */
export interface LogPort<P extends Proposal> {
  /**
   * Returns the content of the log, which must all be flushed. Called once, before the first write.
   * If it rejects, the node does not start.
   */
  recover(): Promise<RecoveredState>;

  /**
   * Decodes consecutive entries that the `read` of another node's log has returned. The log keeps
   * the bytes. They come from the network, so every byte must be verified with a checksum, and
   * anything but whole entries with rising indexes must be refused.
   *
   * @throws DleError `DLE_CORRUPT` or `DLE_FORMAT`. The driver then drops the message, as if it
   *   were lost.
   */
  decode(bytes: Uint8Array): EntryBatch;

  /**
   * Makes sure that entries of up to `bytes` bytes, a vote and the empty entry of a new leader can
   * be written without running out of space. Called before each `appendProposed`,
   * `appendConfiguration` and `appendReceived` that the driver can still refuse.
   *
   * @param entries the entries, if they are known. On a full disk, the log may keep reserved space
   *   for entries that free space and for entries from a leader.
   * @param isCommitted whether the entries are committed, or the leader says that they free space.
   *   They may then use all reserved space.
   * @throws DleError `DLE_DISK_FULL` (retryable, effect none): the log is unchanged, and reads and
   *   later writes continue. If this lasts for `diskTimeoutMs`, a leader transfers leadership.
   *   `DLE_STORAGE_POISONED` or another error: if this lasts for `diskTimeoutMs`, the node fails.
   */
  reserve(bytes: number, entries?: EntryBatch | readonly P[], isCommitted?: boolean): void;

  /**
   * Replaces the stored term, vote (0 if none) and mark of lost data. Terms never fall. Returns a
   * ticket.
   */
  saveVote(term: number, vote: NodeId, lostData: boolean): number;

  /**
   * Appends the entries of at least one proposal at the end of the log. The first one gets the
   * index `firstIndex`. `term` is that of the last saved vote. Returns a ticket.
   */
  appendProposed(proposals: readonly P[], firstIndex: number, term: number): number;

  /**
   * Appends an entry that the state machine ignores. If `replaces` is true, it replaces all entries
   * from `index` on, which are an unfinished atomic entry group. Returns a ticket.
   */
  appendNoop(index: number, term: number, replaces?: boolean): number;

  /**
   * Appends an entry that the state machine ignores. `decode` and `recover` must return it as a
   * configuration, including `members`. Returns a ticket.
   */
  appendConfiguration(configuration: Configuration, index: number, term: number): number;

  /**
   * Appends the entries of a batch from `fromIndex` on. The bytes must be the same that `decode`
   * was given. If `replaces` is true, the entries replace all entries from `fromIndex` on, which
   * are not committed. Returns a ticket.
   */
  appendReceived(entries: EntryBatch, fromIndex: number, replaces: boolean): number;

  /**
   * The entries up to `index` are committed. Recovery may return this or any lower commit index.
   * This needs no write of its own and has no ticket.
   */
  setCommit(index: number): void;

  /**
   * The entries up to `base.index` are applied and no longer needed. The log may start after them
   * at the next start. It may remove them later, or never if the disk is full. The index rises from
   * call to call.
   */
  purge(base: LogBase): void;

  /**
   * Returns the bytes of the entries from `fromIndex` to `toIndex`, both included, as they are at
   * the time of the call. They need not be flushed, because a leader sends entries while it writes
   * them. The result is a promise only if the entries must be read from disk. If it rejects, the
   * driver logs the error, and the message counts as lost. Must also work after the log has failed.
   */
  read(fromIndex: number, toIndex: number): Uint8Array | Promise<Uint8Array>;

  /**
   * Sets the listeners. Called once, after `recover`.
   *
   * @param flushed gets rising tickets, not necessarily all of them. Must not be called from within
   *   a call of this port.
   * @param failed called once when the log accepts no more writes (`DLE_STORAGE_POISONED`),
   *   possibly from within a write. After that, `flushed` is not called, and every write and
   *   `reserve` throws.
   */
  listen(flushed: (ticket: number) => void, failed: (error: DleError) => void): void;
}

/**
 * Sends messages to other members. Messages may be lost, delayed, duplicated and reordered. They
 * must not be changed, delivered to another node than `message.to`, or accepted from another node
 * than `message.from`: a node that can forge messages can forge votes.
 *
 * The receiver passes each message to `RaftNode.receive` in an event-loop turn of its own. Messages
 * from another process go through `parseMessage` first. Heartbeats and votes should not wait behind
 * entries. Append requests to one peer should keep their order, including those without entries. If
 * one overtakes another, the follower rejects it, and the leader sends the entries again.
 */
export interface Transport {
  /**
   * Sends a message, or drops it if it cannot be sent now. Must not throw, wait, queue without a
   * limit, or call the driver in the same event-loop turn.
   *
   * @param message plain data. Numbers are whole, from 0 to 2^53 - 1.
   * @param entries the entries of an append request. The bytes belong to the log: the transport may
   *   send them later, and must not change them. The receiver keeps the bytes that it is given, so
   *   the transport must not reuse that memory. Undefined may arrive as an empty array.
   */
  send(message: Message, entries?: Uint8Array): void;

  /**
   * Optional. Sends everything that the transport would otherwise buffer until the end of the
   * event-loop turn. The driver calls it before it waits for its own write.
   */
  flush?(): void;
}

/**
 * Sends snapshots to members that lack purged log entries. Optional: without it, the log is never
 * purged.
 */
export interface SnapshotTransfer {
  /**
   * For a port that sends a saved snapshot in place of the current state: the index of its last
   * entry, which is at least `StateMachine.savedIndex`.
   */
  readonly index?: number | undefined;

  /**
   * Sends the current state, which ends with the entry `base.index`, to the member `to`. The
   * implementation must fix that state before this method returns. The promise resolves when the
   * member uses this state or a newer one, and rejects if the transfer is given up. `signal` aborts
   * the transfer when this node stops or no longer leads `term`.
   *
   * The receiver must refuse the snapshot unless `RaftCore.needsSnapshot(base)` is true, and must
   * check this again after it has stopped its node. It then starts the node again with the new
   * state and its own term and vote.
   */
  send(to: NodeId, base: LogBase, term: number, signal: AbortSignal): Promise<void>;
}

/**
 * Applies committed entries. It reads them from the log itself; the driver only says how far. It
 * ignores the entries of `appendNoop` and `appendConfiguration`.
 */
export interface StateMachine {
  /**
   * The index of the last applied entry. The state contains this entry and no later one. At the
   * start, it must not exceed the recovered commit index, because later entries may still be
   * replaced.
   */
  readonly appliedIndex: number;

  /**
   * The index up to which the state survives a crash without the log. The driver purges no later
   * entry. Leave it out only if everything that is applied is also durable, as in `LogStore`.
   */
  readonly savedIndex?: number | undefined;

  /**
   * How many bytes of the log are worth keeping now, if that can be less than `logRetentionBytes`:
   * a snapshot of a small state is cheaper than a long log. The driver reads it after each step.
   */
  readonly usefulLogBytes?: number | undefined;

  /**
   * How many bytes beyond `maxLogBytes` a leader keeps for the receiver of a snapshot, unless its
   * disk is full. It should grow with the state: the entries that are written during a snapshot
   * must outlast it, or the member needs one snapshot after the other. Up to this size and to
   * `logRetentionBytes`, a leader also keeps the entries that a member lacks while it is down.
   */
  readonly catchUpLogBytes?: number | undefined;

  /**
   * Whether something waits for the next entries, such as a watch. A follower of a quiet cluster
   * then learns of a commit within milliseconds, and otherwise with the next heartbeat.
   */
  readonly isAwaited?: boolean | undefined;

  /**
   * Set it if the result of a proposal is known before it is applied. A leader that steps down or
   * stops then settles its committed proposals at once, and does not wait for its own disk.
   */
  readonly knowsResults?: boolean | undefined;

  /**
   * Optional, for a state machine whose `apply` may have to wait for the disk. Returns the last
   * entry, at most `index`, that it can apply without waiting. If that is below `index`, the state
   * machine calls `retry` once, in a later turn of the event loop, when it can get further.
   */
  readyUpTo?(index: number, retry: () => void): number;

  /**
   * Set it if 4,096 entries can take long to apply. `apply` then gets a second argument,
   * `shouldPause(index)`, to call with an entry that it has just applied. If that returns true,
   * `apply` may return with that `appliedIndex`, and the driver continues in a later turn.
   */
  readonly canPause?: boolean | undefined;

  /**
   * Applies the committed entries from `appliedIndex + 1` to `index`, in order and synchronously.
   * It must be deterministic: all nodes that have applied the same index have the same state,
   * however the entries were divided into calls. An entry that cannot take effect must have no
   * effect on any node, and must not throw. If `apply` throws, the node stops.
   */
  apply(index: number): void;
}

/**
 * How long synchronous work, such as a long script, has delayed messages, in milliseconds. Both
 * sums only grow.
 */
export interface BusyTime {
  /** How long such work has blocked this node. No member or disk counts as silent for this time. */
  readonly blockedMs: number;
  /** `blockedMs` plus the time spent waiting for busy members. The timeouts of calls exclude it. */
  readonly heldUpMs: number;
}

/** The components of a node. */
export interface RaftNodeComponents<P extends Proposal> {
  readonly log: LogPort<P>;
  readonly transport: Transport;
  readonly stateMachine: StateMachine;
  /** Optional. Without it, the log is never purged. */
  readonly snapshots?: SnapshotTransfer;
  /** Optional. Without it, no timeout is extended for long work. */
  readonly busyTime?: BusyTime;
  /**
   * Optional. Returns the target of a transfer that names none, as for a full disk. Without a
   * result, the voters that are up to date take turns.
   */
  readonly successor?: () => NodeId | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

export interface RoleChange {
  readonly role: Role;
  readonly term: number;
  /** 0 if the leader is unknown. */
  readonly leader: NodeId;
}
