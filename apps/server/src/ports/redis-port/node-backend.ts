import { type Clock, DleError, type Logger } from '@dle/common';
import { EMPTY_BYTES } from '@dle/common/internal';
import type { Address, Admission } from '@dle/net';
import type { Command, Following, QueuedCall, TopicKind, Watch } from '@dle/redis';
import { errorReply } from '@dle/redis';
import { type Backend, CLIENT_LEFT, type DatabaseSize } from '@dle/redis/internal';
import { isServed } from '../../base/shared/cluster-version.js';
import { unavailable } from '../../base/shared/errors.js';
import { RETRY_MS } from '../../base/shared/waits.js';
import type { MasterQuestion } from '../../cluster/leader/master-keeper.js';
import { waitForReadIndex } from '../../cluster/leader/read-index.js';
import type { Peer } from '../../cluster/peers/peer.js';
import type { Availability } from '../../cluster/raft/availability.js';
import type { Consensus } from '../../cluster/raft/raft-runner.js';
import type { Access, Caller, ReadableState } from '../../state/access/access.js';
import type { Permissions } from '../../state/access/permissions.js';
import { type ObservedKeys, onlyKey } from '../../state/feed/observed-keys.js';
import type { Subscription, SubscriptionComponents } from '../../state/feed/subscription.js';
import { eventFlagsIn } from '../../state/records/key-events.js';
import { databaseKey } from '../../state/records/system-keys.js';
import { killScripts } from '../api/busy-leader.js';
import type { CallRouter } from '../redis-calls/call-router.js';
import { CommandRunner, type CommandRunnerComponents } from '../redis-calls/command-runner.js';
import { followKeys } from './changed-keys.js';
import { PeerQuestions } from './peer-questions.js';

/** A restarted node looks for the master only this long, because the other sentinels know it. */
const RETURNING_SENTINEL_MS = 150;
const ALL_CHANNELS = [EMPTY_BYTES];

export interface NodeBackendComponents extends CommandRunnerComponents, SubscriptionComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly access: Access;
  readonly admission: Admission;
  readonly commands: CallRouter;
  readonly availability: Availability;
  readonly observed: ObservedKeys;
  readonly consensus: () => Consensus | undefined;
  /** The applied state. Undefined while the node has no open store. */
  readonly state: () => ReadableState | undefined;
  /** Until the node knows if clients need a token, the port exchanges nothing with peers. */
  readonly knowsAccess: () => boolean;
}

export interface NodeBackendOptions {
  readonly id: number;
  /** Where clients reach the Redis port of this node. */
  readonly own: Address;
  readonly redisVersion: string;
  readonly redisMasterNames: readonly string[];
  readonly stepTimeoutMs: number;
  /** The subscription to the feed that runs while clients have subscribed to keyspace events. */
  readonly events: Pick<Subscription, 'start' | 'stop'>;
}

/** The store of a node and its cluster, as `@dle/redis` sees them. */
export class NodeBackend implements Omit<Backend, 'provides'> {
  readonly publishesInSteps = true;
  readonly node: number;
  readonly redisVersion: string;
  readonly masterNames: readonly string[];
  readonly stepTimeoutMs: number;
  readonly receipts: Backend['receipts'];
  readonly #components: NodeBackendComponents;
  readonly #options: NodeBackendOptions;
  readonly #waitMs: number;
  readonly #runner: CommandRunner;
  readonly #questions: PeerQuestions;
  /**
   * The number of rejected connections at the last `resetStats`. The metric itself is not reset.
   */
  #rejectedBefore = 0;
  #hasStarted = false;

  constructor(components: NodeBackendComponents, options: NodeBackendOptions) {
    this.#components = components;
    this.#options = options;
    this.#waitMs = components.waits.answerMs;
    this.#runner = new CommandRunner(components);
    this.#questions = new PeerQuestions(
      () => (components.knowsAccess() ? components.consensus()?.transport : undefined),
      this.#waitMs,
    );
    this.node = options.id;
    this.redisVersion = options.redisVersion;
    this.masterNames = options.redisMasterNames;
    this.stepTimeoutMs = options.stepTimeoutMs;
    this.receipts = components.receipts;
  }

  get anonymous(): Caller | undefined {
    const { access } = this.#components;
    return access.isOn ? undefined : access.callerWith(undefined);
  }

  get ownCaller(): Caller {
    return this.#components.access.member;
  }

  get isCutOff(): boolean {
    return this.#components.availability.isCutOff;
  }

  get hasLeader(): boolean {
    return this.#components.availability.hasLeader;
  }

  get leaderTerm(): number {
    return this.#runner.leaderTerm();
  }

  problem(): ReturnType<Availability['problem']> {
    return this.#components.availability.problem();
  }

  get master(): Backend['master'] {
    return this.#components.consensus()?.master.known;
  }

  async findMaster(name: string): Promise<boolean> {
    if (this.isLeaderBusy && this.master !== undefined) return true;
    const isReturning = this.#components.availability.isReturning;
    const waitMs = isReturning ? RETURNING_SENTINEL_MS : this.#waitMs;
    // A leader that is too slow to answer has not changed the master either.
    return this.#withLeader(() => this.askForMaster({ name }), waitMs).then(
      () => true,
      () => this.hasLeader,
    );
  }

  async failOver(): Promise<void> {
    await this.askForMaster({ failsOver: true });
  }

  async askForMaster(question: MasterQuestion): Promise<unknown> {
    const master = this.#components.consensus()?.master;
    if (master !== undefined) return master.ask(question);
    throw unavailable('the node is starting, and has not joined its cluster; try again');
  }

  get isLeaderBusy(): boolean {
    const consensus = this.#components.consensus();
    return consensus?.transport.peer(consensus.raft.core.leader)?.isBusy === true;
  }

  run(...[steps, options, done]: Parameters<Backend['run']>): void {
    if (!this.isStarting) {
      this.#runner.run(steps, options, done);
      return;
    }
    const { leaderTerm } = this;
    const fail = (thrown: unknown): void =>
      done(steps.map(() => errorReply(DleError.from(thrown))));
    this.#catchUp(this.#components.waits.leaderMs).then(() => {
      if (leaderTerm !== this.leaderTerm && options.isGone?.()) fail(CLIENT_LEFT);
      else this.#runner.run(steps, options, done);
    }, fail);
  }

  enqueue(
    ...[steps, options, done, after]: Parameters<Backend['enqueue']>
  ): QueuedCall | undefined {
    if (!this.isStarting) return this.#runner.run(steps, options, done, after);
    this.run(steps, options, done);
    return undefined;
  }

  watch(keys: readonly Uint8Array[], caller: object, database: number = 0): Promise<Watch> {
    return this.#withLeader(() =>
      this.#components.commands.reads.watch(keys, caller as Caller, database),
    );
  }

  observe(...[key, database, changed, pending]: Parameters<Backend['observe']>): Watch {
    const follow = (): void => {
      pending?.();
      this.#runner.flush();
    };
    return this.#components.observed.observe(onlyKey(databaseKey(database, key)), changed, follow);
  }

  follow(changed: Parameters<typeof followKeys>[1]): Following {
    return followKeys(this.#components, changed, () => this.#catchUp(this.#waitMs, true));
  }

  tokenOf(caller: object): string | undefined {
    return (caller as Caller).tokenId;
  }

  isAdmin(caller: object): boolean {
    return this.#allows(caller, (permissions) => permissions.allows('admin'));
  }

  requireAdmin(caller: object): void {
    const { access, state } = this.#components;
    if (!access.isOn) return;
    const applied = state();
    if (applied === undefined) throw unavailable('the node is opening its data; try again');
    (caller as Caller).check(applied, (permissions) => permissions.require('admin'));
  }

  async killScripts(): Promise<boolean> {
    const consensus = this.#components.consensus();
    return consensus !== undefined && killScripts(consensus);
  }

  mayRead(caller: object, key?: Uint8Array, database?: number): boolean {
    const { access, state } = this.#components;
    if (!access.isOn) return true;
    // While the node has no open store, the token still counts as valid, but no key may be read.
    if (state() === undefined) return key === undefined;
    return this.#allows(caller, (role) => {
      const permissions = role.in(database);
      if (key === undefined) return permissions.usesDatabase;
      return permissions.allowsKey('read', key, 0, key.length);
    });
  }

  channelsOf(caller: object, verb: 'read' | 'write'): readonly Uint8Array[] {
    const { access, state } = this.#components;
    if (!access.isOn) return ALL_CHANNELS;
    const applied = state();
    // Messages need no store, and go on while the node replaces it.
    const role = applied ? (caller as Caller).roleIn(applied) : (caller as Caller).lastRole;
    return role?.channels(verb) ?? [];
  }

  #allows(caller: object, test: (permissions: Permissions) => boolean): boolean {
    const { access, state } = this.#components;
    if (!access.isOn) return true;
    const applied = state();
    const role = applied && (caller as Caller).roleIn(applied);
    return role !== undefined && test(role);
  }

  /** Until a new node has caught up, it has no configuration, or one from before an upgrade. */
  get isStarting(): boolean {
    // The result is cached, because a node that is replacing its data has no configuration.
    this.#hasStarted ||= isServed(
      this.#components.consensus()?.raft.core.configuration?.configuration,
    );
    return !this.#hasStarted;
  }

  countSubscriber(kind: TopicKind, name: string, by: number): void {
    const { subscribers } = this.#components.commands.members;
    subscribers.change(kind, name, by);
    if (subscribers.hasOwnEvents) this.#options.events.start();
    else this.#options.events.stop();
  }

  whenCounted(): Promise<void> | undefined {
    return this.#components.commands.members.subscribers.whenShared();
  }

  close(): void {
    this.#runner.close();
    this.#options.events.stop();
  }

  ask(question: Command, node?: number): Promise<readonly Command[]> {
    return this.#questions.ask(question, node);
  }

  publish(request: Command, channel: Uint8Array, isSharded: boolean): Promise<readonly Command[]> {
    const { subscribers } = this.#components.commands.members;
    return this.#questions.askSome(request, (peers) =>
      subscribers.receiversAmong(peers, channel, isSharded),
    );
  }

  tell(question: Command): void {
    this.#questions.tell(question);
  }

  catchUp(): Promise<number> {
    return this.#catchUp(this.#waitMs);
  }

  #catchUp(waitMs: number, byLease: boolean = false): Promise<number> {
    return this.#withLeader(async () => {
      const consensus = this.#components.consensus();
      if (consensus === undefined) {
        throw unavailable('the node is starting, and has not joined its cluster; try again');
      }
      const { raft } = consensus;
      const level = raft.isLeader ? 'linearizable' : 'follower';
      const index = await waitForReadIndex(raft, byLease ? 'followerLease' : level);
      this.#components.availability.caughtUp(consensus);
      return index;
    }, waitMs);
  }

  /** Authenticates with a token as the password. The user name does not affect the permissions. */
  async authenticate(user: string, password: string): Promise<Caller> {
    const { access, state } = this.#components;
    if (!access.isOn && user !== 'default') {
      throw new DleError('DLE_UNAUTHENTICATED', 'this cluster has no tokens');
    }
    const caller = access.callerWith(password);
    // This node may not have applied the entry that added the token yet.
    const before = state();
    const isBehind = before === undefined || (access.isOn && !access.knows(caller.hash, before));
    if (isBehind) await this.catchUp();
    const applied = state();
    if (applied === undefined) throw unavailable('the node is opening its data; try again');
    caller.check(applied, (permissions) => {
      caller.lastRole = permissions;
    });
    return caller;
  }

  get keyCount(): number {
    return this.#components.consensus()?.replica.counts.keys ?? 0;
  }

  countsIn(database: number): DatabaseSize {
    const consensus = this.#components.consensus();
    if (consensus === undefined) return { keyCount: 0 };
    const { counts } = consensus.replica;
    return {
      keyCount: counts.keyCount(database),
      expiring: counts.expiring(consensus.coordinator.ownTime().now, database),
    };
  }

  get replicas(): number {
    const configuration = this.#components.consensus()?.raft.core.configuration?.configuration;
    return Math.floor((configuration?.voters.length ?? 0) / 2);
  }

  otherNodes(): ReturnType<Backend['otherNodes']> {
    const peers = [...(this.#components.consensus()?.transport.peers ?? [])];
    return peers.map(({ member, isAnswering }) => ({ node: member.id, isAnswering }));
  }

  get limits(): NonNullable<Backend['limits']> {
    const { maxConnections, memory } = this.#components.admission;
    return { clients: maxConnections, clientBytes: memory.maxBytes };
  }

  get stats(): NonNullable<Backend['stats']> {
    const { consensus, admission } = this.#components;
    const { coordinator, replica } = consensus() ?? {};
    const { hits = 0, misses = 0, expiredKeys = 0 } = coordinator?.keyStats ?? {};
    return {
      hits,
      misses,
      expiredKeys,
      rejectedConnections: this.#rejected - this.#rejectedBefore,
      scripts: replica?.counts.scripts,
      clientBytes: admission.memory.usedBytes,
    };
  }

  resetStats(): void {
    this.#components.consensus()?.coordinator.keyStats.reset();
    this.#rejectedBefore = this.#rejected;
  }

  get #rejected(): number {
    return (
      this.#components.admission.ports.find(({ name }) => name === 'redis')?.refused.limit ?? 0
    );
  }

  get eventFlags(): string {
    const state = this.#components.state();
    return state === undefined ? '' : eventFlagsIn(state);
  }

  setEventFlags(flags: string, caller: object): Promise<void> {
    return this.#withLeader(() =>
      this.#components.commands.leader.setEventFlags(flags, caller as Caller),
    );
  }

  endpoints(): ReturnType<Backend['endpoints']> {
    const { raft, transport } = this.#components.consensus() ?? {};
    // A connected leader counts even if it is silent: it may be busy, and is replaced if it hangs.
    const answers = ({ isAnswering, reachable, member }: Peer): boolean =>
      isAnswering || (reachable && member.id === raft?.core.leader);
    const peers = [...(transport?.peers ?? [])];
    const others = peers
      .filter(answers)
      .flatMap(({ redisAddress, member, report }) =>
        redisAddress
          ? { ...redisAddress, node: member.id, isFailing: !report?.health?.canLead }
          : [],
      );
    const silent = peers.filter(({ isSilent }) => isSilent).map(({ member }) => member.id);
    return { own: this.#options.own, others, silent };
  }

  /** Retries a call that may safely run twice, until there is a leader or the time is over. */
  #withLeader<T>(
    call: () => Promise<T>,
    waitMs: number = this.#components.waits.leaderMs,
  ): Promise<T> {
    const { clock, patientClock } = this.#components;
    return new Promise((resolve, reject) => {
      let failure: DleError | undefined;
      let isOver = false;
      const cancel = patientClock.setTimer(() => {
        isOver = true;
        reject(failure ?? unavailable('the leader does not answer; try again'));
      }, waitMs);
      const attempt = async (): Promise<void> => {
        if (isOver) return;
        try {
          resolve(await call());
        } catch (thrown) {
          const error = DleError.from(thrown);
          if (failure?.effect !== 'unknown') failure = error;
          if (error.retryable || error.effect === 'unknown') {
            clock.setTimer(attempt, RETRY_MS);
            return;
          }
          reject(error);
        }
        cancel();
      };
      void attempt();
    });
  }
}
