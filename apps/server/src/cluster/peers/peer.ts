import { type Clock, DleError, type Logger } from '@dle/common';
import type { FaultLog } from '@dle/common/internal';
import {
  type Address,
  type Hello,
  parseAddress,
  type Rpc,
  type RpcHandler,
  TcpClient,
} from '@dle/net';
import { laneTiming } from '@dle/net/internal';
import { FIRST_CLUSTER_VERSION } from '@dle/protocol/internal';
import { outdated } from '../../base/shared/cluster-version.js';
import type { Member } from '../../base/shared/member.js';
import type { IdentifyComponents } from './identify.js';
import { wipedAdvice } from './identity-conflicts.js';
import { type PeerReport, Probe } from './probe.js';

/**
 * A connection for one kind of traffic. Separate connections keep heartbeats and client requests
 * from waiting behind megabytes of log entries.
 */
export type Lane =
  'control' | 'log' | 'forward' | typeof SNAPSHOT_LANE | typeof BUSY_HEARTBEAT_LANE;

const LANES: readonly Lane[] = ['control', 'log', 'forward'];

/** Lane that is open only during the transfer of a snapshot. */
export const SNAPSHOT_LANE = 'snapshot';

/** Lane that the heartbeat thread opens. Each message on it says that its sender is busy. */
export const BUSY_HEARTBEAT_LANE = 'beat';

/** How often the error of a failing connection is checked, in milliseconds. */
const CHECK_MS = 1_000;

/** The connections from this node to one other member. */
export class Peer {
  readonly member: Member;
  readonly #lanes: ReadonlyMap<Lane, TcpClient>;
  #addresses: readonly string[];
  readonly #newClient: (lane: Lane) => TcpClient;
  readonly #probe: Probe;
  readonly #logger: Logger;
  readonly #faults: FaultLog;
  readonly #refused: (reason: DleError) => void;
  readonly #clusterVersion: () => number;
  /** The open connections on which nothing is sent, with the reason. */
  readonly #unusable = new Map<Rpc, DleError>();
  /** The client of the last snapshot. */
  #snapshotClient: TcpClient | undefined;
  readonly #clock: Clock;
  readonly #busyHeartbeatValidMs: number;
  #busyHeartbeatAt = Number.NEGATIVE_INFINITY;
  #losses = 0;
  #hasFailedToConnect = false;
  #unansweredSince: number | undefined;
  #forwardOpenedAt = Number.POSITIVE_INFINITY;

  constructor(
    components: IdentifyComponents & {
      readonly handler: RpcHandler;
      /**
       * Shared by all members. All lanes of a member fail for the same reason, which is logged
       * once.
       */
      readonly faults: FaultLog;
    },
    options: {
      readonly member: Member;
      readonly hello: (lane: Lane) => Hello;
      readonly connectTimeoutMs: number;
      /** See `Waits`. */
      readonly busyHeartbeatValidMs: number;
      /** Called with the reason each time the member refuses the connection of this node. */
      readonly refused: (reason: DleError) => void;
      /** Called when the connection of the lane `control` is lost. */
      readonly lost: () => void;
      /** Called with each result of the probe. */
      readonly probed: (peer: Peer) => void;
      /** The cluster version that the member must support. */
      readonly clusterVersion: () => number;
    },
  ) {
    const { member, hello, connectTimeoutMs, refused } = options;
    const { handler } = components;
    this.member = member;
    this.#refused = refused;
    this.#clock = components.clock;
    this.#busyHeartbeatValidMs = options.busyHeartbeatValidMs;
    this.#clusterVersion = options.clusterVersion;
    this.#logger = components.logger;
    this.#faults = components.faults;
    this.#addresses = [member.address];
    this.#probe = new Probe({
      clock: components.clock,
      rpc: () => this.rpc('control'),
      probed: () => {
        if (this.isAnswering) this.#unansweredSince = undefined;
        else this.#unansweredSince ??= this.#clock.now();
        options.probed(this);
      },
    });
    // Messages can arrive together with the welcome, before `#check` has examined it.
    const checkedHandler: RpcHandler = {
      ...handler,
      message: (control, raw, rpc) => {
        const isMember = rpc.welcome.instance === member.instance;
        if (isMember && !this.#unusable.has(rpc) && !this.#outdated(rpc))
          handler.message?.(control, raw, rpc);
      },
    };
    this.#newClient = (lane) => {
      const client = new TcpClient(
        { ...components, handler: checkedHandler },
        {
          addresses: this.#addresses,
          hello: () => ({ ...hello(lane), target: member.id }),
          ...laneTiming(connectTimeoutMs),
        },
      );
      client.onConnected((rpc) => this.#check(rpc));
      return client;
    };
    const open = (lane: Lane): [Lane, TcpClient] => {
      const client = this.#newClient(lane);
      // Reported at once: a node that is no longer wanted must not take part in an election.
      client.onFailed(({ cause }) => {
        if (cause instanceof DleError) this.#refused(cause);
      });
      client.onDisconnected(() => void this.#reportErrors(client));
      if (lane === 'control') {
        client.onConnected(() => {
          this.#hasFailedToConnect = false;
          this.#probe.ask();
        });
        client.onFailed(() => {
          this.#hasFailedToConnect = true;
        });
        client.onDisconnected(() => this.#losses++);
        client.onDisconnected(options.lost);
        client.onDisconnected(() => this.#probe.ask());
      }
      if (lane === 'forward') {
        client.onConnected(() => {
          this.#forwardOpenedAt = this.#clock.now();
          if (this.reachable) this.#probe.ask();
        });
        client.onDisconnected(() => {
          this.#forwardOpenedAt = Number.POSITIVE_INFINITY;
        });
      }
      void this.#reportErrors(client);
      return [lane, client];
    };
    this.#lanes = new Map(LANES.map(open));
  }

  /** Returns the open connection of a lane, or undefined if there is none. */
  rpc(lane: Lane): Rpc | undefined {
    const rpc = this.#lanes.get(lane)?.rpc;
    return this.#unusable.size > 0 && rpc && this.#unusable.has(rpc) ? undefined : rpc;
  }

  /** Sends the messages that Raft has buffered in this turn. */
  flush(): void {
    this.rpc('log')?.flush();
    this.rpc('control')?.flush();
  }

  /** Opens a separate connection for a snapshot. The caller closes it. */
  openForSnapshot(): TcpClient {
    this.#snapshotClient = this.#newClient(SNAPSHOT_LANE);
    return this.#snapshotClient;
  }

  /**
   * To be called for each busy heartbeat of the member. It keeps the silent lanes from timing out.
   */
  heardBusyHeartbeat(): void {
    this.#busyHeartbeatAt = this.#clock.now();
    for (const rpc of this.#rpcs()) rpc.markAlive();
  }

  /** Gives the pending requests more time, because a step has held them up for `ms`. */
  extendTimeouts(ms: number): void {
    this.#probe.excuse(ms);
    for (const rpc of this.#rpcs()) rpc.extendTimeouts(ms);
  }

  /** Whether a step blocks the member, or has done so a moment ago. */
  get isBusy(): boolean {
    return this.#clock.now() - this.#busyHeartbeatAt < this.#busyHeartbeatValidMs;
  }

  /** The addresses of the member, with the last known address first. */
  get addresses(): readonly string[] {
    return this.#addresses;
  }

  /** How often the connection of the lane `control` was lost. */
  get losses(): number {
    return this.#losses;
  }

  /**
   * Connects to `address`, to which the member has moved, and still tries the configured address.
   */
  addAddress(address: string): void {
    if (this.#addresses.includes(address)) return;
    this.#addresses = [address, this.member.address];
    for (const client of this.#lanes.values()) client.setAddresses(this.#addresses);
  }

  /** Whether the member was found at another address than the configured one. */
  get hasMoved(): boolean {
    return this.#addresses[0] !== this.member.address;
  }

  get reachable(): boolean {
    return this.rpc('control') !== undefined;
  }

  /**
   * Whether the member answers, now or after its step. A member that hangs is noticed within about
   * a second.
   */
  get isAnswering(): boolean {
    return this.reachable && (this.#probe.isAnswering || this.isBusy);
  }

  /** Whether the member neither answers nor refuses connections: it hangs, or the network does. */
  get isSilent(): boolean {
    if (this.reachable) return !this.isAnswering;
    return !this.isBusy && this.#lanes.get('control')?.lastError?.code === 'DLE_TIMEOUT';
  }

  /** Whether the member refuses new connections. A connection that was reset does not count. */
  get isDown(): boolean {
    return this.#hasFailedToConnect && !this.isBusy && !this.isSilent;
  }

  /** For how long `isAnswering` has been false, in milliseconds. */
  get unansweredMs(): number {
    const now = this.#clock.now();
    return this.isAnswering ? 0 : now - (this.#unansweredSince ?? now);
  }

  /** Where clients reach the Redis port of the member. Undefined if it has reported none. */
  get redisAddress(): Address | undefined {
    const { redisAddress, redisPort: port } = this.report ?? {};
    if (port === undefined) return undefined;
    if (redisAddress !== undefined) return parseAddress(redisAddress);
    return { host: parseAddress(this.member.address).host, port };
  }

  /** Asks for a new `report` at once. */
  probe(): void {
    this.#probe.ask();
  }

  /** The last answer of the member to the probe. It is kept while the member does not answer. */
  get report(): PeerReport | undefined {
    return this.#probe.report;
  }

  /**
   * Whether `report` was requested after the lane `forward` connected, and so is not from an
   * earlier process of the member.
   */
  get isReportCurrent(): boolean {
    const { report } = this.#probe;
    return report !== undefined && report.askedAt >= this.#forwardOpenedAt;
  }

  /** The highest cluster version that the member supports. Undefined while it is not connected. */
  get newestVersion(): number | undefined {
    const rpc = this.#lanes.get('control')?.rpc;
    return rpc && (rpc.welcome.level ?? FIRST_CLUSTER_VERSION);
  }

  /** Checks the open connections again after the cluster version may have changed. */
  review(): void {
    for (const { rpc } of this.#lanes.values()) if (rpc !== undefined) this.#check(rpc);
  }

  /** Describes the member and why it cannot be reached. Undefined if it is reachable. */
  get absence(): string | undefined {
    if (this.reachable) return undefined;
    const { id, address } = this.member;
    const { rpc, lastError } = this.#lanes.get('control')!;
    const refusal = (rpc && this.#unusable.get(rpc)) ?? lastError?.cause;
    const says = refusal instanceof DleError ? ` (${refusal.message})` : '';
    return `node ${id} at ${address}${says}`;
  }

  async close(): Promise<void> {
    this.#probe.close();
    await Promise.all([...this.#lanes.values()].map((client) => client.close()));
  }

  #rpcs(): readonly Rpc[] {
    return [...this.#lanes.values(), this.#snapshotClient].flatMap((client) => client?.rpc ?? []);
  }

  /** Reports why the connection fails, until it is open. The client reconnects by itself. */
  async #reportErrors(client: TcpClient): Promise<void> {
    for (;;) {
      try {
        await client.connect({ timeoutMs: CHECK_MS });
        return;
      } catch (thrown) {
        const { code, message } = DleError.from(thrown);
        if (code === 'DLE_CLOSED') return;
        this.#logger.debug({ peer: this.member.id, code }, message);
      }
    }
  }

  /** Checks identity and cluster version of the node that has accepted the connection. */
  #check(rpc: Rpc): void {
    const { id } = this.member;
    const subject = `node ${id}`;
    const conflict = this.#identityConflict(rpc);
    // The connection to an outdated member stays open. It closes when the member restarts, and the
    // member is then checked again.
    const error = conflict ?? this.#outdated(rpc) ?? this.#unusable.get(rpc);
    if (error !== undefined) this.#setUnusable(rpc, error);
    if (error === undefined) this.#faults.end(subject);
    else this.#faults.report(subject, error.message, error, { peer: id });
    if (conflict !== undefined) rpc.close(conflict);
  }

  #setUnusable(rpc: Rpc, refusal: DleError): void {
    if (!this.#unusable.has(rpc)) void rpc.gone.then(() => this.#unusable.delete(rpc));
    this.#unusable.set(rpc, refusal);
  }

  #outdated({ welcome }: Rpc): DleError | undefined {
    return outdated(this.member.id, welcome.level, this.#clusterVersion());
  }

  #identityConflict({ welcome }: Rpc): DleError | undefined {
    const { id, instance, address } = this.member;
    if (welcome.instance === instance) return undefined;
    const message =
      `node ${id} at ${address} answers with another data directory ` +
      `(instance ${welcome.instance}, not ${instance}) and is ignored. ${wipedAdvice(id)}`;
    return new DleError('DLE_WIPED_MEMBER', message);
  }
}
