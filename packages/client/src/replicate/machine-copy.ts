import { type Codec, checkOptions, DleError, isDleError, type OptionNames } from '@dle/common';
import { bytesOf, offAbort, onAbort, pooledCopy, sleep, TypedRecords } from '@dle/common/internal';
import { CALL_OPTIONS, type CallLimits, type CallOptions } from '../base/client-options.js';
import { inThisContext } from '../base/context.js';
import { callListener } from '../base/listener-call.js';
import type { KvCalls } from '../kv-calls.js';
import { closedError } from '../sessions/shared-session.js';
import type { Calls } from '../transport/calls.js';
import { AnswerCheck } from './answer-check.js';
import { Applier } from './applier.js';
import { CommandFeed } from './command-feed.js';
import { MachineKeys, revisionOf } from './layout.js';
import { adapterOf, checkMachine, codecFor, isVersion, type StateMachine } from './machine.js';
import { MachineLog } from './machine-log.js';
import { invalid, messageOf } from './replica-errors.js';
import { Sender } from './sender.js';
import { SnapshotWriter } from './snapshot-writer.js';

/**
 * The options of `replicate`. `timeoutMs` applies to each request during the start, and `signal`
 * aborts only the start.
 */
export interface ReplicateOptions<Command = unknown> extends CallOptions {
  /** Converts the commands. Default: `msgpack()`. */
  readonly codec?: Codec<Command> | undefined;
  /**
   * A snapshot is due after this many bytes of commands, or after as many as the last snapshot has
   * if that is more. Default: 4 MiB. With the default, a replica also takes early snapshots before
   * that, so that a faulty `snapshot` or `restore` shows during development.
   */
  readonly snapshotAfterBytes?: number | undefined;
  /** The version of the commands that this replica submits. Default: the version of the machine. */
  readonly submitVersion?: number | undefined;
  /**
   * Receives errors after which the replica continues, such as a failed snapshot. Default: a
   * warning of the process.
   */
  readonly onError?: ((error: unknown) => unknown) | undefined;
  /** Called with the new revision after commands or a restore, once `replicate` has resolved. */
  readonly onChange?: ((revision: number) => unknown) | undefined;
}

const OPTIONS: OptionNames<ReplicateOptions> = {
  codec: true,
  snapshotAfterBytes: true,
  submitVersion: true,
  onError: true,
  onChange: true,
  ...CALL_OPTIONS,
};

const SNAPSHOT_AFTER_BYTES: number = 4 * 1024 * 1024;
const MAX_COMMAND_BYTES: number = 4 * 1024 * 1024;
/**
 * How long `close` waits for a snapshot, in milliseconds. Without this, the log of an application
 * whose processes each submit a few commands and end would grow without bounds.
 */
const CLOSE_MS = 5_000;

export interface CopyComponents {
  readonly client: KvCalls;
  readonly calls: Calls;
  /** The replicas of the client that have not ended. */
  readonly replicas: Set<{ close(): Promise<void> }>;
}

interface Parts {
  readonly log: MachineLog;
  readonly check: AnswerCheck;
  readonly follower: CommandFeed;
  readonly sender: Sender;
  readonly snapshots: SnapshotWriter;
}

/** One replica of a state machine. It keeps the process running until it is closed. */
export class MachineCopy<Command = unknown, Result = unknown> implements AsyncDisposable {
  /**
   * Resolves when the replica is closed. Rejects with the error that has stopped it. If the
   * application does not handle that, the process ends, and so serves no outdated state.
   */
  readonly closed: Promise<void>;
  readonly #components: CopyComponents;
  readonly #name: string;
  readonly #keys: MachineKeys;
  readonly #codec: Codec<Command>;
  readonly #applier: Applier<unknown>;
  readonly #intervalBytes: number;
  readonly #startsEarly: boolean;
  readonly #submitVersion: number;
  readonly #report: (error: unknown) => void;
  readonly #closed = Promise.withResolvers<void>();
  readonly #ending = new AbortController();
  /** The parts that need the cluster. They are set before the application gets the replica. */
  #parts: Parts | undefined;
  /** Resolves when the replica has stopped reading the log. */
  #running: Promise<unknown> | undefined;
  /** If set, the replica refuses all calls with this error. */
  #refusal: DleError | undefined;
  #closing: Promise<void> | undefined;
  #onChange: ReplicateOptions['onChange'];

  /** Resolves when the replica has caught up. @internal */
  static async open<Command, Result>(
    components: CopyComponents,
    name: string,
    machine: StateMachine<Command, Result>,
    options: ReplicateOptions<Command> | undefined,
  ): Promise<MachineCopy<Command, Result>> {
    checkOptions(options as ReplicateOptions, OPTIONS, 'replicate');
    const { timeoutMs, signal } = components.calls.limits(options);
    const replica = new MachineCopy(components, name, machine, options ?? {});
    const abort = (): void => replica.#end(closedError(false, signal));
    components.replicas.add(replica);
    onAbort(signal, abort);
    if (signal?.aborted === true) abort();
    try {
      const starting = replica.#start(timeoutMs);
      replica.#running = starting.catch(() => {});
      await starting;
      await adapterOf(machine)?.start({
        submit: (command) => replica.submit(command as Command, { timeoutMs }),
        sync: () => replica.sync({ timeoutMs }),
      });
      replica.#onChange = options?.onChange;
      return replica;
    } catch (thrown) {
      // The start has failed, so the application has no replica on which it could handle the
      // rejection of `closed`.
      replica.closed.catch(() => {});
      replica.#end(DleError.from(thrown));
      await replica.#running;
      components.replicas.delete(replica);
      replica.#applier.abandon();
      throw replica.#ending.signal.reason;
    } finally {
      offAbort(signal, abort);
    }
  }

  private constructor(
    components: CopyComponents,
    name: string,
    machine: StateMachine<Command, Result>,
    options: ReplicateOptions<Command>,
  ) {
    this.#name = name;
    this.#keys = new MachineKeys(name);
    checkMachine(machine);
    const { version = 1 } = machine;
    const { warn } = components.calls.components;
    const warnOf = (error: unknown): void =>
      warn(`machine "${name}" continues after an error: ${messageOf(error)}`);
    const codec = codecFor(machine, options.codec, 'replicate');
    const { snapshotAfterBytes = SNAPSHOT_AFTER_BYTES } = options;
    const { submitVersion = version, onError = warnOf, onChange = () => {} } = options;
    if (!(Number.isSafeInteger(snapshotAfterBytes) && snapshotAfterBytes > 0)) {
      throw invalid('replicate: snapshotAfterBytes must be a whole number from 1');
    }
    if (!isVersion(submitVersion, version)) {
      throw invalid(`replicate: submitVersion must be from 1 to the machine's version, ${version}`);
    }
    if (typeof onError !== 'function') throw invalid('replicate: onError must be a function');
    if (typeof onChange !== 'function') throw invalid('replicate: onChange must be a function');
    this.closed = this.#closed.promise;
    this.#components = components;
    this.#codec = new TypedRecords('', codec, 'replicate').codec;
    this.#intervalBytes = snapshotAfterBytes;
    // An explicit interval turns early snapshots off. A replica that only submits sets a large one,
    // because its snapshot would not hold the real state.
    this.#startsEarly = options.snapshotAfterBytes === undefined;
    this.#submitVersion = submitVersion;
    this.#report = inThisContext(
      (error) => void callListener(warn, 'handler of errors', onError, error),
    );
    const claim: Sender['claim'] = (group) => this.#parts!.sender.claim(group);
    const observe: AnswerCheck['observe'] = (place, answers, isOwn) =>
      this.#parts!.check.observe(place, answers, isOwn);
    const { signal } = this.#ending;
    this.#applier = new Applier<unknown>({ machine, codec, claim, observe, signal });
  }

  /** The revision of the last command that the state contains, or 0. */
  get revision(): number {
    return revisionOf(this.#applier.place);
  }

  /**
   * Submits `command`, which every replica then applies exactly once. Resolves with what `apply`
   * returns in this replica, or rejects with what it throws. The commands of one replica are
   * applied in the order of the calls.
   *
   * @throws DleError `DLE_RESULT_LOST`: the command has taken effect; `DLE_OUTCOME_UNKNOWN`: it may
   *   have, or may later; `DLE_VALUE_TOO_LARGE`, `DLE_COPY_STOPPED`
   */
  submit(command: Command, options?: CallOptions): Promise<Result> {
    // This throws instead of rejecting, so that the error becomes the answer of the command that is
    // being applied.
    if (this.#applier.isApplying) throw invalid('apply must not submit: every replica would do so');
    return this.#components.calls.run('submit', this.#name, () => {
      const limits = this.#check(options, 'submit');
      return this.#parts!.sender.submit(this.#encode(command), limits) as Promise<Result>;
    });
  }

  /** Resolves when the state has all commands that had taken effect before this call. */
  sync(options?: CallOptions): Promise<void> {
    return this.#components.calls.run('sync', this.#name, () =>
      this.#sync(this.#check(options, 'sync')),
    );
  }

  /**
   * Ends the replica. It waits up to five seconds for the commands that were submitted, and for a
   * snapshot that this replica is writing. After it resolves, the machine is never called again.
   * Idempotent.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  async #start(timeoutMs: number): Promise<void> {
    const { client, calls } = this.#components;
    const runtime = calls.components;
    const { clock, random, pool } = runtime;
    const { signal } = this.#ending;
    const [applier, report] = [this.#applier, this.#report];
    const log = await MachineLog.open(client, this.#keys, { timeoutMs, signal });
    const shared = { client, clock, random, log, applier, signal, report };
    const check = new AnswerCheck(shared);
    const onChange = (): void => {
      if (this.#onChange)
        void callListener(runtime.warn, 'handler of changes', this.#onChange, this.revision);
    };
    const follower = new CommandFeed({ ...shared, runtime, check, onChange });
    const sync = (): Promise<void> => this.#sync(calls.limits(undefined));
    const snapshots = new SnapshotWriter(
      { ...shared, check, sync },
      {
        intervalBytes: this.#intervalBytes,
        startsEarly: this.#startsEarly,
        submitVersion: this.#submitVersion,
      },
    );
    const sender = new Sender({
      ...shared,
      lateError: pool.lateError,
      version: this.#submitVersion,
      reach: (place) => follower.reach(place, signal),
      // A snapshot does not belong to the caller whose command has made it due.
      onAppended: inThisContext((unsaved) => snapshots.consider(unsaved, follower.head)),
      onFailure: (error) => this.#fail(error),
    });
    this.#parts = { log, check, follower, sender, snapshots };
    applier.begin(`${pool.expectedCluster.id}/${log.id}`);
    const after = await follower.start({ timeoutMs, signal });
    signal.throwIfAborted();
    this.#running = follower.follow(after).catch((thrown) => this.#fail(DleError.from(thrown)));
  }

  #check(options: CallOptions | undefined, name: string): CallLimits {
    checkOptions(options, CALL_OPTIONS, name);
    const limits = this.#components.calls.limits(options);
    if (this.#refusal !== undefined) throw this.#refusal;
    if (limits.signal?.aborted === true) throw closedError(false, limits.signal);
    return limits;
  }

  /**
   * Encodes a command into new memory, because the caller may change the command, and the codec may
   * reuse its buffer.
   */
  #encode(command: Command): Uint8Array {
    let bytes: Uint8Array;
    try {
      bytes = bytesOf(this.#codec.encode(command), 'the encoded command');
      if (bytes.length <= MAX_COMMAND_BYTES) {
        const own = pooledCopy(bytes);
        // Check that the bytes decode. In the log, a command that does not would stop all replicas.
        this.#codec.decode(own);
        return own;
      }
    } catch (cause) {
      if (isDleError(cause, 'DLE_INVALID_ARGUMENT')) throw cause;
      const message = `the codec cannot encode and decode the command: ${messageOf(cause)}`;
      throw new DleError('DLE_INVALID_ARGUMENT', message, { cause });
    }
    const message = `a command has at most ${MAX_COMMAND_BYTES} bytes, not ${bytes.length}`;
    throw new DleError('DLE_VALUE_TOO_LARGE', message);
  }

  async #sync({ timeoutMs, signal }: CallLimits): Promise<void> {
    const { log, follower } = this.#parts!;
    const { clock, pool } = this.#components.calls.components;
    const ending = this.#ending.signal;
    const began = clock.now();
    const stop = new AbortController();
    const end = (): void => stop.abort(ending.reason);
    const abort = (): void => stop.abort(closedError(false, signal));
    const expire = (): void =>
      stop.abort(pool.lateError('the replica has not caught up', timeoutMs));
    let cancelTimer: (() => void) | undefined;
    ending.throwIfAborted();
    onAbort(ending, end);
    onAbort(signal, abort);
    try {
      const place = await log.end({ timeoutMs, signal: stop.signal });
      cancelTimer = clock.setTimer(expire, Math.max(1, timeoutMs - (clock.now() - began)));
      await follower.reach(place, stop.signal);
      stop.signal.throwIfAborted();
    } catch (thrown) {
      throw stop.signal.aborted ? stop.signal.reason : thrown;
    } finally {
      cancelTimer?.();
      offAbort(ending, end);
      offAbort(signal, abort);
    }
  }

  async #close(): Promise<void> {
    const { replicas, calls } = this.#components;
    const { clock, keepAlive } = calls.components;
    this.#refusal ??= new DleError('DLE_CLOSED', 'the replica is closed');
    await keepAlive.hold(Promise.race([this.#idle(), sleep(clock, CLOSE_MS, this.#ending.signal)]));
    this.#end(this.#refusal);
    await this.#running;
    await this.#parts?.snapshots.writing;
    replicas.delete(this);
    this.#closed.resolve();
  }

  /** Resolves when the commands that were sent have their answers, and a snapshot is stored. */
  async #idle(): Promise<void> {
    await this.#parts?.sender.idle();
    await this.#parts?.check.flush();
    await this.#parts?.snapshots.writing;
  }

  #fail(error: DleError): void {
    if (this.#ending.signal.aborted) return;
    this.#end(error);
    this.#closed.reject(error);
    void this.close();
  }

  #end(error: DleError): void {
    this.#refusal ??= error;
    this.#parts?.sender.end(error);
    this.#ending.abort(error);
  }
}
