import { checkOptions, DleError, type Logger, type OptionNames } from '@dle/common';
import { parseAddress, type TlsMaterial } from '@dle/net';
import type { ReadLevel } from '@dle/protocol';
import { NO_TIMEOUT_MS } from './duration.js';
import { checkLogger } from './logging.js';

/** Options of `connect` and `new Client`. */
export interface ClientOptions {
  /**
   * Addresses (`host:port`) of 1 to 64 nodes of the cluster, ideally of all. One running node is
   * enough: it forwards requests to the leader and names it.
   */
  readonly endpoints: Endpoints;
  /**
   * How long a call may take, in milliseconds, unless the call sets `timeoutMs`. The default of
   * 10,000 is several times as long as an election.
   */
  readonly requestTimeoutMs?: number | undefined;
  /** The token of this client. Needed if the cluster requires tokens. */
  readonly token?: string | undefined;
  /**
   * Turns on TLS, with certificates as PEM texts. `true` trusts the certificate authorities that
   * Node trusts. Default `false`.
   */
  readonly tls?: boolean | TlsMaterial | undefined;
  /**
   * Receives changes of the connection, and the warnings of the client. Default: warnings go to the
   * process.
   */
  readonly logger?: Logger | undefined;
}

/** Options of `close`. */
export interface CloseOptions {
  /**
   * How long to wait for pending calls and running jobs, in milliseconds. By default, `close` waits
   * only for the writes that have begun.
   */
  readonly timeoutMs?: number | undefined;
}

/** The timeout and the signal that every call takes. */
export interface CallOptions {
  /** How long the call may take, in milliseconds. Default: `requestTimeoutMs` of the client. */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** Options of a read. */
export interface ReadOptions extends CallOptions {
  /** Default `linearizable`. */
  readonly level?: ReadLevel | undefined;
}

/** Options of `dump`. */
export interface DumpOptions extends ReadOptions {
  /** Address (`host:port`) of the node to ask. Default: any node. */
  readonly endpoint?: string | undefined;
  /**
   * Called at the end if the cluster has data of Redis clients that only a backup contains. Without
   * it, such a dump fails with `DLE_WRONG_TYPE` after its last entry.
   */
  readonly onOmitted?:
    | ((omitted: { readonly collections: number; readonly otherKeys: number }) => void)
    | undefined;
}

const CLIENT_OPTIONS: OptionNames<ClientOptions> = {
  endpoints: true,
  requestTimeoutMs: true,
  token: true,
  tls: true,
  logger: true,
};
export const CALL_OPTIONS: OptionNames<CallOptions> = { timeoutMs: true, signal: true };
export const READ_OPTIONS: OptionNames<ReadOptions> = { level: true, ...CALL_OPTIONS };
export const DUMP_OPTIONS: OptionNames<DumpOptions> = {
  endpoint: true,
  onOmitted: true,
  ...READ_OPTIONS,
};

const TLS_OPTIONS: OptionNames<TlsMaterial> = { cert: true, key: true, ca: true };

/** This limit is above the length of any valid token. */
const MAX_TOKEN_LENGTH = 256;

const MAX_ENDPOINTS = 64;

const DEFAULT_REQUEST_TIMEOUT_MS = 10_000;

export interface CheckedOptions {
  readonly endpoints: readonly string[];
  readonly requestTimeoutMs: number;
  readonly token: string | undefined;
  readonly logger: Logger | undefined;
  /** Undefined without TLS. */
  readonly tls: TlsMaterial | undefined;
}

/**
 * Nodes of a cluster: `host:port`, several addresses separated by commas, or an array of addresses.
 */
export type Endpoints = string | readonly string[];

export function clientOptionsOf(given: Endpoints | ClientOptions): ClientOptions {
  return isEndpoints(given) ? { endpoints: given } : given;
}

function isEndpoints(given: Endpoints | ClientOptions): given is Endpoints {
  return typeof given === 'string' || Array.isArray(given);
}

/** @throws DleError `DLE_INVALID_ARGUMENT` */
export function checkClientOptions(options: ClientOptions): CheckedOptions {
  checkOptions(options, CLIENT_OPTIONS, 'new Client');
  const { endpoints, requestTimeoutMs = DEFAULT_REQUEST_TIMEOUT_MS, token, tls } = options ?? {};
  return {
    endpoints: checkEndpoints(endpoints),
    requestTimeoutMs: checkTimeout(requestTimeoutMs),
    token: checkToken(token),
    tls: checkTls(tls),
    logger: checkLogger(options.logger),
  };
}

/** Removes white space around the token: files often end with a line break. */
function checkToken(token: unknown): string | undefined {
  if (token === undefined) return undefined;
  const text = typeof token === 'string' ? token.trim() : '';
  if (text !== '' && text.length <= MAX_TOKEN_LENGTH) return text;
  // The message leaves out the value, because it may be most of a secret.
  throw new DleError('DLE_INVALID_ARGUMENT', "token must be a token from 'dle token create'");
}

function checkTls(tls: unknown): TlsMaterial | undefined {
  if (tls === undefined || tls === false) return undefined;
  if (tls === true) return {};
  checkOptions(tls as TlsMaterial, TLS_OPTIONS, 'tls');
  return tls as TlsMaterial;
}

function checkEndpoints(given: Endpoints): readonly string[] {
  const endpoints = typeof given === 'string' ? given.split(',').map((one) => one.trim()) : given;
  if (!Array.isArray(endpoints) || endpoints.length === 0 || endpoints.length > MAX_ENDPOINTS) {
    const message = `endpoints must be an array of 1 to ${MAX_ENDPOINTS} addresses such as '127.0.0.1:9001'`;
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }
  for (const endpoint of endpoints) parseAddress(endpoint);
  return [...new Set(endpoints)];
}

/** @throws DleError `DLE_INVALID_ARGUMENT` */
export function checkSignal(signal: AbortSignal | undefined): AbortSignal | undefined {
  if (signal === undefined) return undefined;
  if (typeof (signal as AbortSignal | null)?.addEventListener !== 'function') {
    throw new DleError('DLE_INVALID_ARGUMENT', 'signal must be an AbortSignal');
  }
  return signal;
}

/** @throws DleError `DLE_INVALID_ARGUMENT` */
export function checkTimeout(timeoutMs: number): number {
  if (!(timeoutMs > 0 && timeoutMs <= NO_TIMEOUT_MS)) {
    const message = `a timeout must be more than 0 and at most ${NO_TIMEOUT_MS} ms`;
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }
  return timeoutMs;
}

/** How long a call may wait. */
export interface CallLimits {
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
}

/** Returns how long `close` waits, if the options say so. @throws DleError `DLE_INVALID_ARGUMENT` */
export function closeTimeoutOf(options: CloseOptions | undefined): number | undefined {
  // As a listener, `close` gets the name of a signal or an event, which are no options.
  const timeoutMs = options?.timeoutMs;
  if (options?.constructor === Object) checkOptions(options, { timeoutMs: true }, 'close');
  if (timeoutMs === undefined || timeoutMs === null) return undefined;
  if (typeof timeoutMs === 'number' && !Number.isNaN(timeoutMs)) {
    return Math.max(0, Math.min(timeoutMs, NO_TIMEOUT_MS));
  }
  throw new DleError('DLE_INVALID_ARGUMENT', 'timeoutMs must be a number of milliseconds');
}
