import { basename, dirname } from 'node:path';
import { type Clock, DleError, type Random } from '@dle/common';
import { endOfTurn, randomBelow } from '@dle/common/internal';
import type { Vfs, VfsFile, VfsLock, VfsOperation } from '../vfs/vfs.js';
import { MemFile, type MemFileFault } from './mem-file.js';
import { MemInode } from './mem-inode.js';
import { MemNames } from './mem-names.js';

export interface MemVfsComponents {
  /** Decides what a crash loses. */
  readonly random: Random;
  /** Flushes and reads complete at the end of a turn of this clock. */
  readonly clock: Clock;
}

export interface MemVfsOptions {
  /** Size of the disk. Default: unlimited. */
  readonly capacityBytes?: number | undefined;
  /** Whether the file system is copy-on-write, like btrfs. Default false. */
  readonly copiesOnWrite?: boolean | undefined;
}

/** Planned faults. Numbers count calls from now on; 1 is the next call. */
export interface MemFaults {
  /** Crashes the machine during this I/O operation. */
  crashAtOperation?: number;
  /** Kills the process during this I/O operation. A write may be incomplete. */
  killAtOperation?: number;
  /**
   * Selects the operations that count for the two fields above. `previous` is the operation before.
   * Default: all.
   */
  counts?: (operation: string, previous: string | undefined) => boolean;
  /** Fails this write with an I/O error after a part of it. */
  failWrite?: number;
  /** Fails this read with an I/O error. The data still exists. */
  failRead?: number;
  /**
   * Fails this flush. Later ones succeed, but the data of the failed one is lost. File names are
   * flushed later, because file systems keep a journal of them.
   */
  failFlush?: number;
}

/** How the last process has ended. */
export interface MemEnd {
  /** `crash` for the whole machine, `kill` for the process alone. */
  readonly kind: 'crash' | 'kill';
  /** The interrupted I/O operation. Undefined if the process ended between two operations. */
  readonly operation: string | undefined;
  /** The operation before. Undefined if there was none. */
  readonly previous: string | undefined;
}

/**
 * A disk in memory that simulates crashes. Unflushed data survives a crash only in part, sector by
 * sector. The same applies to unflushed file names. After `crash` or `kill`, every call throws
 * until `restart`, and files opened before stay invalid. The same seed and calls always give the
 * same losses.
 */
export class MemVfs implements Vfs {
  /** Number of I/O operations so far. */
  operations = 0;
  /** Until the next restart, every write to a matching file fails with an I/O error. */
  unwritable: ((path: string) => boolean) | undefined;
  /** Until the next restart, every read from a matching file fails with an I/O error. */
  unreadable: ((path: string) => boolean) | undefined;
  /**
   * Until the next restart, every flush of a matching file fails like `failFlush`. If the function
   * throws, the flush fails with that error and loses nothing.
   */
  unflushable: ((path: string) => boolean) | undefined;
  /** Size of the disk. Can be changed at any time. */
  capacityBytes: number;
  readonly #components: MemVfsComponents;
  readonly #names = new MemNames();
  /** All directories exist by default, except for these, until they are created again. */
  readonly #removed = new Set<string>();
  readonly #copiesOnWrite: boolean;
  /** Number of readers of each locked directory; `Infinity` for a writer. */
  readonly #locks = new Map<string, number>();
  readonly #open = new Set<VfsFile>();
  #faults: MemFaults = {};
  #failures: string[] = [];
  #lastOperation: string | undefined;
  #end: MemEnd | undefined;
  /** Number of restarts. Files opened before the last one are invalid. */
  #life = 0;
  #crashes = 0;

  constructor(components: MemVfsComponents, options: MemVfsOptions = {}) {
    this.#components = components;
    this.capacityBytes = options.capacityBytes ?? Number.POSITIVE_INFINITY;
    this.#copiesOnWrite = options.copiesOnWrite ?? false;
  }

  /** Whether the process was killed or the machine has crashed. */
  get down(): boolean {
    return this.#end !== undefined;
  }

  /** How the last process has ended, if it has. */
  get end(): MemEnd | undefined {
    return this.#end;
  }

  /** Reads, writes and flushes that have failed as planned since the last restart. */
  get failures(): readonly string[] {
    return this.#failures;
  }

  /** Size of all files. */
  get usedBytes(): number {
    let used = 0;
    for (const inode of new Set(this.#names.inodes())) used += inode.size;
    return used;
  }

  /** Paths of the open files, once for each open handle. */
  get openPaths(): string[] {
    return Array.from(this.#open, ({ path }) => path);
  }

  /** Paths of all files that processes see. */
  get paths(): string[] {
    return [...this.#names.paths()];
  }

  /** Replaces the planned faults. */
  plan(faults: MemFaults): void {
    this.#faults = { ...faults };
  }

  /** Calls `look` with the planned faults turned off, for the test's own inspections. */
  undisturbed<T>(look: () => T): T {
    const faults = this.#faults;
    this.#faults = {};
    try {
      return look();
    } finally {
      this.#faults = faults;
    }
  }

  /**
   * Kills the process. Its locks are released and its files become invalid. The disk loses nothing.
   */
  kill(): void {
    this.#stop('kill', undefined);
  }

  /** Crashes the machine. */
  crash(): void {
    this.#crash(undefined);
  }

  #crash(operation: string | undefined): void {
    this.#stop('crash', operation);
    this.#crashes++;
    const inodes = new Set(this.#names.inodes());
    this.#names.crash(this.#components.random);
    for (const inode of this.#names.inodes()) inodes.add(inode);
    for (const inode of inodes) inode.crash(this.#components.random);
  }

  /** Starts a new process. If the last one is still running, the machine crashes first. */
  restart(): void {
    if (!this.down) this.crash();
    this.#end = undefined;
    this.#failures = [];
    this.unwritable = undefined;
    this.unreadable = undefined;
    this.unflushable = undefined;
    this.#lastOperation = undefined;
    this.#life++;
  }

  /** Empties the page cache. A sector is cached again once it is read or written. */
  dropCaches(): void {
    for (const inode of this.#names.inodes()) inode.dropCache();
  }

  /** Flips one bit of a file, also on the disk. */
  flipBit(path: string, position: number, bit: number): void {
    this.#inode(path).flip(position, bit);
  }

  /**
   * Replaces the content of a file on the disk, or deletes it. Also works while no process is
   * running.
   */
  damage(path: string, content: Uint8Array | undefined): void {
    if (content === undefined) this.#names.lose(path);
    else this.#inode(path).replace(content);
  }

  /** Replaces each file by a flushed copy. Open files keep the old content. @internal */
  copyAll(): void {
    for (const path of this.paths) {
      const inode = new MemInode();
      inode.replace(this.contentOf(path));
      this.#names.create(path, inode);
      this.#names.flush(dirname(path), this.#names.mark(dirname(path)));
    }
  }

  exists(path: string): boolean {
    return this.#names.get(path) !== undefined;
  }

  /** Returns the size of a file as processes see it. */
  sizeOf(path: string): number {
    return this.#inode(path).size;
  }

  /** Returns the content of a file as processes see it. */
  contentOf(path: string): Uint8Array {
    const inode = this.#inode(path);
    const bytes = new Uint8Array(inode.size);
    inode.read(bytes, 0);
    return bytes;
  }

  /** Returns what is left of a file if a crash loses all unflushed data and names. */
  durableContentOf(path: string): Uint8Array | undefined {
    return this.#names.getDurable(path)?.durableContent();
  }

  async makeDirectory(directory: string): Promise<void> {
    await this.#operation(`make ${directory}`);
    this.#removed.delete(directory);
  }

  async list(directory: string): Promise<string[]> {
    await this.#operation(`list ${directory}`);
    return this.#namesIn(directory);
  }

  openSync(path: string, _options?: { readonly readOnly?: boolean }): VfsFile {
    this.#enter(`open ${path}`);
    return this.#file(path, this.#inode(path));
  }

  createSync(path: string): VfsFile {
    const what = `create ${path}`;
    this.#alive(what);
    if (this.#removed.has(dirname(path))) throw failed(what, 'ENOENT');
    if (this.#names.get(path) !== undefined) throw failed(what, 'EEXIST');
    const inode = new MemInode();
    this.#names.create(path, inode);
    this.#enter(what);
    return this.#file(path, inode);
  }

  async rename(from: string, to: string): Promise<void> {
    this.#alive(`rename ${from}`);
    this.#inode(from, 'rename');
    this.#names.rename(from, to);
    await this.#operation(`rename ${from} to ${to}`);
  }

  async link(from: string, to: string): Promise<boolean> {
    const what = `link ${to} to ${from}`;
    this.#alive(what);
    this.#inode(from, 'link');
    if (this.#names.get(to) !== undefined) throw failed(what, 'EEXIST');
    this.#names.link(from, to);
    await this.#operation(what);
    return true;
  }

  async unlink(path: string): Promise<void> {
    this.#alive(`unlink ${path}`);
    this.#inode(path, 'unlink');
    this.#names.unlink(path);
    await this.#operation(`unlink ${path}`);
  }

  unlinkSync(path: string): void {
    this.#alive(`unlink ${path}`);
    this.#inode(path, 'unlink');
    this.#names.unlink(path);
    this.#enter(`unlink ${path}`);
  }

  freeBytes(directory: string): number {
    this.#alive(`measure ${directory}`);
    return this.#room();
  }

  bootId(): string {
    return `boot ${this.#crashes}`;
  }

  copiesOnWrite(): boolean {
    return this.#copiesOnWrite;
  }

  async removeDirectory(directory: string): Promise<void> {
    const what = `remove ${directory}`;
    this.#alive(what);
    const isEmpty = [...this.#names.paths()].every((path) => dirname(path) !== directory);
    if (!isEmpty) throw failed(what, 'ENOTEMPTY');
    await this.#operation(what);
    this.#removed.add(directory);
  }

  async syncDirectory(directory: string): Promise<void> {
    const covered = this.#names.mark(directory);
    const fails = this.#fails('failFlush', `flush ${directory}`);
    await this.#operation(`flush ${directory}`);
    if (this.#removed.has(directory)) throw failed(`flush ${directory}`, 'ENOENT');
    if (fails) throw failed(`flush ${directory}`, 'EIO');
    this.#names.flush(directory, covered);
  }

  async lock(
    directory: string,
    { shared = false }: { readonly shared?: boolean } = {},
  ): Promise<VfsLock> {
    await this.#operation(`lock ${directory}`);
    const holders = this.#locks.get(directory) ?? 0;
    if (holders > 0 && !(shared && Number.isFinite(holders))) {
      throw new DleError('DLE_LOCKED', `${directory} is in use`, { retryable: true });
    }
    this.#locks.set(directory, shared ? holders + 1 : Number.POSITIVE_INFINITY);
    const life = this.#life;
    let isHeld = true;
    return {
      checkInPlace: () => undefined,
      release: async () => {
        if (!isHeld || life !== this.#life) return;
        isHeld = false;
        const others = shared ? this.#locks.get(directory)! - 1 : 0;
        if (others > 0) this.#locks.set(directory, others);
        else this.#locks.delete(directory);
      },
    };
  }

  /**
   * Returns the disk as another process sees it that only reads. Its files stay open through
   * `kill`, and no planned fault hits it.
   *
   * @internal
   */
  ofReader(clock: Clock): Vfs & { readonly openFiles: ReadonlySet<VfsFile> } {
    const openFiles = new Set<VfsFile>();
    const turn = () => endOfTurn(clock);
    const refuse = (): never => {
      throw failed('a change by a reader', 'EROFS');
    };
    const closed = (file: VfsFile) => void openFiles.delete(file);
    const disk = { check() {}, enter() {}, due: () => false, copiesOnWrite: false };
    const changes = ['makeDirectory', 'createSync', 'rename', 'link', 'unlink', 'unlinkSync'];
    const refusals = [...changes, 'removeDirectory', 'lock'].map((name) => [name, refuse]);
    return {
      ...(Object.fromEntries(refusals) as Vfs),
      openFiles,
      bootId: () => this.bootId(),
      freeBytes: () => Math.max(0, this.#room()),
      list: (directory) => turn().then(() => this.#namesIn(directory)),
      syncDirectory: turn,
      openSync: (path) => {
        const access = { ...disk, turn, closed, room: refuse, progress: refuse };
        const file = new MemFile(path, this.#inode(path), access);
        openFiles.add(file);
        return file;
      },
    };
  }

  #namesIn(directory: string): string[] {
    const inside = [...this.#names.paths()].filter((path) => dirname(path) === directory);
    return inside.map((path) => basename(path));
  }

  #file(path: string, inode: MemInode): VfsFile {
    const life = this.#life;
    const check = (what: string): void => this.#alive(`${what} ${path}`, life);
    const file = new MemFile(path, inode, {
      check,
      enter: (what) => {
        check(what);
        this.#enter(`${what} ${path}`);
      },
      room: () => this.#room(),
      copiesOnWrite: this.#copiesOnWrite,
      progress: (bytes) => this.#progress(bytes, `write ${path}`),
      due: (fault) => this.#failsFile(fault, path),
      turn: () => endOfTurn(this.#components.clock),
      closed: (closed) => this.#open.delete(closed),
    });
    this.#open.add(file);
    return file;
  }

  #stop(kind: MemEnd['kind'], operation: string | undefined): void {
    this.#end = { kind, operation, previous: this.#lastOperation };
    this.#faults = {};
    this.#locks.clear();
    this.#open.clear();
  }

  #room(): number {
    if (this.capacityBytes === Number.POSITIVE_INFINITY) return this.capacityBytes;
    return this.capacityBytes - this.usedBytes;
  }

  /** Returns how many of its `bytes` bytes an interrupted write completes. */
  #progress(bytes: number, what: string): number {
    const { failWrite, killAtOperation } = this.#faults;
    const isKilled = killAtOperation === 1 && this.#counts(what);
    if (failWrite !== 1 && !isKilled) return bytes;
    return randomBelow(this.#components.random, bytes + 1);
  }

  #inode(path: string, operation: VfsOperation = 'open'): MemInode {
    const inode = this.#names.get(path);
    if (inode === undefined) throw failed(`${operation} ${path}`, 'ENOENT');
    return inode;
  }

  /** Runs an asynchronous operation on names. It completes after a turn, or the machine crashes. */
  async #operation(what: string): Promise<void> {
    this.#enter(what);
    const life = this.#life;
    await endOfTurn(this.#components.clock);
    this.#alive(what, life);
  }

  /** Counts an operation. The planned crash or kill happens here. */
  #enter(what: string): void {
    this.#alive(what);
    this.operations++;
    if (this.#counts(what)) {
      if (this.#isDue('crashAtOperation')) this.#crash(what);
      else if (this.#isDue('killAtOperation')) this.#stop('kill', what);
    }
    this.#lastOperation = what;
    this.#alive(what);
  }

  /** Throws unless the machine is running and was not restarted since `life`. */
  #alive(what: string, life: number = this.#life): void {
    if (this.down) throw failed(what, 'the process is gone');
    if (life !== this.#life) throw failed(what, 'the process that began it is gone');
  }

  #counts(what: string): boolean {
    const { counts } = this.#faults;
    return counts === undefined || counts(what, this.#lastOperation);
  }

  #failsFile(fault: MemFileFault, path: string): boolean {
    const [verb, always] = {
      failRead: ['read', this.unreadable] as const,
      failWrite: ['write', this.unwritable] as const,
      failFlush: ['flush', this.unflushable] as const,
    }[fault];
    return this.#fails(fault, `${verb} ${path}`, always?.(path));
  }

  #fails(fault: MemFileFault, what: string, always = false): boolean {
    const fails = this.#isDue(fault) || always;
    if (fails) this.#failures.push(what);
    return fails;
  }

  #isDue(fault: Exclude<keyof MemFaults, 'counts'>): boolean {
    const left = this.#faults[fault];
    if (left === undefined) return false;
    this.#faults[fault] = left - 1;
    return left === 1;
  }
}

function failed(what: string, why: string): DleError {
  const cause = Object.assign(new Error(why), { code: why });
  const [operation = ''] = what.split(' ', 1);
  return new DleError('DLE_IO', `${what}: ${why}`, { cause, details: { operation } });
}
