import { resolve } from 'node:path';
import { DleError, silentLogger, systemClock, systemRandom } from '@dle/common';
import { type Address, formatAddress, TcpServer } from '@dle/net';
import type { NodeStatus } from '@dle/protocol';
import { NodeVfs } from '@dle/storage/internal';
import { Usage } from '../base/metrics/usage.js';
import { refuseOpenAccess } from '../base/security/open-access.js';
import { unavailable } from '../base/shared/errors.js';
import { refuseNestedNode } from '../cluster/data/nested-node.js';
import type { OpenedReplica } from '../cluster/data/open-replica.js';
import { findCluster } from '../cluster/formation/find-cluster.js';
import { replaceLostMember } from '../cluster/membership/replace-lost-member.js';
import { startHeartbeatWorker } from '../cluster/peers/busy-heartbeats/start-worker.js';
import type { NodeInfo } from '../cluster/peers/identify.js';
import { Roster } from '../cluster/peers/roster.js';
import { Availability } from '../cluster/raft/availability.js';
import { transferBeforeStop } from '../cluster/raft/leadership-transfer.js';
import type { Consensus } from '../cluster/raft/raft-runner.js';
import { ErrorMapper } from '../cluster/repair/error-mapper.js';
import { ClientApi, type ClientApiComponents } from '../ports/api/client-api.js';
import { DirectoryConsole } from '../ports/http/directory-console.js';
import type { MonitoredNode } from '../ports/http/monitoring.js';
import { CallRouter } from '../ports/redis-calls/call-router.js';
import { CommandRunner } from '../ports/redis-calls/command-runner.js';
import { Redelivery } from '../ports/redis-calls/redelivery.js';
import { PeerQuestions } from '../ports/redis-port/peer-questions.js';
import { RedisService } from '../ports/redis-port/redis-service.js';
import { replacement } from '../state/records/membership.js';
import { ClusterMember } from './cluster-member.js';
import { DirectoryPort } from './directory-port.js';
import { CLOSING_STEPS, type ClosingStep, Life } from './life.js';
import { NodeAcceptor } from './node-acceptor.js';
import { type NodeData, openData } from './node-data.js';
import { type NodeServices, openServices } from './node-services.js';
import { type NodeInternals, NodeState } from './node-state.js';
import {
  isHolder,
  type LowerLimits,
  type NodeComponents,
  type NodeOptions,
  type ResolvedOptions,
  resolveOptions,
} from './options.js';
import { nodeStatus } from './status.js';

/**
 * Starts a node: opens its data directory, listens, and forms, joins or rejoins its cluster. If the
 * data is damaged and other members can repair it, the node listens and waits for the repair.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`, `DLE_LOCKED`, `DLE_ADDRESS_IN_USE`, `DLE_FORMAT`,
 *   `DLE_IO`, `DLE_CORRUPT` (damaged, and no other member has the data)
 */
export async function createNode(
  options?: NodeOptions | null,
  components?: Partial<NodeComponents> | null,
): Promise<DleNode> {
  const { clock, random, logger, ...rest } = components ?? {};
  return DleNode.start(resolveOptions(options), {
    ...rest,
    clock: clock ?? systemClock,
    random: random ?? systemRandom,
    logger: logger ?? silentLogger,
  });
}

/** A node that runs in this process. */
export class DleNode {
  #options: ResolvedOptions;
  readonly #components: NodeComponents;
  readonly #data: NodeData;
  readonly #services: NodeServices;
  readonly #state: NodeState;
  readonly #acceptor: NodeAcceptor;
  readonly #api: ClientApi;
  readonly #server: TcpServer;
  readonly #openRedisPort: () => Promise<RedisService | undefined>;
  readonly #monitored: Pick<MonitoredNode, 'usage' | 'commands' | 'slowCalls' | 'availability'>;
  #redis: RedisService | undefined;
  #console: DirectoryConsole | undefined;
  readonly #startedAt: number;
  /**
   * Aborts while the node stops, once it has transferred the leadership or has given up on that.
   */
  readonly #stopping: AbortController;
  #joining: Promise<void> = Promise.resolve();
  #closing: Promise<void> | undefined;
  readonly #closed: PromiseWithResolvers<void> = Promise.withResolvers();
  /** What the node does in each closing step. */
  readonly #closingSteps: Readonly<Record<ClosingStep, () => unknown>>;

  /** Resolves when the node has closed. Rejects with the error that forced it to stop. */
  readonly closed: Promise<void> = this.#closed.promise;

  /** Applications call `createNode`. @internal */
  static async start(
    options: ResolvedOptions,
    components: NodeComponents & LowerLimits,
  ): Promise<DleNode> {
    // Resolved once, because the working directory of the process can change.
    const directory = resolve(options.dataDir, `node-${options.id}`);
    // An injected file system has no folders that people have restored or moved.
    const isReal = components.vfs === undefined;
    if (isReal) await refuseNestedNode(components.logger, directory);
    refuseOpenAccess(options);
    const {
      directoryPort = isReal ? await DirectoryPort.takeOver(components, directory) : undefined,
    } = components;
    try {
      return await DleNode.#startIn(directory, options, { ...components, directoryPort });
    } catch (thrown) {
      await directoryPort?.release();
      throw thrown;
    }
  }

  static async #startIn(
    directory: string,
    options: ResolvedOptions,
    components: NodeComponents & LowerLimits,
  ): Promise<DleNode> {
    const { vfs = new NodeVfs() } = components;
    const { id, host, port, advertise } = options;
    const roster = new Roster();
    const services = await openServices(components, options, roster);
    const { sockets = services.credentials.sockets } = components;
    // A real thread can use only the network of this machine, not injected sockets.
    const { startBeatThread = components.sockets ? undefined : startHeartbeatWorker } = components;
    const parts = { ...components, startBeatThread, ...(sockets && { sockets }) };
    const life = new Life(components);
    const stopping = new AbortController();
    const { metrics, busy, feed } = services;
    const data = openData(
      { ...parts, vfs, life, roster, metrics, busy, feed },
      options,
      directory,
      stopping.signal,
    );
    // A node with damaged data listens as well, to answer clients and members while it waits.
    const instance = await data.instance.catch(async (thrown: unknown) => {
      await services.close();
      throw thrown;
    });
    const self = { id, instance, address: advertise ?? formatAddress({ host, port }) };
    const state = new NodeState(life, roster, self, services);
    state.requests = metrics.requests;
    state.maxConnections = services.admission.maxConnections;
    state.http = services.monitoring?.address;
    const node = new DleNode(options, parts, data, services, state, stopping);
    try {
      await node.#listen();
      return node;
    } catch (thrown) {
      await node.close();
      throw thrown;
    }
  }

  private constructor(
    options: ResolvedOptions,
    components: NodeComponents,
    data: NodeData,
    services: NodeServices,
    state: NodeState,
    stopping: AbortController,
  ) {
    this.#options = options;
    this.#components = components;
    this.#data = data;
    this.#services = services;
    this.#state = state;
    this.#stopping = stopping;
    this.#startedAt = components.clock.now();
    const { access, admission, credentials, metrics, turns } = services;
    const usage = new Usage({
      clock: components.clock,
      latency: metrics.latency,
      connections: () => admission.ports.reduce((sum, port) => sum + port.connections, 0),
      unflushedAt: () => state.parts.member?.health.meter.unflushedAt,
      uncommittedAt: () => (state.consensus?.raft.isLeader ? metrics.uncommittedAt : undefined),
      diskFreeBytes: () => data.vfs.freeBytes(data.directory),
    });
    state.freeBytes = () => usage.diskFreeBytes();
    const apiComponents: ClientApiComponents = {
      clock: components.clock,
      replica: () => state.completeReplica,
      consensus: () => state.serving,
      runningConsensus: () => state.consensus,
      openReplica: () => state.openReplica,
      status: () => ({ ...this.status() }),
      usage: () => ({ ...usage.report() }),
      transferLimit: () => state.parts.member?.sender.limit,
      random: components.random,
      logger: components.logger,
      access,
      turns,
      admission: services.admission,
      busy: services.busy,
      patientClock: services.patientClock,
      isLeaderBusy: () => state.isLeaderBusy,
      electionTimeoutMs: options.electionTimeoutMs,
      stepTimeoutMs: options.stepTimeoutMs,
      redisVersion: options.redisVersion,
      metrics: metrics.requests,
      slowLog: services.slowLog,
      errorMapper: new ErrorMapper({
        self: options.id,
        directory: data.directory,
        isHolder: isHolder(components),
        consensus: () => state.consensus,
        noticeDamage: (error) => state.parts.member?.repairs.report(error, 'read') === true,
        isStopping: () => stopping.signal.aborted,
      }),
    };
    const api = new ClientApi(apiComponents, (parts) => new CallRouter(parts));
    this.#api = api;
    const availability = new Availability(services, state);
    const runner = {
      ...components,
      ...services,
      commands: api.commands,
      consensus: () => state.consensus,
    };
    const redelivery = new Redelivery(runner);
    services.leaderTasks.push(() => redelivery.review());
    services.leaderTasks.push(async () => state.consensus?.tokens.review());
    const questions = new PeerQuestions(() => state.consensus?.transport, services.waits.answerMs);
    const slowCalls: MonitoredNode['slowCalls'] = (request) =>
      services.slowLog.askAll(request, (words) => questions.ask(words));
    this.#monitored = { usage, commands: new CommandRunner(runner), slowCalls, availability };
    this.#openRedisPort = () =>
      openRedisPort(components, options, state, { ...services, availability }, api.commands);
    const asked = (caller: NodeInfo, at: string): void => this.#handleCaller(caller, at);
    this.#acceptor = new NodeAcceptor({
      node: state,
      api,
      credentials,
      access,
      availability,
      console: () => this.#console,
      asked,
    });
    const { host, port } = options;
    const server = new TcpServer(
      { ...components, admission, acceptor: this.#acceptor },
      { host, port },
    );
    this.#server = server;
    const isStopping = unavailable('this node is stopping; ask another node');
    this.#closingSteps = {
      answerRedisClients: () => {
        // A snapshot, a repair or a reopening would end the calls in progress. The next start
        // continues each of them.
        state.parts.member?.receiver.refuse();
        state.parts.member?.raftRunner.keepReplica();
        return this.#redis?.finish();
      },
      handOverLeadership: () =>
        state.consensus && transferBeforeStop(components.clock, state.consensus),
      endWaitingRequests: () => {
        stopping.abort();
        state.replica?.ranges.closeAll();
        state.consensus?.polls.close(isStopping);
      },
      // A leader without other voters can still commit the writes that it has accepted.
      finishWrites: () => (isAlone(state.consensus) ? server.close() : api.finishForwarded()),
      stopRaft: () => state.parts.member?.raftRunner.stop(),
      closeServer: async () => {
        // Joining uses the log, so it must end before the log is closed.
        await this.#joining;
        await Promise.all([server.close(), this.#redis?.close(), this.#console?.close()]);
      },
      endSnapshotsAndRepairs: () => state.parts.member?.close(),
      closeData: async () => {
        const opened = await data.first.catch(() => undefined);
        await (state.parts.member?.raftRunner.closeReplica() ?? opened?.replica.close());
      },
      closeIdentityFile: () => state.parts.member?.identity.close(),
      closeServices: () => {
        availability.close();
        return services.close().finally(() => components.directoryPort?.release());
      },
    };
    // Prevents an unhandled rejection in programs that do not use `closed`.
    this.closed.catch((error: DleError) => {
      components.logger.error({ code: error.code }, `the node has stopped: ${error.message}`);
    });
  }

  /** `host:port` at which clients and members reach this node. */
  get address(): string {
    return this.#state.self.address;
  }

  /** The inner state of this node, for simulations. @internal */
  get internals(): NodeInternals {
    return this.#state;
  }

  status(): NodeStatus {
    return nodeStatus(this.#state, this.#components.clock.now() - this.#startedAt);
  }

  /**
   * Stops the node: answers all waiting requests, flushes and closes the log. A leader first
   * transfers leadership, which takes up to seven seconds. Idempotent.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close().then(
      () => this.#closed.resolve(),
      (thrown: unknown) => this.#closed.reject(DleError.from(thrown)),
    );
    return this.#closing;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /**
   * Replaces the member `lost`, whose data is permanently lost, by this new node. Retries until the
   * cluster accepts the change or the node closes.
   */
  async replaceLostMember(lost: number): Promise<void> {
    const { self } = this.#state;
    const endpoints = this.#options.peers
      .map(({ address }) => address)
      .filter((address) => address !== self.address);
    const { token } = this.#services.credentials;
    const { signal } = this.#stopping;
    await replaceLostMember(this.#components, { self, lost, endpoints, token, signal });
  }

  /**
   * Changes the speed of snapshots, and reads the certificate and token files again. The node also
   * reads these files regularly by itself.
   */
  async reload({
    snapshotBytesPerSecond = this.#options.snapshotBytesPerSecond,
  }: Pick<NodeOptions, 'snapshotBytesPerSecond'> = {}): Promise<void> {
    this.#options = { ...this.#options, snapshotBytesPerSecond };
    const limit = this.#state.parts.member?.sender.limit;
    if (limit !== undefined) limit.bytesPerSecond = snapshotBytesPerSecond;
    await this.#services.credentials.reload();
  }

  async #close(): Promise<void> {
    const { life } = this.#state;
    const failures: unknown[] = [];
    for (const step of CLOSING_STEPS) {
      life.enter({ name: 'stopping', step, last: life.last });
      try {
        await this.#closingSteps[step]();
      } catch (thrown) {
        // The later steps free the ports and the directory, also after a failure of the disk.
        failures.push(thrown);
      }
    }
    if (failures.length > 0) throw failures[0];
  }

  async #listen(): Promise<void> {
    const { port } = await this.#server.listen();
    const { host, advertise } = this.#options;
    if (advertise === undefined) this.#state.setAddress(formatAddress({ host, port }));
    const monitored = {
      node: this.#state,
      status: () => this.status(),
      ...this.#monitored,
      certificateExpiresAt: () => this.#services.credentials.expiresAt,
      options: this.#options,
    };
    const { directoryPort } = this.#components;
    if (directoryPort !== undefined) {
      const parts = { ...this.#components, ...this.#services, sockets: directoryPort.here };
      this.#console = new DirectoryConsole(parts, monitored);
    }
    if (directoryPort !== undefined && !isHolder(this.#components)) {
      await this.#server.listenOn(directoryPort, 'directory');
      directoryPort.open(this.#state);
    }
    this.#redis = await this.#openRedisPort();
    const { id, instance, address } = this.#state.self;
    this.#components.logger.info({ id, instance, address }, `listening on ${address}`);
    this.#services.monitoring?.serve(monitored);
    const joined = this.#joinCluster({ host, port });
    this.#joining = joined.catch(() => undefined);
    joined.catch((thrown: unknown) => {
      const error = DleError.from(thrown);
      if (error.code !== 'DLE_ABORTED' || !this.#stopping.signal.aborted) this.#fail(error);
    });
  }

  /** Stops the node because of an error that it cannot recover from. */
  #fail(error: DleError): void {
    this.#closed.reject(error);
    void this.close();
  }

  async #joinCluster(listens: Address): Promise<void> {
    const opened = await this.#data.first;
    const { life, roster, self, stored } = this.#state;
    const { directory } = this.#data;
    const { peers, join: joinsOnly, nodes } = this.#options;
    const cluster = await findCluster(this.#components, opened, roster, {
      self,
      directory,
      peers,
      joinsOnly,
      nodes,
      listens,
      adminHashes: this.#services.access.ownHashes,
      signal: this.#stopping.signal,
      nodeInfo: () => this.#state.nodeInfo,
      refused: (reason) => this.#handleRefusal(reason),
      stored: (cluster) => {
        if (cluster !== undefined) life.enter({ name: 'returning', opened, cluster });
        stored.resolve();
      },
      forming: (formation) => life.enter({ name: 'forming', opened, formation }),
      waits: (obstacle) => {
        const { state } = life;
        const refusal = unavailable(obstacle);
        if (state.name === 'returning') life.enter({ ...state, refusal });
      },
    });
    // The closing steps would miss a member that is created now.
    if (life.state.name === 'removed' || this.#state.isStopping) return;
    await this.#startMember(cluster, opened);
  }

  async #startMember(cluster: string, opened: OpenedReplica): Promise<void> {
    const { life, roster, self, parts } = this.#state;
    const { vfs, directory, open } = this.#data;
    const tls = () => this.#services.credentials.forMembers;
    const member = new ClusterMember(
      { ...this.#components, ...this.#services, vfs, tls, roster, open },
      {
        node: this.#options,
        self,
        cluster,
        directory,
        opened,
        nodeInfo: () => this.#state.nodeInfo,
        sentinel: () => this.#state.sentinel,
        hasFailed: () => this.#state.hasFailed,
        entered: (state) => life.enter({ ...state, member }),
        failed: (error) => this.#fail(error),
        reconfigured: () => this.#acceptor.review(),
        refused: (reason) => this.#handleRefusal(reason),
      },
    );
    const { formation } = parts;
    life.enter({ name: 'starting', member, ...(formation && { formation }) });
    await member.start();
    if (this.#stopping.signal.aborted) return member.close();
    formation?.end();
    const { members } = roster;
    member.transport.setMembers(members);
    const ids = members.map(({ id }) => id);
    this.#components.logger.info({ cluster, members: ids }, `in cluster ${cluster}`);
  }

  #handleRefusal({ code, message }: DleError): void {
    if (code === 'DLE_MEMBER_REMOVED') this.#leave(message);
  }

  /**
   * Handles what another node says about itself. Its cluster may have replaced this node's cluster.
   */
  #handleCaller(caller: NodeInfo, address: string): void {
    const { cluster, parts } = this.#state;
    const { cluster: other, replaced } = caller;
    parts.formation?.noteCaller(caller, address);
    if (cluster === undefined || other === undefined || replaced?.includes(cluster) !== true)
      return;
    this.#leave(replacement(cluster, other));
  }

  /** Stops Raft. From then on the node answers every request with `DLE_MEMBER_REMOVED`. */
  #leave(why: string): void {
    const { life, isStopping } = this.#state;
    if (life.state.name === 'removed' || isStopping) return;
    const message = `${why}: ask another node; stop this one, and do not start it again`;
    const refusal = new DleError('DLE_MEMBER_REMOVED', message, { retryable: true });
    life.enter({ name: 'removed', refusal });
    this.#components.logger.warn({ code: refusal.code }, message);
    void this.#closeRemoved();
  }

  /**
   * Closes a removed node once its calls in progress have their outcomes. The other members still
   * answer it for a moment.
   */
  async #closeRemoved(): Promise<void> {
    const { member } = this.#state.parts;
    member?.raftRunner.stop();
    await Promise.all([this.#redis?.finish(), this.#api.finishForwarded()]);
    if (!this.#state.isStopping) await member?.close();
  }
}

function isAlone(consensus: Consensus | undefined): boolean {
  return consensus?.raft.isLeader === true && consensus.raft.core.status().voters.length === 1;
}

/** Opens the port for Redis clients, if the options name one. */
async function openRedisPort(
  components: NodeComponents,
  options: ResolvedOptions,
  state: NodeState,
  services: NodeServices & { readonly availability: Availability },
  commands: CallRouter,
): Promise<RedisService | undefined> {
  const { host, redisPort, redisAdvertise } = options;
  if (redisPort === undefined) return undefined;
  const { id, address: advertised } = state.self;
  const service = await RedisService.open(
    {
      ...components,
      ...services,
      commands,
      consensus: () => state.consensus,
      state: () => state.openReplica?.state,
      knowsAccess: () => state.knowsAccess(),
    },
    { ...options, id, address: { host, port: redisPort }, advertised },
  );
  state.redisPort = service.port;
  state.sentinel = service;
  state.redisAddress = redisAdvertise;
  return service;
}
