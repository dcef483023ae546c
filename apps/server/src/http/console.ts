import { gunzipSync } from 'node:zlib';
import type { Client } from '@dle/client';
import type { NodeStatus } from '@dle/client/protocol';
import { type Clock, DleError, isDleError, timeOfDay, toText } from '@dle/common';
import {
  type Asset,
  type ClusterView,
  findAsset,
  type LatencyView,
  type ProblemView,
} from '@dle/console';
import type { Access, ReadableState } from '../access/access.js';
import type { IdentifyComponents } from '../peers/identify.js';
import { type ClusterHealth, viewCluster } from './cluster-view.js';
import { ConsoleOrigins } from './console-origins.js';
import { ConsoleSessions } from './console-sessions.js';
import { type HttpAnswer, type HttpRequest, ONLY_GET, TEXT } from './http-port.js';
import { listChanges, listKeys, readValue, viewValue, writeValue } from './keys-view.js';
import { RecentChanges } from './recent-changes.js';

/** Several tabs share the answers of the cluster for this time, in milliseconds. */
const SHARED_MS = 500;
/** Longer than every token. */
const MAX_LOGIN_BYTES = 1_024;
/** Only values that are shown as a whole can be edited. In JSON, a character has up to 6 bytes. */
const MAX_WRITE_BYTES = 1024 ** 2;
const PREFIX = '/console/';

/** The parts of a node that the console reads. */
export interface ConsoleNode {
  readonly status: () => NodeStatus;
  /** The applied state. Undefined while the node has no open store. */
  readonly state: () => ReadableState | undefined;
  readonly latency: () => LatencyView;
  /** `host:port` at which it listens for HTTP. */
  readonly http: string;
  /** Whether clients of this cluster need a certificate, which the console cannot ask for. */
  readonly needsCertificates: boolean;
}

export interface ConsoleComponents extends IdentifyComponents {
  readonly access: Access;
}

/** Serves the web console: its files, and the data for its screens. */
export class Console {
  readonly origins: ConsoleOrigins;
  readonly changes: RecentChanges = new RecentChanges(timeOfDay);
  readonly #clock: Clock;
  readonly #access: Access;
  readonly #node: ConsoleNode;
  readonly #sessions: ConsoleSessions;
  readonly #health = new WeakMap<Client, { at: number; found: Promise<ClusterHealth> }>();

  constructor(components: ConsoleComponents, node: ConsoleNode) {
    const { address, instance } = node.status();
    this.#clock = components.clock;
    this.#access = components.access;
    this.#node = node;
    this.origins = new ConsoleOrigins([address, node.http]);
    const endpoints = (): string[] => {
      const { address: own, members } = node.status();
      return [...new Set([own, ...members.map((member) => member.address)])];
    };
    this.#sessions = new ConsoleSessions(components, { instance, endpoints });
  }

  async close(): Promise<void> {
    await this.#sessions.close();
  }

  /** Returns undefined if the console has no such path. */
  async answer(request: HttpRequest): Promise<HttpAnswer | undefined> {
    const asset = findAsset(request.path);
    if (asset === undefined && !request.path.startsWith(PREFIX)) return undefined;
    const refusal = this.origins.refusal(request);
    if (refusal !== undefined) return { status: 403, type: TEXT, body: `${refusal}\n` };
    if (asset !== undefined) return this.#file(request, asset);
    return shared(request, await this.#data(request));
  }

  #file(request: HttpRequest, asset: Asset): HttpAnswer {
    const { method, headers } = request;
    if (method !== 'GET') return ONLY_GET;
    const isKnown = headers['if-none-match'] === asset.etag;
    const isPacked = /\bgzip\b/.test(`${headers['accept-encoding']}`);
    const body = isPacked ? asset.gzipped : gunzipSync(asset.gzipped);
    return {
      status: isKnown ? 304 : 200,
      type: asset.type,
      body: isKnown ? '' : body,
      headers: {
        ...SAFE,
        'content-security-policy': this.#policy(request),
        'cache-control': 'no-cache',
        etag: asset.etag,
        ...(isPacked && !isKnown && { 'content-encoding': 'gzip' }),
      },
    };
  }

  /** A page goes on through another node when its own one fails. */
  #policy(request: HttpRequest): string {
    const others = this.origins.others(request);
    return [
      "default-src 'none'",
      "script-src 'self'",
      "style-src 'self'",
      "img-src 'self' data:",
      ["connect-src 'self'", ...others].join(' '),
      "base-uri 'none'",
      "form-action 'none'",
      "frame-ancestors 'none'",
    ].join('; ');
  }

  async #data(request: HttpRequest): Promise<HttpAnswer> {
    try {
      return await this.#serve(request);
    } catch (thrown) {
      const { code, message, effect } = DleError.from(thrown);
      const mayHaveEffect = effect === 'unknown';
      return json({ code, message, mayHaveEffect } satisfies ProblemView, statusOf(thrown));
    }
  }

  async #serve(request: HttpRequest): Promise<HttpAnswer> {
    if (this.#node.needsCertificates) {
      const message = 'clients of this cluster need a certificate: use the command dle';
      throw new DleError('DLE_FORBIDDEN', message);
    }
    const { method, path, query } = request;
    const what = `${method} ${path.slice(PREFIX.length)}`;
    if (what === 'POST login') return this.#logIn(request);
    const { client, caller } = this.#sessions.visitor(request);
    switch (what) {
      case 'GET cluster':
        return json(await this.#cluster(request, client));
      case 'GET latency':
        caller.check(this.#state, (permissions) => permissions.require('metrics'));
        return json(this.#node.latency());
      case 'GET keys':
        return json(await listKeys(client, query));
      case 'GET value':
        return json(await viewValue(client, query));
      case 'GET download':
        return download(await readValue(client, query));
      case 'GET changes':
        return json(await listChanges(client, query, this.#node.status().applied));
      case 'POST write': {
        const body = toText(await request.body(MAX_WRITE_BYTES)) ?? '';
        return json(await writeValue(client, body));
      }
      default:
        return { status: 404, type: TEXT, body: 'the console has no such path\n' };
    }
  }

  get #state(): ReadableState {
    return this.#node.state() ?? { read: () => undefined };
  }

  async #logIn(request: HttpRequest): Promise<HttpAnswer> {
    const token = toText(await request.body(MAX_LOGIN_BYTES))?.trim() ?? '';
    this.#access.callerWith(token).check(this.#state, () => {});
    const cookie = this.#sessions.start(token, request.isEncrypted);
    return {
      ...json({ consoles: this.origins.others(request) }),
      headers: { 'set-cookie': cookie },
    };
  }

  async #cluster(request: HttpRequest, client: Client): Promise<ClusterView> {
    const own = this.#node.status();
    const { cluster, node } = own;
    const now = this.#clock.now();
    let health = this.#health.get(client);
    if (health === undefined || now - health.at >= SHARED_MS) {
      health = { at: now, found: viewCluster(client, own) };
      this.#health.set(client, health);
    }
    const found = await health.found;
    const consoles = this.origins.others(request);
    return { cluster, node, ...found, changes: this.changes.all, consoles };
  }
}

/** Headers of every answer. */
const SAFE = {
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
  'cross-origin-resource-policy': 'same-site',
};

/** Lets the pages of the other consoles read the answer. */
function shared({ headers: { origin } }: HttpRequest, answer: HttpAnswer): HttpAnswer {
  const headers = {
    ...SAFE,
    ...answer.headers,
    ...(origin !== undefined && {
      'access-control-allow-origin': origin,
      'access-control-allow-credentials': 'true',
      vary: 'origin',
    }),
  };
  return { ...answer, headers };
}

function json(value: object, status: number = 200): HttpAnswer {
  return { status, type: 'application/json', body: JSON.stringify(value) };
}

function download(body: Uint8Array): HttpAnswer {
  const headers = { 'content-disposition': 'attachment; filename="value"' };
  return { status: 200, type: 'application/octet-stream', body, headers };
}

function statusOf(thrown: unknown): number {
  if (isDleError(thrown, 'DLE_UNAUTHENTICATED')) return 401;
  if (isDleError(thrown, 'DLE_FORBIDDEN')) return 403;
  return isDleError(thrown, 'DLE_INVALID_ARGUMENT') ? 400 : 503;
}
