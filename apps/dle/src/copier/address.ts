import { UsageError } from '@dle/cli-kit';

const DEFAULT_PORT = 6379;
/** dle has so many. */
export const DATABASES = 16;

/** What a URL of Redis says. */
export interface Address {
  readonly host: string;
  readonly port: number;
  readonly isTls: boolean;
  readonly user: string | undefined;
  readonly password: string | undefined;
  readonly database: number | undefined;
}

/** `side` names the operand. The errors do not show the URL, which may have a password. */
export function parseAddress(side: string, text: string): Address {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  const path = url && /^(?:\/(\d{1,9})?)?$/.exec(url.pathname);
  const [first, second] = [url?.username, url?.password].map(decoded);
  const isRedis = url?.protocol === 'redis:' || url?.protocol === 'rediss:';
  // A password with "#", "?" or "/" would turn its first part into the address.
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

function decoded(part = ''): { readonly text: string } | undefined {
  try {
    return { text: decodeURIComponent(part) };
  } catch {
    return undefined;
  }
}
