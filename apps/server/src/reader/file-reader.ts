import { type FileReads, type OpenFiles, refuseCluster } from '@dle/client/internal';
import { type Clock, DleError, isDleError, type Random, silentLogger } from '@dle/common';
import { NodeVfs, replacedDirectory, type Vfs } from '@dle/storage/internal';
import { VERSION_FOR } from '../base/shared/cluster-version.js';
import { readIdentity } from '../cluster/data/identity.js';
import type { Membership } from '../state/records/membership.js';
import { FileState, type FileStateComponents } from './file-state.js';

/** How often a reader looks for new and removed files, in milliseconds. */
const CHECK_MS = 1_000;
/** After this many checks without a read, it no longer follows the files. */
const IDLE_CHECKS = 3;
/**
 * Without a key index, a read searches each sorted file, which takes up to a millisecond. So after
 * `MIN_READS`, the node is asked first. The index is loaded after one read for so many records, and
 * before a single call with that many lookups.
 */
const RECORDS_PER_READ = 1_000;
const MIN_READS = 100;

export interface FileReaderComponents {
  readonly clock: Clock;
  readonly random: Random;
  /** Default: the file system of this machine. */
  readonly vfs?: Vfs | undefined;
  /** Whether no node runs, so that the files have to answer everything. */
  readonly isAlone: () => boolean;
  /** Called once when the reader ends by itself. `closed` resolves when its ranges have ended. */
  readonly ended: (closed: Promise<void>) => void;
  /** Tells whether the path still leads to the folder that the client has opened. */
  readonly folder: { isInPlace(): boolean };
}

export interface FileReaderOptions {
  /** The path that the user has given, for messages. */
  readonly directory: string;
  readonly nodeFolder: string;
  /** Otherwise this process has reached a node, and can always ask one. */
  readonly isReadOnly: boolean;
}

/**
 * Opens the files of a node that runs in another process. Resolves with undefined if only the node
 * may answer reads.
 *
 * @throws DleError as `LogStore.open`; `DLE_INVALID_ARGUMENT` if the node has other members
 */
export async function openFiles(
  components: FileReaderComponents,
  options: FileReaderOptions,
): Promise<OpenFiles | undefined> {
  const { vfs = new NodeVfs() } = components;
  // This file spares the opening of a store that would be of no use. The log decides.
  const identity = await readIdentity({ vfs, logger: silentLogger }, options.nodeFolder);
  refuseCluster(options.directory, identity?.addresses ?? []);
  if (!options.isReadOnly && identity !== undefined && needsNode(identity)) return undefined;
  return FileReader.open({ ...components, vfs }, options).catch((thrown: unknown) => {
    if (!isDleError(thrown, 'DLE_CORRUPT')) throw thrown;
    const advice = 'open the directory once without readOnly, or run "dle repair"';
    throw new DleError(thrown.code, `${thrown.message}; ${advice}`, thrown);
  });
}

function needsNode({ level = 0, wantsTokens }: Partial<Membership> = {}): boolean {
  return level < VERSION_FOR.directReads || wantsTokens === true;
}

/**
 * Follows the files of a node for the reads of this process. It begins without a key index, and
 * loads one if it is busy. It ends when the files are replaced, and when it is idle and holds files
 * that the node has removed.
 */
class FileReader implements OpenFiles {
  readonly #components: FileReaderComponents & FileStateComponents;
  readonly #options: FileReaderOptions;
  readonly #ending = new AbortController();
  readonly #endsRanges = Promise.withResolvers<void>();
  #state: FileState | undefined;
  /** The number of keys that were looked up. A range counts as one. */
  #reads = 0;
  /** Beyond this number of reads, the key index is loaded. */
  #indexAt = MIN_READS;
  #loading: Promise<void> | undefined;
  /** The loading of the key index, and the closing of states. */
  readonly #tasks = new Set<Promise<void>>();
  #cancelCheck: () => void = () => {};

  static async open(
    components: FileReaderComponents & FileStateComponents,
    options: FileReaderOptions,
  ): Promise<FileReader | undefined> {
    const reader = new FileReader(components, options);
    const state = await reader.#openState(false);
    reader.#state = state;
    if (!reader.#isOfUse(state)) {
      await reader.close();
      refuseCluster(
        options.directory,
        state.membership?.members.map(({ address }) => address) ?? [],
      );
      return undefined;
    }
    reader.#indexAt = Math.max(MIN_READS, state.follower.records / RECORDS_PER_READ);
    reader.#checkLater(0, 0);
    return reader;
  }

  private constructor(
    components: FileReaderComponents & FileStateComponents,
    options: FileReaderOptions,
  ) {
    this.#components = components;
    this.#options = options;
  }

  prefersNode(lookups: number): boolean {
    const state = this.#state;
    // A range without a limit is usually short.
    this.#reads += Math.min(lookups, MIN_READS);
    if (state === undefined || state.hasIndex || this.#reads < MIN_READS) return false;
    if (this.#reads > this.#indexAt) void this.#loadIndex();
    return !this.#options.isReadOnly;
  }

  current(lookups: number): FileReads | undefined | Promise<FileReads | undefined> {
    const state = this.#state;
    if (state === undefined) return undefined;
    if (!state.hasIndex && lookups > this.#indexAt)
      return this.#loadIndex().then(() => this.current(0));
    const { follower } = state;
    try {
      if (!follower.isCurrent()) return this.#after(state, follower.catchUp());
    } catch {
      return this.#end();
    }
    // A loop of reads must let timers run.
    const turn = follower.slices.deliver(true);
    return turn === true ? this.#ifAllowed(state) : this.#after(state, turn);
  }

  release(): void {
    this.#end();
  }

  async close(): Promise<void> {
    this.#endsRanges.resolve();
    this.#stop();
    await this.#idle();
  }

  async #idle(): Promise<void> {
    while (this.#tasks.size > 0) await Promise.all(this.#tasks);
  }

  async #after(
    state: FileState,
    following: boolean | Promise<boolean>,
  ): Promise<FileReads | undefined> {
    const hasFollowed = await Promise.resolve(following).catch(() => false);
    if (state !== this.#state) return this.current(0);
    return hasFollowed ? this.#ifAllowed(state) : this.#end();
  }

  #ifAllowed(state: FileState): FileState | undefined {
    if (!this.#isOfUse(state)) return this.#end();
    return !needsNode(state.membership) || this.#components.isAlone() ? state : undefined;
  }

  /** With other members, what is flushed need not be committed. */
  #isOfUse({ membership }: FileState): boolean {
    if ((membership?.members.length ?? 0) > 1) return false;
    return this.#options.isReadOnly || !needsNode(membership);
  }

  /** Returns a state that has caught up with the files. */
  async #openState(hasIndex: boolean): Promise<FileState> {
    const { nodeFolder, isReadOnly, directory } = this.#options;
    const { signal } = this.#ending;
    const options = { nodeFolder, hasIndex, isRecovered: !isReadOnly, signal };
    const state = await FileState.open(this.#components, options);
    try {
      const isCurrent = await state.follower.catchUp();
      if (!this.#components.folder.isInPlace()) throw replacedDirectory(directory);
      if (isCurrent) return state;
      const message = `the files of ${directory} have changed while they were opened: try again`;
      throw new DleError('DLE_IO', message, { retryable: true });
    } catch (thrown) {
      await state.close(this.#endsRanges.promise);
      throw thrown;
    }
  }

  #loadIndex(): Promise<void> {
    this.#loading ??= this.#track(this.#replaceState().finally(() => (this.#loading = undefined)));
    return this.#loading;
  }

  /** After a failure, the reads go on without an index, and the next attempt waits twice as long. */
  async #replaceState(): Promise<void> {
    const old = this.#state!;
    const state = await this.#openState(true).catch(() => undefined);
    if (state === undefined) this.#indexAt = 2 * Math.max(this.#reads, this.#indexAt);
    else if (this.#state === undefined) this.#retire(state);
    else {
      this.#state = state;
      this.#retire(old);
    }
  }

  #checkLater(readsBefore: number, idleChecks: number): void {
    const check = () => void this.#check(readsBefore, idleChecks);
    const delayMs = idleChecks < IDLE_CHECKS ? CHECK_MS : IDLE_CHECKS * CHECK_MS;
    this.#cancelCheck = this.#components.clock.setTimer(check, delayMs);
  }

  async #check(readsBefore: number, idleChecksBefore: number): Promise<void> {
    const state = this.#state!;
    const [reads, { hasRanges, follower }] = [this.#reads, state];
    const idleChecks = reads === readsBefore && !hasRanges ? idleChecksBefore + 1 : 0;
    const goingOn =
      idleChecks < IDLE_CHECKS
        ? follower.followFiles()
        : follower.holdsRemovedFiles().then((holds) => !holds);
    if (!(await goingOn.catch(() => false)) && state === this.#state) this.#end();
    if (this.#state !== undefined) this.#checkLater(reads, idleChecks);
  }

  #end(): undefined {
    if (this.#state === undefined) return;
    this.#stop();
    this.#components.ended(this.#idle());
  }

  #stop(): void {
    if (this.#state !== undefined) this.#retire(this.#state);
    this.#state = undefined;
    this.#ending.abort();
    this.#cancelCheck();
  }

  #retire(state: FileState): void {
    void this.#track(state.close(this.#endsRanges.promise));
  }

  #track(task: Promise<void>): Promise<void> {
    this.#tasks.add(task);
    void task.then(() => this.#tasks.delete(task));
    return task;
  }
}
