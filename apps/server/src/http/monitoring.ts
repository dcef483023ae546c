import { type MemberStatus, type NodeStatus, spareVoters } from '@dle/client/protocol';
import { DleError, isDleError, timeOfDay } from '@dle/common';
import { type Address, listenError, parseAddress } from '@dle/net';
import type { Access } from '../access/access.js';
import type { NodeMetrics } from '../metrics/node-metrics.js';
import { CLOCK, type IdentifyComponents } from '../peers/identify.js';
import type { Replica } from '../replica/replica.js';
import type { CredentialOptions } from '../security/credentials.js';
import { isLoopback } from '../security/hosts.js';
import { Console } from './console.js';
import { Health, type HealthView } from './health.js';
import {
  type HttpAnswer,
  HttpPort,
  type HttpPortComponents,
  type HttpRequest,
  ONLY_GET,
  TEXT,
} from './http-port.js';

/** Interval at which the other members are asked for their clocks, in milliseconds. */
const PEERS_EVERY_MS = 10_000;
const PEER_TIMEOUT_MS = 2_000;
/** Interval at which changes in the cluster are noticed, in milliseconds. */
const LOOK_EVERY_MS = 1_000;

const PATHS = ['/livez', '/readyz', '/writez', '/metrics', '/status'];

export interface MonitoringComponents extends IdentifyComponents, HttpPortComponents {
  readonly metrics: NodeMetrics;
  readonly access: Access;
}

/** The options of a node that concern its console. */
export interface ConsoleOptions extends Pick<CredentialOptions, 'tls' | 'tlsClientCa'> {
  readonly httpNames: readonly string[];
}

/** The parts of a node that monitoring reads. */
export interface MonitoredNode {
  readonly node: HealthView & { readonly openReplica: Replica | undefined };
  readonly status: () => NodeStatus;
  readonly diskFreeBytes: () => number | undefined;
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
  #health: Health | undefined;
  #console: Console | undefined;
  #cancelAsking: () => void = () => {};
  #cancelLooking: () => void = () => {};

  /** `host:port` */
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

  /** Serves a node that has opened its data. Before, each answer says that it is opening it. */
  serve(node: MonitoredNode): void {
    this.#node = node;
    this.#health = new Health(this.#components, node.node);
    const { status, options } = node;
    const needsCertificates = options.tlsClientCa !== undefined;
    const state = () => node.node.openReplica?.state;
    const latency = () => this.#components.metrics.latency.view();
    const view = { status, state, latency, http: this.address, needsCertificates };
    this.#console = new Console(this.#components, view);
    this.#components.metrics.begin();
    this.#askPeers();
    this.#look();
  }

  async close(): Promise<void> {
    this.#cancelAsking();
    this.#cancelLooking();
    this.#components.metrics.close();
    await Promise.all([this.#port.close(), this.#console?.close()]);
  }

  async #listen(): Promise<void> {
    const { host, port } = this.#address;
    try {
      const address = await this.#port.listen(this.#address, this.#components.sockets);
      this.#components.logger.info({ address }, `console, health and metrics on http://${address}`);
    } catch (thrown) {
      const { code, message, retryable } = listenError(thrown as Error, host, port);
      throw new DleError(code, `health and metrics: ${message}`, { cause: thrown, retryable });
    }
  }

  async #answer(request: HttpRequest): Promise<HttpAnswer> {
    const { path, method, headers } = request;
    if (!PATHS.includes(path)) return (await this.#console?.answer(request)) ?? this.#lost(request);
    if (method !== 'GET') return ONLY_GET;
    switch (path) {
      case '/livez':
        return verdict(undefined);
      case '/readyz':
        return verdict(this.#health ? await this.#health.ready() : 'it is opening its data');
      case '/writez':
        return verdict(this.#health ? await this.#health.writable() : 'it is opening its data');
      default:
        return this.#refusal(headers.authorization) ?? this.#report(path);
    }
  }

  #lost({ path, method }: HttpRequest): HttpAnswer {
    if (method !== 'GET') return ONLY_GET;
    if (path !== '/')
      return { status: 404, type: TEXT, body: `the paths are ${PATHS.join(' ')}\n` };
    // The node is opening its data. The browser asks again by itself.
    return { ...verdict('it is opening its data'), headers: { refresh: '1' } };
  }

  /** Requests need no token if the port is reachable only from this machine. */
  #refusal(authorization: string | undefined): HttpAnswer | undefined {
    const { access } = this.#components;
    const token = /^Bearer +(\S+) *$/i.exec(authorization ?? '')?.[1];
    if (isLoopback(this.#address.host)) return undefined;
    try {
      const state = this.#node?.node.openReplica?.state ?? { read: () => undefined };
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
    const body = this.#components.metrics.write({
      startedAt,
      status,
      ...votersIn(status),
      diskFreeBytes: ifKnown(node.diskFreeBytes),
      certificateExpiresAt: node.certificateExpiresAt(),
    });
    return { status: 200, type: 'text/plain; version=0.0.4; charset=utf-8', body };
  }

  #askPeers(): void {
    this.#cancelAsking = this.#components.clock.setTimer(() => this.#askPeers(), PEERS_EVERY_MS);
    for (const member of this.#node?.status().members ?? []) this.#ask(member);
  }

  /** Asks another member for its clock, and for the address of its console. */
  #ask({ id, address }: MemberStatus): void {
    const { clock, metrics } = this.#components;
    const rpc = this.#node?.node.running?.transport.peer(id)?.rpc('control');
    if (rpc === undefined) return;
    const askedAt = clock.now();
    rpc.request({ op: CLOCK }, undefined, { timeoutMs: PEER_TIMEOUT_MS }).then(
      ({ control: { time, http } }) => {
        this.#console?.origins.learn(id, { address, http });
        const ms = clock.now() - askedAt;
        // Assumes that the member has read its clock halfway through the round trip.
        const offsetMs = typeof time === 'number' ? time + ms / 2 - timeOfDay() : 0;
        metrics.peerAnswered(id, ms, offsetMs);
      },
      () => undefined,
    );
  }

  /** Notices changes. Asks new members at once, because they may soon need to know each other. */
  #look(): void {
    this.#cancelLooking = this.#components.clock.setTimer(() => this.#look(), LOOK_EVERY_MS);
    const status = this.#node!.status();
    const { changes, origins } = this.#console!;
    changes.note(status);
    for (const member of status.members) if (!origins.knows(member.id)) this.#ask(member);
  }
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

/** If the disk is gone, this value is left out. All other metrics are still reported. */
function ifKnown(measure: () => number | undefined): number | undefined {
  try {
    return measure();
  } catch {
    return undefined;
  }
}

function verdict(problem: string | undefined): HttpAnswer {
  if (problem === undefined) return { status: 200, type: TEXT, body: 'ok\n' };
  return { status: 503, type: TEXT, body: `${problem}\n` };
}
