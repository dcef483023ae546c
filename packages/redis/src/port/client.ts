import { type Clock, DleError } from '@dle/common';
import { assert, EMPTY_BYTES, latin1, type TimeBudget } from '@dle/common/internal';
import {
  type Backend,
  type Caller,
  type Command,
  type Protocol,
  type QueuedCall,
  REPORTS_CALLS,
  REPORTS_EXPIRY,
  type ReplyRest,
  type Step,
  type TopicKind,
  type Watch,
} from '../backend.js';
import { isPop } from '../commands/give-back.js';
import { isFlush } from '../commands/keys.js';
import { mayPop } from '../commands/removals.js';
import { hasScript } from '../commands/run-step.js';
import { failureOf } from '../protocol/errors.js';
import { hasMessages, type StepNote } from '../protocol/messages.js';
import { isError, isNull } from '../protocol/replies.js';
import { withRest } from '../protocol/reply-rest.js';
import { decodeWords } from '../protocol/steps.js';
import type { Monitors } from './admin/monitors.js';
import type { Pause } from './admin/pause.js';
import type { CallSource, SlowLog } from './admin/slow-log.js';
import type { CommandStats, Totals } from './admin/totals.js';
import type { CommandKind, ConnectionMemory, PortHost } from './host.js';
import { Deliveries } from './keys/deliveries.js';
import { PopOrder } from './keys/pop-order.js';
import type { FailedPops, Popper, Returns } from './keys/returns.js';
import type { ScanCursors } from './keys/scan-cursors.js';
import type { TransactionQueue } from './keys/transaction-queue.js';
import type { Waiter, Waiters } from './keys/waiters.js';
import { Names } from './names.js';
import { mayUse } from './pubsub/channel-access.js';
import { Outbox, publishAttached } from './pubsub/publishing.js';
import type { Subscriber, Subscriptions } from './pubsub/subscriptions.js';
import type { Masters } from './sentinel/masters.js';
import type { SlicedQueue } from './sliced-queue.js';
import type { StepShares } from './step-shares.js';
import type { Flight, Tracker } from './tracking/tracker.js';
import type { TrackingTable } from './tracking/tracking-table.js';

/** What the connections of a port share. */
export interface PortState {
  readonly backend: Backend;
  readonly clock: Clock;
  /** For long work that belongs to no connection, such as a delivery. */
  readonly turns: TimeBudget;
  readonly waiters: Waiters;
  readonly clients: Map<number, PortClient>;
  readonly subscriptions: Subscriptions;
  readonly masters: Masters;
  readonly returns: Returns;
  readonly cursors: ScanCursors;
  /** The encoding settings that clients have set with `CONFIG SET`. They have no effect. */
  readonly encodings: Map<string, string>;
  readonly totals: Totals;
  readonly pause: Pause;
  readonly tracking: TrackingTable;
  readonly slowLog: SlowLog;
  readonly monitors: Monitors;
  /** Joins the slices of large reads into whole replies, one at a time, to limit the memory. */
  readonly wholeReads: SlicedQueue;
  readonly stepShares: StepShares;
}

/** The addresses of a connection, as `CLIENT LIST` shows them. */
export interface Addresses {
  readonly remote: string;
  readonly local: string;
  /** The file descriptor, or -1. */
  readonly descriptor: number;
}

/** The state of the input and output buffers of a connection. */
export interface Buffers {
  readonly receivedBytes: number;
  readonly unsentBytes: number;
  readonly unsentWrites: number;
  readonly isReading: boolean;
}

/** The interface through which commands use their connection. */
export interface Link {
  readonly host: PortHost;
  readonly memory: ConnectionMemory;
  readonly buffers: Buffers;
  readonly isOpen: boolean;
  /**
   * Whether the client has closed the connection, or its own side of it. Both look alike, so in
   * neither case are its commands retried: a retry could overwrite what the client has written
   * since through a new connection.
   */
  readonly isGone: boolean;
  /** The reply of each command that has not begun, if none may begin. See `isDropped`. */
  refusal(): Uint8Array | undefined;
  /** Whether the client has sent a command as a line of text. */
  readonly hasSentInline: boolean;
  /**
   * Whether the newest command is part of a pipeline: others precede it, or have arrived behind it.
   */
  readonly isInPipeline: boolean;
  /** Called whenever a blocking command begins to wait. */
  beginWait(): void;
  /** Called when a blocking command stops waiting. The metrics leave out the time of the wait. */
  endWait(): void;
  /**
   * Resolves when the commands now in flight have their replies written, or wait for something
   * other than the backend. Returns undefined if none are in flight.
   */
  whenAnswered(): Promise<void> | undefined;
  /** Closes the connection at once. */
  close(): void;
  /** Closes the connection at once, and logs the reason. */
  fail(reason: DleError): void;
  /** Sends a push message, such as a published message or an invalidation. */
  push(message: Uint8Array): void;
  /** Holds back further push messages until the next replies have been written. */
  holdMessages(): void;
  /**
   * Holds back all further replies and messages until `ready` resolves. If it rejects, the
   * connection ends without them. Meanwhile, the connection only changes subscriptions, and runs
   * commands that need not wait.
   */
  delayOutput(ready: Promise<unknown>): void;
  /** Returns an error reply if there is no memory for `bytes` more. */
  refusalOf(bytes: number): Uint8Array | undefined;
}

/** Is told the progress of calls. One listener serves many calls, so a call needs no closures. */
export interface CallListener<Call> {
  /**
   * Called when the backend has answered. Messages and notes may still be attached to the replies.
   */
  ran?(call: Call, replies: readonly Uint8Array[], rest: ReplyRest | undefined): void;
  /** Called right after `ran`, each time the messages of `count` more steps are in the outbox. */
  passed?(call: Call, count: number): void;
  /**
   * Registers an action to run just before the replies of `done` are written. A listener without
   * this method must write those replies next.
   */
  beforeReplies?(call: Call, action: () => void): void;
  /** Called when the replies may be sent. If `rest` is set, it continues the last reply. */
  done(call: Call, replies: readonly Uint8Array[], rest?: ReplyRest): void;
}

/** A call, with the state that its client had when it began. */
interface AnsweredCall<Call> {
  readonly steps: readonly Step[];
  readonly caller: Caller;
  readonly tracker: Tracker | undefined;
  readonly flight: Flight | undefined;
  readonly listener: CallListener<Call>;
  readonly call: Call;
}

/** Long lists of channels, keys and clients are handled in parts of this size. */
export const NAMES_AT_ONCE = 256;

export const DEFAULT_USER = 'default';

/** What a port knows about the client of one connection. */
export class PortClient implements Subscriber, Popper {
  protocol: Protocol = 2;
  name = '';
  /** The user name from `AUTH` or `HELLO`. Permissions depend only on the password, a token. */
  user: string = DEFAULT_USER;
  /** Set by `CLIENT SETINFO`. */
  libraryName = '';
  libraryVersion = '';
  /** Set by `CLIENT NO-EVICT` and `NO-TOUCH`. They have no effect, because dle evicts nothing. */
  noEvict = false;
  noTouch = false;
  /** The name of the last command, with its subcommand. */
  lastCommand = 'NULL';
  /** When the client last sent a command or got a message, on the clock of the host. */
  activeAt: number;
  readonly connectedAt: number;
  /** Undefined until the client has given its password. */
  caller: Caller | undefined;
  transaction: TransactionQueue | undefined;
  /** The blocking command that is running. */
  waiter: Waiter | undefined;
  /** Set by `CLIENT REPLY`. The reply of that command itself makes `willSkip` become `skip`. */
  replyMode: 'on' | 'off' | 'willSkip' | 'skip' = 'on';
  database = 0;
  /**
   * The error of the last `SELECT`, if it failed. Commands on keys then fail with it too, because
   * some clients ignore the reply of `SELECT`.
   */
  databaseRefusal: Uint8Array | undefined;
  /** Whether a `WATCH` has failed. `EXEC` then aborts, because some clients ignore that error. */
  hasLostWatch = false;
  /** Whether the connection ends after the present replies. */
  isLeaving = false;
  /** What the last command counts as in the metrics. */
  kind: CommandKind = 'other';
  /** The statistics of `INFO` in which the last command counts. Undefined if it was refused. */
  stats: CommandStats | undefined;
  /** How long the current command has run, if it is one that the port answers later. */
  readonly work: { runMs: number } = { runMs: 0 };
  /** Set by `CLIENT TRACKING ON`. */
  tracker: Tracker | undefined;
  /** Set by the first pop that has a receipt. */
  deliveries: Deliveries | undefined;
  readonly popOrder: PopOrder = new PopOrder();
  /** The memory of the commands that are running, without the received bytes. */
  runningBytes = 0;
  /** The memory reserved for subscriptions, including those that the running command will add. */
  reservedBytes = 0;
  subscriptionCount = 0;
  subscriptionBytes = 0;
  #watchedBytes = 0;
  readonly #subscribed = (names: number, bytes: number): void => {
    this.subscriptionCount += names;
    this.subscriptionBytes += bytes;
  };
  readonly channels: Names = new Names(this.#subscribed);
  readonly patterns: Names = new Names(this.#subscribed);
  readonly shardChannels: Names = new Names(this.#subscribed);
  readonly watchedKeys: Names = new Names((_, bytes) => {
    this.#watchedBytes += bytes;
  });

  readonly port: PortState;
  readonly id: number;
  readonly addresses: Addresses;
  readonly link: Link;
  /** Sends a push message to the client. */
  readonly push: (message: Uint8Array) => void;
  #watches: Watch[] = [];
  #outbox: Outbox | undefined;

  constructor(port: PortState, id: number, addresses: Addresses, link: Link) {
    this.port = port;
    this.id = id;
    this.addresses = addresses;
    this.link = link;
    this.connectedAt = link.host.now();
    this.activeAt = this.connectedAt;
    this.push = (message) => link.push(message);
    this.caller = port.backend.anonymous;
  }

  /** The memory that the client holds, without the bytes that it has sent or has to receive. */
  get bytes(): number {
    const names = Math.max(this.subscriptionBytes, this.reservedBytes) + this.#watchedBytes;
    const texts = this.name.length + this.libraryName.length + this.libraryVersion.length;
    const more = (this.transaction?.bytes ?? 0) + (this.tracker?.bytes ?? 0);
    return names + texts + this.runningBytes + more;
  }

  get outbox(): Outbox {
    this.#outbox ??= new Outbox(this.port);
    return this.#outbox;
  }

  /** Whether a call would reach the backend at once, and so can follow one that is in flight. */
  get passesCallsAtOnce(): boolean {
    return this.port.pause.mode === undefined && this.link.refusal() === undefined;
  }

  get isAdmin(): boolean {
    return this.caller !== undefined && this.port.backend.isAdmin(this.caller);
  }

  get source(): CallSource {
    const token = this.caller && this.port.backend.tokenOf(this.caller);
    return { address: this.addresses.remote, name: this.name, token };
  }

  stopTracking(): void {
    this.tracker?.close();
    this.tracker = undefined;
  }

  mayRead(key?: Uint8Array, database?: number): boolean {
    return this.caller !== undefined && this.port.backend.mayRead(this.caller, key, database);
  }

  mayHear(channel: Uint8Array): boolean {
    return mayUse(this, 'read', channel);
  }

  /** Counts a command that is refused for its password, or for a channel. Returns `error`. */
  unauthenticated(error: Uint8Array): Uint8Array {
    this.link.host.countAuthFailure();
    return error;
  }

  /** Returns the replies that the client wants to get, according to `CLIENT REPLY`. */
  wanted(replies: readonly Uint8Array[]): readonly Uint8Array[] {
    const mode = this.replyMode;
    if (mode === 'on' || replies.length === 0) return replies;
    if (mode !== 'off') this.replyMode = mode === 'skip' ? 'on' : 'skip';
    return mode === 'skip' ? replies.slice(1) : [];
  }

  addWatch(watch: Watch, keys: readonly string[]): void {
    for (const key of keys) this.watchedKeys.add(key);
    this.#watches.push(watch);
  }

  /** Removes and returns the watches, which now belong to the step of a transaction. */
  takeWatches(): readonly Watch[] {
    const watches = this.#watches;
    this.#watches = [];
    this.watchedKeys.clear();
    return watches;
  }

  unwatch(): void {
    this.hasLostWatch = false;
    for (const watch of this.takeWatches()) watch.close();
  }

  unsubscribe(kind: TopicKind, name: string): void {
    if (!this[kind].delete(name)) return;
    this.port.subscriptions[kind].delete(name, this);
    this.port.backend.countSubscriber(kind, name, -1);
  }

  /** Ends some subscriptions without a reply. Returns whether others are left. */
  unsubscribeSome(): boolean {
    let left = NAMES_AT_ONCE;
    for (const kind of ['channels', 'patterns', 'shardChannels'] as const) {
      for (const name of this[kind]) {
        if (left-- === 0) return true;
        this.unsubscribe(kind, name);
      }
    }
    return false;
  }

  unsubscribeAll(): void {
    while (this.unsubscribeSome());
  }

  /** Resets the client to the state of a new connection. */
  reset(): void {
    this.transaction = undefined;
    this.unwatch();
    this.unsubscribeAll();
    this.stopTracking();
    this.port.monitors.clients.delete(this);
    this.protocol = 2;
    this.name = '';
    this.user = DEFAULT_USER;
    this.noEvict = false;
    this.noTouch = false;
    this.replyMode = 'on';
    this.database = 0;
    this.databaseRefusal = undefined;
    this.caller = this.port.backend.anonymous;
  }

  /** Puts back the elements that steps have popped, if the client will not get their replies. */
  readonly giveBack = (
    steps: readonly Step[],
    caller: Caller,
    outcome: FailedPops['outcome'],
  ): Promise<void> => {
    if (!(outcome instanceof Promise)) this.deliveries?.abandon(outcome);
    return this.port.returns.add(this, { steps, caller, outcome });
  };

  /** To be called when the connection has ended: puts back the pops whose replies have not left. */
  endDeliveries(): void {
    const pops = this.deliveries?.close();
    const caller = this.caller ?? this.port.backend.ownCaller;
    if (pops?.steps.length && caller !== undefined)
      void this.giveBack(pops.steps, caller, pops.replies);
  }

  whenAnswered(): Promise<void> | undefined {
    return this.link.whenAnswered();
  }

  logLoss(why: string): void {
    const message = `it has not got the reply of a pop, whose elements could not be put back: ${why}`;
    this.link.host.logClosed(this.addresses.remote, new DleError('DLE_CONNECTION_LOST', message));
  }

  readonly #isGone = (): boolean => this.link.isGone;

  /**
   * Runs steps, closes their watches, and calls `done` with the replies. If there are fewer replies
   * than steps, the remaining steps have not run.
   */
  run(steps: readonly Step[], done: (replies: readonly Uint8Array[]) => void): void {
    const listener: CallListener<undefined> = {
      done: (_, replies, rest) => {
        for (const { runMs = 0 } of steps) this.work.runMs += runMs;
        if (rest === undefined) done(replies);
        else void this.#join(replies, rest).then(done);
      },
    };
    this.enqueue(steps, undefined, listener, undefined);
  }

  async #join(replies: readonly Uint8Array[], rest: ReplyRest): Promise<readonly Uint8Array[]> {
    return this.port.wholeReads.run(withRest(replies, rest));
  }

  /** Like `run`, ordered after the call `after`: see `Backend.enqueue`. `listener` gets `call`. */
  enqueue<Call>(
    steps: readonly Step[],
    after: QueuedCall | undefined,
    listener: CallListener<Call>,
    call: Call,
  ): QueuedCall | undefined {
    const { protocol, caller, tracker } = this;
    const { monitors, backend, pause } = this.port;
    this.deliveries?.confirm();
    // The steps are inspected now, because they have left the CPU cache when the replies arrive.
    let isPlain = tracker === undefined;
    for (const step of steps) {
      const pops = isPop(step);
      const canPop = pops || (backend.receipts !== undefined && mayPop(step));
      this.popOrder.number(step, canPop);
      if (canPop) this.#beginPop(step, !pops);
      if (pops) step.reports = REPORTS_EXPIRY;
      else if (monitors.isOn && hasScript(step)) step.reports = REPORTS_CALLS;
      if (hasWatchOrFlush(step)) isPlain = false;
    }
    const options = { protocol, caller: caller!, isGone: this.#isGone, late: this.giveBack };
    const flight = tracker?.begin(steps);
    const answered = (replies: readonly Uint8Array[], rest?: ReplyRest): void => {
      if (!isPlain || rest !== undefined || replies.some(hasMessages)) {
        this.#finish({ steps, caller: caller!, tracker, flight, listener, call }, replies, rest);
        return;
      }
      listener.ran?.(call, replies, rest);
      listener.passed?.(call, replies.length);
      this.popOrder.answered(steps, replies);
      this.deliveries?.answered(steps, replies);
      listener.done(call, replies);
    };
    const refusal = this.link.refusal();
    if (refusal === undefined) return pause.run(steps, options, answered, after);
    assert(after === undefined, 'a call is refused only when the earlier calls are answered');
    answered(steps.map(() => refusal));
    return undefined;
  }

  #beginPop(step: Step, isConditional: boolean): void {
    const { backend, clock } = this.port;
    const { receipts } = backend;
    if (receipts === undefined) return;
    step.receipt = receipts.open(step, isConditional);
    if (step.receipt === undefined) return;
    this.deliveries ??= new Deliveries(receipts, clock, this.popOrder, this.connectedAt);
  }

  /** Ends a call with watches, flushes, messages, notes or slices. */
  #finish<Call>(
    { steps, caller, tracker, flight, listener, call }: AnsweredCall<Call>,
    replies: readonly Uint8Array[],
    rest: ReplyRest | undefined,
  ): void {
    for (let at = 0; at < replies.length; at++) {
      const { watches, commands } = steps[at]!;
      for (const watch of watches) watch.close();
      for (const words of commands) {
        if (isFlush(words[0]!) && !hasFailed(replies[at]!)) this.#logFlush(words[0]!, caller);
      }
    }
    listener.ran?.(call, replies, rest);
    const notes: StepNote[] = [];
    const pass = (bare: readonly Uint8Array[]): void => {
      this.popOrder.answered(steps, bare);
      this.deliveries?.answered(steps, bare);
      // The slices are joined if the client has turned replies off: only a whole reply can be
      // skipped.
      if (rest === undefined || this.replyMode === 'on') listener.done(call, bare, rest);
      else void this.#join(bare, rest).then((whole) => listener.done(call, whole));
    };
    const end = (bare: readonly Uint8Array[]): void => {
      if (tracker === undefined) {
        pass(bare);
        return;
      }
      const land = (): void => tracker.land(flight!);
      tracker.end(flight!, notes, () => {
        if (bare.length === 0 || listener.beforeReplies === undefined) land();
        else listener.beforeReplies(call, land);
        pass(bare);
      });
    };
    if (!replies.some(hasMessages)) {
      listener.passed?.(call, replies.length);
      end(replies);
      return;
    }
    this.link.holdMessages();
    const noted = (note: StepNote): void => {
      if (note.kind === 'flush') this.#logFlush(note.word, caller);
      else if (note.kind === 'expiry') steps[note.step]!.expiresAt = note.word;
      else if (note.kind === 'receipt') this.deliveries!.noted(steps[note.step]!, note.word);
      else if (note.kind === 'scheduled') steps[note.step]!.receipt!.awaitsClient = true;
      else if (note.kind !== 'call') notes.push(note);
      else {
        const [database, ...words] = decodeWords(note.word);
        this.port.monitors.show(database![0]!, 'lua', words);
      }
    };
    void publishAttached(this.outbox, replies, noted, () => listener.passed?.(call, 1)).then(end);
  }

  #logFlush(name: Uint8Array, caller: Caller): void {
    this.link.host.logFlush?.(this.addresses.remote, caller, latin1(name).toUpperCase());
  }

  /** Runs a step until the backend answers it. */
  runOne(step: Step): Promise<Uint8Array> {
    return new Promise((resolve) => {
      const attempt = (): void =>
        this.run([step], ([reply]) => {
          if (reply !== undefined) resolve(reply);
          else if (this.link.isOpen) this.link.host.postpone(attempt);
          else {
            for (const watch of step.watches) watch.close();
            resolve(EMPTY_BYTES);
          }
        });
      attempt();
    });
  }
}

/** Whether a step was refused or aborted. */
function hasFailed(reply: Uint8Array): boolean {
  return isNull(reply) || (isError(reply) && failureOf(reply)?.effect !== 'unknown');
}

const NO_WATCHES: readonly Watch[] = [];

/**
 * A step of one command. It is a class because V8 may permanently fall back to a slow path for an
 * object literal once `runMs` has held a fraction.
 */
class LoneStep implements Step {
  readonly commands: readonly Command[];
  readonly isTransaction = false;
  readonly watches = NO_WATCHES;
  readonly database: number;
  runMs = 0;

  constructor(words: Command, database: number) {
    this.commands = [words];
    this.database = database;
  }
}

export function stepOf(words: Command, database: number): Step {
  return new LoneStep(words, database);
}

function hasWatchOrFlush({ watches, commands }: Step): boolean {
  for (const words of commands) if (isFlush(words[0]!)) return true;
  return watches.length > 0;
}
