import type { Client } from '@dle/client';
import { type Clock, DleError, isDleError, MAX_VALUE_BYTES, toText } from '@dle/common';
import { timeOfDay } from '@dle/common/internal';
import { findAsset } from '@dle/console';
import type {
  ClusterView,
  LatencyView,
  ProblemView,
  SlowCallsView,
  WaitsView,
} from '@dle/console/internal';
import { DIRECTORY_ADDRESS } from '@dle/net/internal';
import type { NodeStatus } from '@dle/protocol';
import type { Backend, SlowLog } from '@dle/redis';
import type { CredentialOptions } from '../../../base/security/credentials.js';
import type { Permissions } from '../../../state/access/permissions.js';
import { farEndOf, isPrivate, NEEDS_TLS } from '../channel.js';
import { type HttpAnswer, type HttpRequest, TEXT } from '../http-port.js';
import { addressesIn, type ClusterHealth, viewCluster } from './cluster-view.js';
import { listMembers, readMember } from './collection-view.js';
import { ConcurrencyLimit } from './concurrency-limit.js';
import { fileAnswer, SAFE } from './files.js';
import { listKeys, measureKeys } from './key-list.js';
import { grantedBelow, type KeyReader, runCommands } from './key-reader.js';
import { listChanges, readValue, viewValue, writeValue } from './keys-view.js';
import { latencyOfOthers } from './latency-view.js';
import { listLocks } from './locks-view.js';
import {
  ConsoleLogins,
  LOGIN_MS,
  type LoginsComponents,
  type LoginsNode,
  type Visitor,
} from './logins.js';
import { type ConsoleAddress, ConsoleOrigins } from './origins.js';
import { changeQueue, listJobs, listQueues, readJob } from './queues-view.js';
import { RecentChanges } from './recent-changes.js';

/** Several tabs share the answers of the cluster for this time, in milliseconds. */
const SHARED_MS = 500;
/** The limit for the body of a login, which is longer than any token or ticket. */
const MAX_LOGIN_BYTES = 2_048;
/**
 * The limit for the body of a write. Only values that are shown as a whole can be edited, and in
 * JSON, a character takes up to 6 bytes.
 */
const MAX_WRITE_BYTES = 512 * 1024;
/** Maximum number of requests for keys in progress. */
const MAX_RUNNING = 8;
/** This is what the slow logs of four nodes hold by default. */
const MAX_SLOW_CALLS = 512;
/** The page causes these calls itself, every few seconds. */
const OWN_CALLS: ReadonlySet<string | undefined> = new Set(['dle.status', 'dle.usage']);
const PREFIX = '/console/';
/** The requests that change something. */
const POSTED: ReadonlySet<string> = new Set(['login', 'logout', 'write', 'queue']);
/** The requests during which the console may read a value of the maximum size. */
const READS_VALUES: ReadonlySet<string> = new Set([
  'value',
  'download',
  'changes',
  'size',
  'members',
  'member',
  'jobs',
  'job',
  'queue',
]);

/** The options of a node that concern its console. */
export interface ConsoleOptions extends Pick<CredentialOptions, 'tls' | 'tlsClientCa'> {
  readonly httpNames: readonly string[];
}

/** The parts of a node that the console reads. */
export interface ConsoleNode extends Omit<LoginsNode, 'endpoints'> {
  readonly status: () => NodeStatus;
  readonly latency: () => LatencyView;
  readonly waits: () => WaitsView;
  readonly commands: Pick<Backend, 'run'>;
  /** Asks the slow logs of all nodes. */
  readonly slowCalls: (request: Parameters<SlowLog['askAll']>[0]) => ReturnType<SlowLog['askAll']>;
  /** `host:port` at which it listens for HTTP. */
  readonly http: string;
  readonly others: () => readonly ConsoleAddress[];
  readonly options: ConsoleOptions;
}

/** A request of the page for data, whether it came with a cookie or with a posted ticket. */
interface Call {
  /** Method and name, such as `GET keys`. */
  readonly what: string;
  readonly ticket: string | undefined;
  readonly body: () => Promise<string>;
}

/** Serves the web console: its files, and the data for its screens. */
export class Console {
  readonly #changes = new RecentChanges(timeOfDay);
  readonly #clock: Clock;
  readonly #node: ConsoleNode;
  readonly #origins: ConsoleOrigins;
  readonly #logins: ConsoleLogins;
  readonly #health = new WeakMap<Client, { until: number; found: Promise<ClusterHealth> }>();
  readonly #keyRequests = new ConcurrencyLimit(MAX_RUNNING);

  constructor(components: LoginsComponents, node: ConsoleNode) {
    const { status, http, others, options } = node;
    this.#clock = components.clock;
    this.#node = node;
    const { address } = status();
    const own = { address: address === DIRECTORY_ADDRESS ? http : address, http };
    this.#origins = new ConsoleOrigins({ own, others, names: options.httpNames });
    const endpoints = (): string[] => addressesIn(status());
    this.#logins = new ConsoleLogins(components, { ...node, endpoints });
  }

  /** To be called about once a second. */
  tick(): void {
    this.#changes.note(this.#node.status());
    this.#logins.closeIdle();
  }

  async close(): Promise<void> {
    await this.#logins.close();
  }

  /** Returns undefined if the console has no such path. */
  async answer(request: HttpRequest): Promise<HttpAnswer | undefined> {
    // A proxy that replaces `/dle` by `/` turns `/dle/console.js` into `//console.js`.
    const path = request.path.replace(/^\/+/, '/');
    const asset = findAsset(path);
    if (asset === undefined && !path.startsWith(PREFIX)) return undefined;
    const refusal = this.#origins.nameRefusal(request);
    if (asset !== undefined) {
      if (refusal !== undefined) return { status: 403, type: TEXT, body: `${refusal}\n` };
      return fileAnswer(request, asset, this.#origins.others(request));
    }
    const message = refusal ?? this.#origins.pageRefusal(request);
    if (message !== undefined) return problem(new DleError('DLE_FORBIDDEN', message));
    return shared(request, await this.#serve(request, path.slice(PREFIX.length)).catch(problem));
  }

  async #serve(request: HttpRequest, name: string): Promise<HttpAnswer> {
    const { tls, tlsClientCa } = this.#node.options;
    if (tlsClientCa !== undefined) {
      const message = 'clients of this cluster need a certificate: use the command dle';
      throw new DleError('DLE_FORBIDDEN', message);
    }
    // The page asks for a token only after status 401, so after this 403 it sends none over plain
    // text.
    if (tls === 'required' && !isPrivate(request)) throw new DleError('DLE_FORBIDDEN', NEEDS_TLS);
    const { what, ticket, body } = await this.#callIn(request, name);
    if (what === 'POST login') {
      const cookie = this.#cookie(request, await this.#logins.logIn((await body()).trim()));
      return { ...json({ consoles: [] }), headers: cookie };
    }
    if (what === 'POST logout') return this.#logOut(request, ticket);
    const visitor = await this.#logins.visitor(ticket);
    if (what === 'GET cluster') return json(await this.#cluster(request, visitor, ticket));
    // While its data is not open, the node answers only `GET cluster`, which says what is wrong
    // with it.
    if (visitor.login !== undefined) this.#logins.requireState();
    if (what === 'GET latency') {
      visitor.caller.check(this.#logins.state, (permissions) => permissions.require('metrics'));
      const own = this.#node.status();
      const others = await latencyOfOthers(visitor.client, own);
      const waits = this.#node.waits();
      return json({
        ...this.#node.latency(),
        ...waits,
        node: own.node,
        others,
      } satisfies LatencyView);
    }
    if (what === 'GET slow') return json(await this.#slowCalls(visitor));
    const text = await body();
    return this.#keyRequests.run(() => {
      if (READS_VALUES.has(name)) request.reserve(MAX_VALUE_BYTES);
      return this.#keys(what, this.#readerFor(visitor), request.query, text);
    });
  }

  /**
   * Returns the slow calls. They show keys and values, so only administrators get those of other
   * tokens.
   */
  async #slowCalls({ caller }: Visitor): Promise<SlowCallsView> {
    const token =
      this.#permissionsOf(caller)?.allows('admin') === false ? caller.tokenId : undefined;
    const { calls, length } = await this.#node.slowCalls({ token, count: MAX_SLOW_CALLS });
    const shown = calls.filter(({ words }) => !OWN_CALLS.has(words[0]));
    return {
      older: length - calls.length,
      calls: shown.map(({ id, micros, words, ...source }) => {
        const call = Buffer.from(words.join(' '), 'latin1').toString();
        return { ...source, at: id / 1_000, ms: micros / 1_000, call };
      }),
    };
  }

  #readerFor({ client, caller }: Visitor): KeyReader {
    return {
      client,
      clock: this.#clock,
      redis: (commands) => runCommands(this.#node.commands, caller, commands),
      grantedBelow: (prefix) => {
        const granted = this.#permissionsOf(caller)?.prefixes('read');
        return granted && grantedBelow(granted, prefix);
      },
    };
  }

  /** Returns the permissions of a caller, or undefined if the cluster needs no token. */
  #permissionsOf(caller: Visitor['caller']): Permissions | undefined {
    let found: Permissions | undefined;
    caller.check(this.#logins.state, (permissions) => {
      found = permissions;
    });
    return found;
  }

  async #keys(
    what: string,
    reader: KeyReader,
    query: URLSearchParams,
    body: string,
  ): Promise<HttpAnswer> {
    const { client } = reader;
    switch (what) {
      case 'GET keys':
        return json(await listKeys(reader, query));
      case 'GET size':
        return json(await measureKeys(reader, query));
      case 'GET members':
        return json(await listMembers(reader, query));
      case 'GET member':
        return download(await readMember(reader, query));
      case 'GET job':
        return download(await readJob(client, query));
      case 'GET queues':
        return json(await listQueues(reader));
      case 'GET jobs':
        return json(await listJobs(client, query));
      case 'POST queue':
        return json(await changeQueue(client, body));
      case 'GET locks':
        return json(await listLocks(reader, query));
      case 'GET value':
        return json(await viewValue(reader, query));
      case 'GET download':
        return download(await readValue(client, query));
      case 'GET changes':
        return json(await listChanges(reader, query, this.#node.status().applied));
      case 'POST write':
        return json(await writeValue(reader, body));
      default:
        return { status: 404, type: TEXT, body: 'the console has no such path\n' };
    }
  }

  /**
   * Extracts the call from a request. The ticket is normally in a cookie. Browsers do not send that
   * to another site, so a page that has failed over to another node posts all its requests, with
   * the ticket as the first line.
   */
  async #callIn(request: HttpRequest, name: string): Promise<Call> {
    const { method, query, headers } = request;
    const maxBytes = name === 'write' ? MAX_WRITE_BYTES : MAX_LOGIN_BYTES;
    const body = async (): Promise<string> =>
      method === 'POST' ? (toText(await request.body(maxBytes)) ?? '') : '';
    if (method === 'POST' && query.has('with-ticket')) {
      const [ticket, rest = ''] = (await body()).split(/\n(.*)/s);
      const what = `${POSTED.has(name) ? 'POST' : 'GET'} ${name}`;
      return { what, ticket, body: async () => rest };
    }
    const start = `${this.#cookieName}=`;
    const cookie = headers.cookie?.split(/; */).find((one) => one.startsWith(start));
    return { what: `${method} ${name}`, ticket: cookie?.slice(start.length), body };
  }

  /** Ends a login. The browser drops its cookie even if the cluster cannot store the logout. */
  async #logOut(request: HttpRequest, ticket: string | undefined): Promise<HttpAnswer> {
    let answer = json({});
    try {
      await this.#logins.logOut(await this.#logins.visitor(ticket));
    } catch (thrown) {
      if (!isDleError(thrown, 'DLE_UNAUTHENTICATED')) answer = problem(thrown);
    }
    return { ...answer, headers: this.#cookie(request, '') };
  }

  /**
   * The name of the cookie. Each cluster has its own, because browsers send the cookies of a host
   * to all of its ports.
   */
  get #cookieName(): string {
    return `dle-${this.#node.status().cluster ?? 'forming'}`;
  }

  /**
   * Returns the header that sets the cookie. It has no `Path`, so it applies to the folder
   * `console`, wherever a proxy has put that.
   */
  #cookie(request: HttpRequest, ticket: string): Record<string, string> {
    const age = `Max-Age=${ticket === '' ? 0 : LOGIN_MS / 1_000}`;
    const secure = farEndOf(request)?.isSecure ? '; Secure' : '';
    const cookie = `${this.#cookieName}=${ticket}; ${age}; HttpOnly; SameSite=Strict${secure}`;
    return { 'set-cookie': cookie };
  }

  async #cluster(
    request: HttpRequest,
    visitor: Visitor,
    ticket: string | undefined,
  ): Promise<ClusterView> {
    const own = this.#node.status();
    const { cluster, node } = own;
    const found = await this.#survey(visitor, own);
    const consoles = this.#origins.others(request);
    const isDirectory = own.address === DIRECTORY_ADDRESS;
    const view = { cluster, node, isDirectory, ...found, changes: this.#changes.all, consoles };
    if (visitor.login === undefined) return view;
    // The scripts of the page get the ticket only if they need it, to fail over to another console.
    return { ...view, login: { ticket: consoles.length > 0 ? ticket : undefined } };
  }

  /**
   * Returns the health of the cluster. Only one survey runs at a time for each token, however many
   * tabs ask.
   */
  #survey({ client, caller }: Visitor, own: NodeStatus): Promise<ClusterHealth> {
    const now = this.#clock.now();
    const last = this.#health.get(client);
    if (last !== undefined && now < last.until) return last.found;
    // Do not ask without the permission, because a refused request would count as a failed login in
    // the metrics.
    const readsMetrics = this.#permissionsOf(caller)?.allows('metrics') ?? true;
    const found = viewCluster(client, own, readsMetrics).finally(() => {
      next.until = now + SHARED_MS;
    });
    const next = { until: Number.POSITIVE_INFINITY, found };
    this.#health.set(client, next);
    return found;
  }
}

/** Adds the CORS headers that let the pages of the other consoles read the answer. */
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
  return { status, type: 'application/json', body: JSON.stringify(value), headers: SAFE };
}

function problem(thrown: unknown): HttpAnswer {
  const { code, message, effect } = DleError.from(thrown);
  const mayHaveEffect = effect === 'unknown';
  return json({ code, message, mayHaveEffect } satisfies ProblemView, statusOf(thrown));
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
