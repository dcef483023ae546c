import { DleError, isDleError } from '@dle/common';
import { doubledDelay, KeepAlive, sleep } from '@dle/common/internal';
import { waitForLock } from '../store/lock-wait.js';
import { replacedDirectory } from '../vfs/held-directory.js';
import {
  type Hold,
  type Presence,
  SharedDirectory,
  type SharedDirectoryComponents,
} from './shared-directory.js';
import type { Link } from './shared-folder.js';

/** A holder that has left lets the others go first, and its own process end. In milliseconds. */
const STAND_BACK_MS = 100;
/** The backoff after the node has failed, in milliseconds. */
const BACKOFF_MS = [20, 1_000] as const;
/** How often a process that stands back looks for a new holder, in milliseconds. */
const LOOK_MS = 50;
/** A holder may have the lock of the data longer than that of the election, in milliseconds. */
const LOCK_MS = 1_000;

/** What the winner of an election needs to start the node. */
export interface Won<Socket extends Link> {
  readonly shared: SharedDirectory<Socket>;
  /** The holder releases it when it leaves. */
  readonly hold: Hold<Socket>;
  /** Whether this thread has held the directory before, and may retry writes from then. */
  readonly hasHeld: boolean;
}

/** The node in this thread. */
interface OwnNode<Socket> {
  /** Resolves when another process can hold the directory, with whether the node has failed. */
  readonly left: Promise<boolean>;
  readonly isLeaving: boolean;
  connect(): Socket | undefined;
  leave(): Promise<void>;
}

/** What reads the files in this thread, while the node runs elsewhere. */
interface Reader {
  /** Its clients never run the node. */
  readonly isReadOnly: boolean;
  noteNode(runs: boolean): void;
  release(): void;
  close(): Promise<void>;
}

export interface DirectoryNodeComponents<Socket extends Link, Files extends Reader>
  extends SharedDirectoryComponents<Socket> {
  readonly start: (won: Won<Socket>) => Promise<OwnNode<Socket>>;
  readonly files: Files;
}

export interface DirectoryNodeOptions {
  /** The path that the user has given, for messages. */
  readonly directory: string;
  readonly role: 'application' | 'command';
}

/**
 * The node of a directory, as the clients of one thread see it: their `Sockets` and their
 * `LocalNode`. Each attempt to connect is an election: if no process holds the directory, this one
 * starts the node.
 */
export class DirectoryNode<Socket extends Link, Files extends Reader> {
  readonly isLocal = true;
  readonly files: Files;
  readonly #components: DirectoryNodeComponents<Socket, Files>;
  readonly #options: DirectoryNodeOptions;
  readonly #shared: SharedDirectory<Socket>;
  readonly #closing = new AbortController();
  #clients = 1;
  #sessionsMayRemain = false;
  #holder: OwnNode<Socket> | undefined;
  #election: Promise<void> | undefined;
  #obstacle: DleError | undefined;
  #refusal: DleError | undefined;
  /** Until this time, this thread does not take the lock. */
  #standsBackUntil = Number.NEGATIVE_INFINITY;
  #failures = 0;
  #hasHeld = false;
  /** Whether the last election has found another holder. */
  #isHeldByOther = false;
  #presence: Promise<Presence> | undefined;

  /** It has one client at first, and closes its folder with the last. */
  constructor(components: DirectoryNodeComponents<Socket, Files>, options: DirectoryNodeOptions) {
    this.files = components.files;
    this.#components = components;
    this.#options = options;
    this.#shared = new SharedDirectory(components, options.role);
  }

  /** The path that the user has given. */
  get directory(): string {
    return this.#options.directory;
  }

  get isHere(): boolean {
    return this.#holder?.isLeaving === false;
  }

  /** Aborts when the last client closes. */
  get closing(): AbortSignal {
    return this.#closing.signal;
  }

  /** Why the last election has led to no node. */
  get obstacle(): DleError | undefined {
    return this.#obstacle;
  }

  /** Counts another client. Returns false if that one has to open the directory anew. */
  addClient(): boolean {
    const isUsable = this.#clients > 0 && this.#components.folder.isInPlace();
    if (isUsable) this.#clients++;
    return isUsable;
  }

  describe(): string {
    const { directory } = this.#options;
    if (!this.#isHeldByOther) return directory;
    return (
      `${this.#components.folder.holder() ?? 'another process'}, which holds ${directory} and ` +
      'answers only while its event loop runs: it must not be stopped, or wait synchronously for ' +
      'this process'
    );
  }

  /** Why no call needs to wait for a node. */
  refusal(): DleError | undefined {
    return this.#refusal;
  }

  /**
   * Resolves when a process holds the directory, or has its lock and is about to.
   *
   * @throws DleError with the reason why this process could not start the node
   */
  async open(): Promise<void> {
    const keepAlive = new KeepAlive();
    try {
      await keepAlive.hold(waitForLock(() => this.#elected(), this.#components.clock, LOCK_MS));
    } finally {
      keepAlive.close();
    }
  }

  async addressesOf(host: string): Promise<readonly string[]> {
    await this.#elected();
    if (this.#obstacle !== undefined) throw this.#obstacle;
    return [host];
  }

  connect(): Socket {
    return this.#holder?.connect() ?? this.#shared.connect();
  }

  listen(): never {
    throw new DleError('DLE_INTERNAL', 'a client does not listen');
  }

  presence(): Promise<Presence> {
    this.#presence ??= this.#shared.announce();
    return this.#presence;
  }

  /** Resolves when this thread does not hold the directory. It may take it again a moment later. */
  async letGo(): Promise<void> {
    await this.#election?.catch(() => {});
    await this.#holder?.leave();
  }

  /** To be called once for each client. */
  async close(sessionsMayRemain: boolean): Promise<void> {
    this.#sessionsMayRemain ||= sessionsMayRemain;
    if (--this.#clients > 0) return;
    this.#closing.abort();
    await this.letGo();
    await this.files.close();
    await (await this.#presence)?.close(this.#sessionsMayRemain);
    this.#components.folder.close();
  }

  #elected(): Promise<void> {
    this.#election ??= this.#elect()
      .then(
        (obstacle) => {
          this.#obstacle = obstacle;
        },
        (thrown: unknown) => {
          this.#obstacle = this.#explained(DleError.from(thrown));
          throw this.#obstacle;
        },
      )
      .finally(() => {
        this.#election = undefined;
      });
    return this.#election;
  }

  /** Returns an error if the process that has the lock cannot be reached. That often passes. */
  async #elect(): Promise<DleError | undefined> {
    const { clock } = this.#components;
    const { signal } = this.#closing;
    if (this.isHere) return undefined;
    await this.#holder?.left;
    if (this.#refusal !== undefined) await sleep(clock, BACKOFF_MS[1], signal);
    while (!signal.aborted) {
      const failure = await this.#findHolder();
      if (this.files.isReadOnly) this.files.noteNode(failure === undefined);
      if (failure === undefined || signal.aborted) break;
      if (this.files.isReadOnly) return noNode(this.#options, failure);
      const waitMs = this.#standsBackUntil - clock.now();
      if (waitMs <= 0) return this.#takeOver(failure);
      await sleep(clock, Math.min(waitMs, LOOK_MS), signal);
    }
    return undefined;
  }

  /** As `SharedDirectory.findHolder`. Throws if the directory is not the one that was opened. */
  async #findHolder(): Promise<string | undefined> {
    const { folder, clock } = this.#components;
    const isCommand = this.#options.role === 'command' || this.files.isReadOnly;
    const wasHeld = this.#isHeldByOther;
    this.#isHeldByOther = false;
    this.#refusal = folder.isInPlace() ? undefined : replacedDirectory(this.#options.directory);
    if (this.#refusal !== undefined) throw this.#refusal;
    // An application whose node has just failed would take the directory from one that works.
    const wouldHold = !isCommand && clock.now() >= this.#standsBackUntil;
    const failure = await this.#shared.findHolder(wouldHold);
    this.#isHeldByOther = failure === undefined;
    // A command would only have to give way to an application that takes part in this election.
    if (isCommand && wasHeld && failure !== undefined) this.#standBack(STAND_BACK_MS);
    return failure;
  }

  /** `failure`: the code of the error with which the holder's socket has failed. */
  async #takeOver(failure: string): Promise<DleError | undefined> {
    let hold: Hold<Socket> | undefined;
    try {
      hold = await this.#shared.hold();
      const won = { shared: this.#shared, hold, hasHeld: this.#hasHeld };
      this.#serve(await this.#components.start(won));
      return undefined;
    } catch (thrown) {
      if (hold === undefined && isDleError(thrown, 'DLE_LOCKED')) {
        return this.#locked(`whose socket fails with ${failure}`, thrown);
      }
      await hold?.release();
      this.#backOff(0);
      throw thrown;
    }
  }

  #serve(holder: OwnNode<Socket>): void {
    const { clock } = this.#components;
    const since = clock.now();
    this.#holder = holder;
    this.#hasHeld = true;
    this.files.release();
    void holder.left.then((hasFailed) => {
      this.#holder = undefined;
      if (!hasFailed || clock.now() - since > BACKOFF_MS[1]) this.#failures = 0;
      this.#backOff(STAND_BACK_MS);
    });
  }

  #backOff(leastMs: number): void {
    this.#standBack(Math.max(leastMs, doubledDelay(...BACKOFF_MS, this.#failures++)));
  }

  #standBack(ms: number): void {
    this.#standsBackUntil = this.#components.clock.now() + ms;
  }

  /** The errors of a node know neither `open`, nor the links through which the user has come. */
  #explained(error: DleError): DleError {
    const { directory } = this.#options;
    const { code, message, cause, retryable, details } = error;
    if (code === 'DLE_LOCKED') return this.#locked('which does not share it', error);
    if (message.includes(directory)) return error;
    return new DleError(code, `${directory}: ${message}`, { cause, retryable, details });
  }

  #locked(how: string, cause: unknown): DleError {
    const { folder } = this.#components;
    const holder = folder.holder() ?? 'another process';
    return folder.locked(`${this.#options.directory} is in use by ${holder}, ${how}`, cause);
  }
}

function noNode({ directory }: DirectoryNodeOptions, failure: string): DleError {
  const message =
    `this call needs a node, but none of ${directory} can be reached (${failure}), and readOnly ` +
    'starts none: open the directory without that option';
  return new DleError('DLE_UNAVAILABLE', message, { retryable: true });
}
