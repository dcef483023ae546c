import { type Clock, DleError, isDleError } from '@dle/common';
import { endOfTurn } from '@dle/common/internal';
import type { CallOptions } from '../base/client-options.js';
import { Notifier } from '../base/notifier.js';
import { BACKOFFS, backOff, type RetryComponents, retry } from '../base/retry.js';
import type { KvCalls } from '../kv-calls.js';
import type { Change, WatchEvent } from '../watch/watch.js';
import type { AnswerCheck } from './answer-check.js';
import type { Applier, LoggedGroup } from './applier.js';
import { decodeGroup, type Head, type Place, parseHead, START } from './layout.js';
import type { MachineLog } from './machine-log.js';
import { changedKeysError } from './replica-errors.js';
import { chunksOf } from './snapshot-parts.js';

/**
 * If the watch has not delivered a command that is known to be in the log within this many
 * milliseconds, its connection may be dead, and it is restarted. The time doubles with each
 * restart, so that a large command gets through.
 */
const PATIENCE_MS = 1_000;
/**
 * After applying commands for this many milliseconds, the replica yields to the event loop, which
 * it may share with a node.
 */
const SLICE_MS = 10;
/** A replica that catches up puts groups into one transaction until that has this many commands. */
const TRANSACTION_COMMANDS = 250;

export interface CommandFeedComponents {
  readonly client: KvCalls;
  readonly runtime: RetryComponents & { readonly clock: Clock };
  readonly log: MachineLog;
  readonly applier: Applier<unknown>;
  readonly check: AnswerCheck;
  /** Aborts when the replica ends. */
  readonly signal: AbortSignal;
  /** Receives unusual errors after which the feed retries. */
  readonly report: (error: unknown) => void;
  /** Called after commands or a restore, outside the transaction of the machine. */
  readonly onChange: () => void;
}

/** Feeds the commands of the log to the applier: in order, each once, and without gaps. */
export class CommandFeed {
  readonly #components: CommandFeedComponents;
  readonly #progress: Notifier;
  #head: Head | undefined;
  #watch: AsyncGenerator<WatchEvent, void> | undefined;
  /** When the replica has last made progress or restarted its watch. */
  #movedAt = 0;
  #patienceMs = PATIENCE_MS;
  #busyMs = 0;

  constructor(components: CommandFeedComponents) {
    this.#components = components;
    this.#progress = new Notifier(components.runtime.clock);
  }

  /** The newest snapshot that this replica knows of. */
  get head(): Head | undefined {
    return this.#head;
  }

  /** Catches up for the first time. Returns the revision after which to follow. */
  start(limits: CallOptions): Promise<number> {
    const { runtime, signal } = this.#components;
    const canRetry = (error: unknown): boolean => isDleError(error, 'DLE_CURSOR_LOST');
    return retry(runtime, { backoff: BACKOFFS.state, signal, canRetry }, () =>
      this.#catchUp(limits),
    );
  }

  /**
   * Follows the log from the revision `start`. Resolves when the replica has ended, and rejects
   * with an error that must end it.
   */
  async follow(start: number): Promise<void> {
    const { client, runtime, log, applier, check, signal, report } = this.#components;
    const range = { gte: log.keys.answers, lt: log.keys.logEnd };
    let after: number | undefined = start;
    for (let failures = 0; !signal.aborted;) {
      const { place } = applier;
      try {
        if (failures > 0) await backOff(runtime, BACKOFFS.state, failures, signal);
        after ??= await this.#catchUp({ signal });
        this.#watch = client.watch(range, { after, signal });
        for await (const { revision, changes } of this.#watch) {
          const notes: Change[] = [];
          await this.#apply(changes.flatMap((change) => this.#take(change, notes) ?? []));
          for (const note of notes) check.hear(note);
          after = revision;
          failures = 0;
        }
      } catch (thrown) {
        if (signal.aborted) return;
        if (isFinal(thrown)) throw thrown;
        if (isDleError(thrown, 'DLE_HISTORY_GONE')) after = undefined;
        else if (!isDleError(thrown, 'DLE_TIMEOUT', 'DLE_CURSOR_LOST')) report(thrown);
        // Reset the backoff if the replica has made progress by reading the stored keys.
        failures = after === undefined && applier.place > place ? 0 : failures + 1;
      }
    }
  }

  /** Resolves when the state contains the command at `place`, or when `signal` aborts. */
  async reach(place: Place, signal: AbortSignal): Promise<void> {
    const { applier, runtime } = this.#components;
    const { clock } = runtime;
    const began = clock.now();
    while (applier.place < place && !signal.aborted) {
      const leftMs = Math.max(began, this.#movedAt) + this.#patienceMs - clock.now();
      if (leftMs > 0) await this.#progress.wait(Math.ceil(leftMs), signal);
      else this.#restartWatch();
    }
  }

  #restartWatch(): void {
    this.#movedAt = this.#components.runtime.clock.now();
    this.#patienceMs *= 2;
    void this.#watch?.return();
  }

  /**
   * Catches up by reading the stored keys instead of watching. Returns a revision up to which the
   * state has all commands.
   */
  async #catchUp(limits: CallOptions): Promise<number> {
    const { log, applier, check } = this.#components;
    let state = await log.state(limits);
    for (;;) {
      const { head, asOf } = state;
      this.#head = head;
      if (this.#needs(head)) {
        await this.#restore(head, limits);
        state = await log.state(limits);
        continue;
      }
      const { groups, isLast } = await log.page(applier.place, limits);
      // Read the head again, because commands may have been deleted while the page was read.
      // Revisions have gaps anyway, so only the floor shows that. It rises before any delete.
      state = await log.state(limits);
      if (this.#needs(state.head)) continue;
      applier.skips = state.skips;
      await this.#apply(groups);
      if (!isLast) continue;
      await check.catchUp(state.difference, limits);
      return asOf;
    }
  }

  /**
   * Whether the replica must restore the snapshot `head`: if it is new, or if the log may lack
   * commands that it has not applied.
   */
  #needs(head: Head | undefined): head is Head {
    const { place } = this.#components.applier;
    return head !== undefined && (place === START || place < head.floor);
  }

  async #restore(head: Head, limits: CallOptions): Promise<void> {
    const { log, applier, signal } = this.#components;
    async function* parts(): AsyncGenerator<Uint8Array> {
      for (let number = 0; number < head.parts; number++) {
        const part = await log.part(head, number, limits);
        if (part !== undefined) yield part;
        else if ((await log.state(limits)).head?.id === head.id) throw changedKeysError();
        else throw new DleError('DLE_CURSOR_LOST', 'a newer snapshot has replaced this one');
      }
    }
    while (applier.pause !== undefined) await applier.pause;
    signal.throwIfAborted();
    await applier.restore(head, chunksOf(parts(), head.bytes));
    this.#moved();
  }

  /**
   * Returns the group in a change from the watch, unless the state already contains it. Changes of
   * reports and of `differs` go into `notes`.
   */
  #take(change: Change, notes: Change[]): LoggedGroup | undefined {
    const { log, applier } = this.#components;
    const { key, value, revision } = change;
    const name = String(key);
    if (name < log.keys.head) {
      notes.push(change);
      return undefined;
    }
    const isHead = name === log.keys.head;
    if (isHead ? value === undefined : !name.startsWith(log.keys.log)) throw changedKeysError();
    if (isHead) this.#head = parseHead(value);
    if (isHead || value === undefined) return undefined;
    const place = log.keys.placeIn(key);
    // Only `append` writes such a key, and not `dle load`.
    if (place !== log.placeAt(revision)) throw changedKeysError();
    return place > applier.place ? { ...decodeGroup(value), place } : undefined;
  }

  async #apply(groups: readonly LoggedGroup[]): Promise<void> {
    const { applier, runtime, signal } = this.#components;
    const { clock } = runtime;
    // A transaction names its end before it begins, so it cannot end by time.
    const most = applier.hasTransactions ? TRANSACTION_COMMANDS : 1;
    for (let from = 0, to = 0; from < groups.length; from = to) {
      for (let commands = 0; to < groups.length && commands < most; to++) {
        commands += groups[to]!.commands.length;
      }
      while (applier.pause !== undefined) await applier.pause;
      signal.throwIfAborted();
      const began = clock.now();
      applier.apply(groups.slice(from, to));
      this.#moved();
      this.#busyMs += this.#movedAt - began;
      if (this.#busyMs < SLICE_MS) continue;
      this.#busyMs = 0;
      await endOfTurn(clock);
    }
  }

  #moved(): void {
    this.#movedAt = this.#components.runtime.clock.now();
    this.#patienceMs = PATIENCE_MS;
    this.#progress.notify();
    this.#components.onChange();
  }
}

/** Whether a retry cannot help. */
function isFinal(error: unknown): boolean {
  return (
    !isDleError(error) ||
    isDleError(error, 'DLE_COPY_STOPPED', 'DLE_CLOSED', 'DLE_FOREIGN_CLUSTER') ||
    isDleError(error, 'DLE_FORBIDDEN', 'DLE_UNAUTHENTICATED')
  );
}
