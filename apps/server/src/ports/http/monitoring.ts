import { DleError, isDleError } from '@dle/common';
import { type Address, parseAddress } from '@dle/net';
import { listenError } from '@dle/net/internal';
import type { MemberStatus, NodeStatus } from '@dle/protocol';
import { spareVoters } from '@dle/protocol/internal';
import type { Backend } from '@dle/redis';
import type { NodeMetrics } from '../../base/metrics/node-metrics.js';
import type { Usage } from '../../base/metrics/usage.js';
import type { PatientClock } from '../../base/shared/patient-clock.js';
import type { IdentifyComponents } from '../../cluster/peers/identify.js';
import type { Peer } from '../../cluster/peers/peer.js';
import type { Availability, NodeView } from '../../cluster/raft/availability.js';
import type { Access } from '../../state/access/access.js';
import type { Replica } from '../../state/replica/replica.js';
import { bearerIn, isPrivate, NEEDS_TLS } from './channel.js';
import { Console, type ConsoleNode, type ConsoleOptions } from './console/console.js';
import {
  type HttpAnswer,
  HttpPort,
  type HttpPortComponents,
  type HttpRequest,
  ONLY_GET,
  TEXT,
} from './http-port.js';

/** Interval at which changes in the cluster are noticed, in milliseconds. */
export const CHECK_INTERVAL_MS = 1_000;

const PATHS = ['/livez', '/readyz', '/servez', '/writez', '/metrics', '/status'];

export interface MonitoringComponents extends IdentifyComponents, HttpPortComponents {
  readonly metrics: NodeMetrics;
  readonly access: Access;
  readonly patientClock: PatientClock;
}

/** The parts of a node that monitoring reads. */
export interface MonitoredNode {
  readonly node: NodeView & {
    readonly openReplica: Replica | undefined;
    readonly isOpening: boolean;
  };
  readonly status: () => NodeStatus;
  readonly usage: Usage;
  readonly availability: Availability;
  readonly commands: Pick<Backend, 'run'>;
  readonly slowCalls: ConsoleNode['slowCalls'];
  readonly certificateExpiresAt: () => number | undefined;
  readonly options: ConsoleOptions;
}

/**
 * Serves health, metrics and the console of a node over HTTP. It listens before the node has opened
 * its data, because opening may take minutes.
 */
export class Monitoring {
  readonly #components: MonitoringComponents;
  readonly #port: HttpPort;
  readonly #address: Address;
  #node: MonitoredNode | undefined;
  #console: Console | undefined;
  #cancelLooking: () => void = () => {};

  /** The `host:port` at which the HTTP port listens. */
  readonly address: string;

  /** @throws DleError `DLE_ADDRESS_IN_USE`, `DLE_INVALID_ARGUMENT` */
  static async open(components: MonitoringComponents, address: string): Promise<Monitoring> {
    const monitoring = new Monitoring(components, address);
    await monitoring.#listen();
    return monitoring;
  }

  private constructor(components: MonitoringComponents, address: string) {
    this.#components = components;
    this.address = address;
    this.#address = parseAddress(address);
    this.#port = new HttpPort(components, (request) => this.#answer(request));
  }

  /**
   * Starts to serve a node that has opened its data. Until then, each answer says that the node is
   * still opening it.
   */
  serve(node: MonitoredNode): void {
    this.#node = node;
    this.#console = new Console(this.#components, {
      ...consoleNodeOf(node, this.#components.metrics),
      http: this.address,
      others: () => this.#peers().map(({ member, report }) => ({ ...member, http: report?.http })),
    });
    this.#components.metrics.begin();
    this.#look();
  }

  async close(): Promise<void> {
    this.#cancelLooking();
    this.#components.metrics.close();
    await Promise.all([this.#port.close(), this.#console?.close()]);
  }

  async #listen(): Promise<void> {
    const { host, port } = this.#address;
    try {
      const address = await this.#port.listen(this.#address);
      this.#components.logger.info({ address }, `console, health and metrics on http://${address}`);
    } catch (thrown) {
      const { code, message, retryable } = listenError(thrown as Error, host, port);
      throw new DleError(code, `health and metrics: ${message}`, { cause: thrown, retryable });
    }
  }

  async #answer(request: HttpRequest): Promise<HttpAnswer> {
    const { path, method } = request;
    if (!PATHS.includes(path)) return (await this.#console?.answer(request)) ?? this.#lost(request);
    if (method !== 'GET') return ONLY_GET;
    const check = async (name: 'ready' | 'serves' | 'writable'): Promise<HttpAnswer> =>
      verdict(this.#node ? await this.#node.availability[name]() : 'it is opening its data');
    switch (path) {
      case '/livez':
        return verdict(undefined);
      case '/readyz':
        return check('ready');
      case '/servez': {
        const answer = this.#withOthers(await check('serves'));
        // After a 404, HAProxy sends no new connections, and leaves the present ones to the node.
        const drains = answer.status !== 200 && request.query.has('drain');
        return drains ? { ...answer, status: 404 } : answer;
      }
      case '/writez':
        return check('writable');
      default:
        return this.#refusal(request) ?? this.#report(path);
    }
  }

  /**
   * Adds headers that list the busy and the silent members. Neither kind answers health checks, so
   * a load balancer needs another node to tell them apart.
   */
  #withOthers(answer: HttpAnswer): HttpAnswer {
    const peers = [...(this.#node?.node.running?.transport.peers ?? [])];
    const header = (name: string, state: 'isBusy' | 'isSilent') => {
      const ids = peers.flatMap((peer) => (peer[state] ? peer.member.id : []));
      return ids.length > 0 && { [name]: ids.join() };
    };
    const headers = { ...header('dle-busy', 'isBusy'), ...header('dle-silent', 'isSilent') };
    return { ...answer, headers };
  }

  #lost({ path, method }: HttpRequest): HttpAnswer {
    // With `refresh`, a browser retries by itself. A page that is already open fails over to
    // another node.
    if (this.#console === undefined) {
      return { ...verdict('it is opening its data'), headers: { refresh: '1' } };
    }
    if (method !== 'GET') return ONLY_GET;
    if (/^\/+playground$/.test(path)) {
      return { status: 301, type: TEXT, body: '', headers: { location: 'playground/' } };
    }
    const proxy = 'The console is at /. A proxy that serves it below a path must remove that path.';
    return { status: 404, type: TEXT, body: `the paths are ${PATHS.join(' ')}\n${proxy}\n` };
  }

  /**
   * Returns the answer that refuses a request for metrics, if it lacks the permission. One from
   * this machine is checked too, because a proxy may have passed it on without any sign.
   */
  #refusal(request: HttpRequest): HttpAnswer | undefined {
    const { access } = this.#components;
    const token = bearerIn(request);
    if (this.#node === undefined || this.#node.node.isOpening) {
      return verdict('it is opening its data');
    }
    const usesToken = access.isOn || token !== undefined;
    // Answer with 403, because 401 would ask the client to send a token over plain text.
    if (usesToken && this.#node.options.tls === 'required' && !isPrivate(request)) {
      return { status: 403, type: TEXT, body: `${NEEDS_TLS}\n` };
    }
    try {
      const state = this.#node.node.openReplica?.state ?? { read: () => undefined };
      access.callerWith(token).check(state, (permissions) => permissions.require('metrics'));
      return undefined;
    } catch (thrown) {
      const { message } = DleError.from(thrown);
      const status = isDleError(thrown, 'DLE_FORBIDDEN') ? 403 : 401;
      return { status, type: TEXT, body: `${message}\n` };
    }
  }

  #report(path: string): HttpAnswer {
    const node = this.#node;
    if (node === undefined) return verdict('it is opening its data');
    const startedAt = this.#components.clock.now();
    const status = node.status();
    if (path === '/status') {
      return {
        status: 200,
        type: 'application/json',
        body: `${JSON.stringify(status, undefined, 2)}\n`,
      };
    }
    const counts = node.node.openReplica?.counts;
    const body = this.#components.metrics.write({
      queues: counts?.isComplete === true ? counts.queues.report() : undefined,
      store: node.node.openReplica?.store.stats(),
      startedAt,
      status,
      degradedBy: node.node.consensus?.health.degradation?.cause,
      ...votersIn(status),
      diskFreeBytes: node.usage.diskFreeBytes(),
      certificateExpiresAt: node.certificateExpiresAt(),
    });
    return { status: 200, type: 'text/plain; version=0.0.4; charset=utf-8', body };
  }

  /** Notices changes, and samples what the probes of the other members have measured. */
  #look(): void {
    const { clock, metrics } = this.#components;
    this.#cancelLooking = clock.setTimer(() => this.#look(), CHECK_INTERVAL_MS);
    this.#console!.tick();
    this.#node!.usage.tick();
    for (const { member, report, isAnswering } of this.#peers()) {
      if (report === undefined || !isAnswering) continue;
      metrics.peerAnswered(member.id, report.roundTripMs, report.clockOffsetMs ?? 0);
    }
  }

  #peers(): Peer[] {
    const { node, status } = this.#node!;
    return status().members.flatMap(({ id }) => node.running?.transport.peer(id) ?? []);
  }
}

/** Returns the parts of a console that do not depend on how browsers reach it. */
export function consoleNodeOf(
  node: MonitoredNode,
  metrics: NodeMetrics,
): Omit<ConsoleNode, 'http' | 'others'> {
  return {
    status: node.status,
    options: node.options,
    commands: node.commands,
    slowCalls: node.slowCalls,
    replica: () => node.node.openReplica,
    catchUp: () => node.availability.catchUp(),
    latency: () => metrics.latency.view(),
    waits: () => node.usage.waits(),
  };
}

/**
 * Returns the number of voters, and how many of them can fail while the others still have a
 * majority. Without a leader, none can fail. A follower does not know the second number.
 */
function votersIn({ role, leader, members }: NodeStatus): {
  readonly voters: number;
  readonly spareVoters: number | undefined;
} {
  const voters = members.filter(({ kind }) => kind === 'voter' || kind === 'leaving').length;
  if (leader === undefined) return { voters, spareVoters: 0 };
  if (role !== 'leader') return { voters, spareVoters: undefined };
  const isUp = ({ caughtUp }: MemberStatus) => caughtUp === true;
  return { voters, spareVoters: Math.max(0, spareVoters(members, isUp)) };
}

function verdict(problem: string | undefined): HttpAnswer {
  if (problem === undefined) return { status: 200, type: TEXT, body: 'ok\n' };
  return { status: 503, type: TEXT, body: `${problem}\n` };
}
