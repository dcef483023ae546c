import { UsageError } from '@dle/cli-kit';

const DEFAULT_PORT = 6379;
const SOCKET_SCHEME = /^(?:redis\+)?unix:(?=\/)/;
/** The number of databases of dle. */
export const DATABASES = 16;

/** The parts of a Redis URL. */
export interface Address {
  readonly host: string;
  readonly port: number;
  /** The path of a Unix socket, which is used instead of the host and the port. */
  readonly path?: string | undefined;
  readonly isTls: boolean;
  readonly user: string | undefined;
  readonly password: string | undefined;
  readonly database: number | undefined;
}

/**
 * Parses a Redis URL. `side` is "source" or "target", for errors. They never show the URL, which
 * may have a password.
 */
export function parseAddress(side: string, text: string): Address {
  if (SOCKET_SCHEME.test(text)) return parseSocket(side, text);
  const url = URL.canParse(text) ? new URL(text) : undefined;
  const path = url && /^(?:\/(\d{1,9})?)?$/.exec(url.pathname);
  const [first, second] = [url?.username, url?.password].map(decoded);
  const isRedis = url?.protocol === 'redis:' || url?.protocol === 'rediss:';
  // Refuse an unescaped "#", "?" or "/" in a password: the part before it would be taken for the
  // address.
  if (!isRedis || !path || url.hostname === '' || /[#?]/.test(text) || !first || !second) {
    throw new UsageError(
      `the ${side} must be a URL such as redis://user:password@host:6379/0, or rediss:// for TLS. ` +
        'Write #, ?, / and % in a password as %23, %3F, %2F and %25',
    );
  }
  // As in redis-cli, one word in front of "@" is a password.
  const isPair = second.text !== '' || text.includes(':@');
  return {
    host: url.hostname.replace(/^\[(.*)\]$/, '$1'),
    port: url.port === '' ? DEFAULT_PORT : Number(url.port),
    isTls: url.protocol === 'rediss:',
    user: (isPair && first.text) || undefined,
    password: (isPair ? second.text : first.text) || undefined,
    database: path[1] === undefined ? undefined : Number(path[1]),
  };
}

/**
 * Whether the text is meant as the address of a server, even without `redis://`, and not as the
 * name of a new file.
 */
export function isAddress(text: string): boolean {
  if (text.includes('://') || SOCKET_SCHEME.test(text)) return true;
  const hasFolder = /^(?:\.{0,2}|[A-Za-z]:)[\\/]/.test(text);
  // A backup may be named by its time, as in `dump-2026-12-30T03:00:00+01:00`.
  const hasTime = /\d:[0-5]\d(?!\d)[^@]*$/.test(text);
  return !hasFolder && !hasTime && /^[^\\/]*@.*:|:\d+$/.test(text);
}

export function socketAt(path: string): Address {
  return { ...parseAddress('', 'redis://localhost'), path };
}

/** Reads `unix://user:password@/run/redis.sock?db=3`. Only the path is required. */
function parseSocket(side: string, text: string): Address {
  const parts = /^(?:\/\/([^/]*@)?)?(\/[^?#]+)(?:\?db=(\d{1,9}))?$/;
  const [, login = '', encoded, database = ''] = parts.exec(text.replace(SOCKET_SCHEME, '')) ?? [];
  const path = decoded(encoded)?.text;
  // Refuse `unix://a/b`: either "a" is a host, or a password has an unescaped "/".
  if (!path || path.startsWith('//')) {
    throw new UsageError(
      `the ${side} must be a URL such as unix://user:password@/run/redis.sock?db=0, with a whole path`,
    );
  }
  return { ...parseAddress(side, `redis://${login}localhost/${database}`), path };
}

function decoded(part = ''): { readonly text: string } | undefined {
  try {
    return { text: decodeURIComponent(part) };
  } catch {
    return undefined;
  }
}
