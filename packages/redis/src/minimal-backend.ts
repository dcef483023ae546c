import { DleError } from '@dle/common';
import { EMPTY_BYTES } from '@dle/common/internal';
import type {
  Backend,
  Caller,
  Command,
  DatabaseSize,
  Following,
  QueuedCall,
  RunOptions,
  Step,
  TopicKind,
  Watch,
} from './backend.js';
import { VERSION } from './protocol/redis-version.js';

type Essential =
  | 'run'
  | 'watch'
  | 'ask'
  | 'authenticate'
  | 'mayRead'
  | 'anonymous'
  | 'node'
  | 'keyCount'
  | 'eventFlags'
  | 'setEventFlags'
  | 'isCutOff'
  | 'endpoints';
type Done = Parameters<Backend['run']>[2];

/**
 * The backend that a user of this package implements. A store without other nodes needs few of the
 * optional members.
 */
export interface MinimalBackend
  extends Pick<Backend, Essential>,
    Partial<Omit<Backend, Essential | 'provides'>>,
    DatabaseSize {}

const ALL_CHANNELS = [EMPTY_BYTES];
const NO_CHANGES: Following = { close: () => {}, caughtUp: () => Promise.resolve() };

/** Wraps a `MinimalBackend`, and supplies a default for each member that it lacks. */
export class BackendWithDefaults implements Backend {
  readonly #own: MinimalBackend;

  constructor(own: MinimalBackend) {
    this.#own = own;
  }

  provides(method: Parameters<Backend['provides']>[0]): boolean {
    return this.#own[method] !== undefined;
  }

  run(steps: readonly Step[], options: RunOptions, done: Done): void {
    this.#own.run(steps, options, done);
  }

  enqueue(
    steps: readonly Step[],
    options: RunOptions,
    done: Done,
    after: QueuedCall | undefined,
  ): QueuedCall | undefined {
    if (this.#own.enqueue !== undefined) return this.#own.enqueue(steps, options, done, after);
    this.#own.run(steps, options, done);
    return undefined;
  }

  watch(keys: readonly Uint8Array[], caller: Caller, database?: number): Promise<Watch> {
    return this.#own.watch(keys, caller, database);
  }

  observe(...call: Parameters<Backend['observe']>): Watch {
    return this.#own.observe?.(...call) ?? NO_CHANGES;
  }

  follow(changed: Parameters<Backend['follow']>[0]): Following {
    return this.#own.follow?.(changed) ?? NO_CHANGES;
  }

  ask(request: Command, node?: number): Promise<readonly Command[]> {
    return this.#own.ask(request, node);
  }

  publish(request: Command, channel: Uint8Array, isSharded: boolean): Promise<readonly Command[]> {
    return this.#own.publish?.(request, channel, isSharded) ?? this.#own.ask(request);
  }

  tell(request: Command): void {
    if (this.#own.tell !== undefined) this.#own.tell(request);
    else this.#own.ask(request).catch(() => {});
  }

  catchUp(): Promise<number> {
    return this.#own.catchUp?.() ?? Promise.resolve(0);
  }

  get redisVersion(): string {
    return this.#own.redisVersion ?? VERSION;
  }

  get publishesInSteps(): boolean {
    return this.#own.publishesInSteps ?? false;
  }

  get isStarting(): boolean {
    return this.#own.isStarting ?? false;
  }

  countSubscriber(kind: TopicKind, name: string, by: number): void {
    this.#own.countSubscriber?.(kind, name, by);
  }

  whenCounted(): Promise<void> | undefined {
    return this.#own.whenCounted?.();
  }

  authenticate(user: string, password: string): Promise<Caller> {
    return this.#own.authenticate(user, password);
  }

  mayRead(caller: Caller, key?: Uint8Array, database?: number): boolean {
    return this.#own.mayRead(caller, key, database);
  }

  channelsOf(caller: Caller, access: 'read' | 'write'): readonly Uint8Array[] {
    return this.#own.channelsOf?.(caller, access) ?? (this.mayRead(caller) ? ALL_CHANNELS : []);
  }

  requireAdmin(caller: Caller): void {
    this.#own.requireAdmin?.(caller);
  }

  isAdmin(caller: Caller): boolean {
    return this.#own.isAdmin?.(caller) ?? true;
  }

  tokenOf(caller: Caller): string | undefined {
    return this.#own.tokenOf?.(caller);
  }

  killScripts(): Promise<boolean> {
    return this.#own.killScripts?.() ?? Promise.resolve(false);
  }

  get anonymous(): Caller | undefined {
    return this.#own.anonymous;
  }

  get ownCaller(): Caller | undefined {
    return this.#own.ownCaller;
  }

  get node(): number {
    return this.#own.node;
  }

  get keyCount(): number {
    return this.#own.keyCount;
  }

  countsIn(database: number): DatabaseSize {
    return this.#own.countsIn?.(database) ?? (database === 0 ? this.#own : { keyCount: 0 });
  }

  get replicas(): number {
    return this.#own.replicas ?? 0;
  }

  otherNodes(): ReturnType<Backend['otherNodes']> {
    return this.#own.otherNodes?.() ?? [];
  }

  get limits(): Backend['limits'] {
    return this.#own.limits;
  }

  get stats(): Backend['stats'] {
    return this.#own.stats;
  }

  resetStats(): void {
    this.#own.resetStats?.();
  }

  get eventFlags(): string {
    return this.#own.eventFlags;
  }

  setEventFlags(flags: string, caller: Caller): Promise<void> {
    return this.#own.setEventFlags(flags, caller);
  }

  get isCutOff(): boolean {
    return this.#own.isCutOff;
  }

  get masterNames(): readonly string[] {
    return this.#own.masterNames ?? [];
  }

  get stepTimeoutMs(): number | undefined {
    return this.#own.stepTimeoutMs;
  }

  get receipts(): Backend['receipts'] {
    return this.#own.receipts;
  }

  get master(): Backend['master'] {
    return this.#own.master;
  }

  async findMaster(name: string): Promise<boolean> {
    return this.#own.findMaster?.(name) ?? this.hasLeader;
  }

  async failOver(): Promise<void> {
    if (this.#own.failOver !== undefined) return this.#own.failOver();
    throw new DleError('DLE_TRANSFER_FAILED', 'this server cannot name another master');
  }

  problem(isCheck?: boolean): ReturnType<Backend['problem']> {
    return this.#own.problem?.(isCheck);
  }

  get hasLeader(): boolean {
    return this.#own.hasLeader ?? true;
  }

  get leaderTerm(): number {
    return this.#own.leaderTerm ?? 0;
  }

  get isLeaderBusy(): boolean {
    return this.#own.isLeaderBusy ?? false;
  }

  endpoints(): ReturnType<Backend['endpoints']> {
    return this.#own.endpoints();
  }
}
