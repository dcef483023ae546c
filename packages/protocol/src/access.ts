import { MAX_KEY_BYTES } from '@dle/common';
import { badAnswer, badRequest, FieldReader } from './field-reader.js';
import { type Envelope, type Forwardable, type LeaderHint, readHint } from './message.js';

/** The permissions of a role. */
export interface Grants {
  /** Prefixes of the keys that may be read. The empty prefix allows all keys. */
  readonly read?: readonly string[] | undefined;
  /** Prefixes of the keys that may be written: put, delete and lock. */
  readonly write?: readonly string[] | undefined;
  /** Everything, including changes of members, roles and tokens. */
  readonly admin?: boolean | undefined;
  /** Backups, which contain all keys. */
  readonly backup?: boolean | undefined;
  /** Metrics and status of a node over HTTP. */
  readonly metrics?: boolean | undefined;
  /** `read` and `write` hold only in these Redis databases. Clients of dle use 0. Default: all. */
  readonly databases?: readonly number[] | undefined;
  /** Refuses `FLUSHDB`, `FLUSHALL` and their like. */
  readonly noFlush?: boolean | undefined;
}

/** A role with its permissions. */
export interface Role {
  readonly name: string;
  readonly grants: Grants;
}

/** What the cluster stores about a token. The token itself is not stored. */
export interface TokenInfo {
  /** SHA-256 of the token, in hexadecimal digits. */
  readonly hash: string;
  readonly role: string;
  readonly note: string;
  /** Creation time, in milliseconds since 1970. */
  readonly createdAt: number;
  /** When it was last used, to within ten minutes. Absent if no use is known. */
  readonly usedAt?: number | undefined;
}

/** A request about roles and tokens. All except `logOut` and `noteUse` are for administrators. */
export type AccessChange =
  /** Returns one page. `after`: the field `next` of the previous page. */
  | { readonly action: 'list'; readonly after?: string | undefined }
  | { readonly action: 'setRole'; readonly role: string; readonly grants: Grants }
  | { readonly action: 'deleteRole'; readonly role: string }
  | ({ readonly action: 'addToken' } & TokenInfo)
  /** Revokes the token whose hash is `hash`, or begins with it. */
  | { readonly action: 'revokeToken'; readonly hash: string }
  /** Ends a login of the caller's token to the console. */
  | { readonly action: 'logOut'; readonly login: string }
  /** A node says that the caller's token is in use. */
  | { readonly action: 'noteUse' }
  /** Revokes all tokens. Clients then need none. */
  | { readonly action: 'off' };

export interface AccessRequest extends Forwardable {
  readonly op: 'access';
  readonly change: AccessChange;
}

/** Roles and tokens of a cluster. */
export interface AccessList {
  /** Whether clients need a token. */
  readonly isOn: boolean;
  /** All roles except `admin`, which always exists. */
  readonly roles: readonly Role[];
  readonly tokens: readonly TokenInfo[];
}

export interface AccessPage extends AccessList {
  /** Requests the next page. Undefined after the last page. */
  readonly next?: string | undefined;
}

/** The role that allows everything. It exists in every cluster. */
export const ADMIN_ROLE = 'admin';

/** The prefix of the error message for an unknown action. */
export const UNKNOWN_ACTION = 'unknown action: ';

/** Maximum number of prefixes for each permission. */
const MAX_PREFIXES = 100;
/** Maximum length of all prefixes of one permission. Every role must fit into a page. */
const MAX_PREFIX_LENGTH = 16_384;
const MAX_NOTE_LENGTH = 200;
/** Upper bound for the entries of a page. */
const MAX_LISTED = 20_000;
/** Maximum length of a page position, in characters. */
const MAX_POSITION_LENGTH = 256;
const ROLE_NAME = /^[\w.-]{1,64}$/;
const HASH = /^[0-9a-f]{64}$/;
/** Enough digits to identify one token. */
const HASH_START = /^[0-9a-f]{12,64}$/;
const LOGIN = /^[0-9a-f]{24}$/;
const GRANTS: ReadonlySet<string> = new Set([
  'read',
  'write',
  'admin',
  'backup',
  'metrics',
  'databases',
  'noFlush',
]);
const DATABASES = 16;

export function accessRequest(change: AccessChange): Envelope {
  return { control: { op: 'access', change }, raw: [] };
}

/** @throws DleError `DLE_INVALID_ARGUMENT` */
export function parseAccessChange(value: unknown): AccessChange {
  const fields = new FieldReader(value, badRequest);
  const action = fields.text('action');
  switch (action) {
    case 'list':
      return { action, after: fields.optionalText('after', MAX_POSITION_LENGTH) };
    case 'off':
    case 'noteUse':
      return { action };
    case 'setRole':
      return { action, role: readRoleName(fields, 'role'), grants: readGrants(fields) };
    case 'deleteRole':
      return { action, role: readRoleName(fields, 'role') };
    case 'addToken':
      return { action, ...readToken(fields) };
    case 'revokeToken': {
      const hash = fields.text('hash');
      if (HASH_START.test(hash)) return { action, hash };
      throw badRequest("the id of a token has 12 hexadecimal digits; 'dle token list' shows it");
    }
    case 'logOut': {
      const login = fields.text('login');
      if (LOGIN.test(login)) return { action, login };
      throw badRequest('the id of a login has 24 hexadecimal digits');
    }
    default:
      throw badRequest(`${UNKNOWN_ACTION}${action.slice(0, 64)}`);
  }
}

/**
 * Encodes the answer to any `AccessChange`. `databases` and `noFlush` go beside `grants`, not inside.
 */
export function accessResult(list: AccessPage & LeaderHint): Envelope {
  const roles = list.roles.map(({ name, grants: { databases, noFlush, ...grants } }) => {
    return { name, grants, databases, noFlush };
  });
  return { control: { ...list, roles }, raw: [] };
}

/** @throws DleError `DLE_FORMAT` */
export function parseAccessList(control: unknown): AccessPage & LeaderHint {
  const fields = new FieldReader(control, badAnswer);
  return {
    isOn: fields.flag('isOn'),
    roles: fields.maps('roles', MAX_LISTED).map((role) => {
      return {
        name: readRoleName(role, 'name'),
        grants: { ...readGrants(role), ...readLimits(role) },
      };
    }),
    tokens: fields.maps('tokens', MAX_LISTED).map((token) => {
      return {
        ...readToken(token),
        ...(token.has('usedAt') && { usedAt: token.integer('usedAt') }),
      };
    }),
    next: fields.optionalText('next', MAX_POSITION_LENGTH),
    leader: readHint(fields),
  };
}

function readToken(fields: FieldReader): TokenInfo {
  const hash = fields.text('hash');
  if (!HASH.test(hash)) throw fields.invalid('hash must have 64 hexadecimal digits');
  return {
    hash,
    role: readRoleName(fields, 'role'),
    note: fields.text('note', MAX_NOTE_LENGTH),
    createdAt: fields.integer('createdAt'),
  };
}

function readRoleName(fields: FieldReader, name: string): string {
  const value = fields.text(name);
  if (ROLE_NAME.test(value)) return value;
  const rule = 'must have 1 to 64 letters, digits, dots, dashes or underscores';
  throw fields.invalid(`the name of a role ${rule}`);
}

function readGrants(fields: FieldReader): Grants {
  const grants = fields.map('grants');
  grants.checkNames(GRANTS);
  return {
    read: readPrefixes(grants, 'read'),
    write: readPrefixes(grants, 'write'),
    admin: grants.optionalFlag('admin') ?? false,
    backup: grants.optionalFlag('backup') ?? false,
    metrics: grants.optionalFlag('metrics') ?? false,
    ...readLimits(grants),
  };
}

function readLimits(fields: FieldReader): Pick<Grants, 'databases' | 'noFlush'> {
  const limits = fields.optionalFlag('noFlush') ? { noFlush: true } : {};
  if (!fields.has('databases')) return limits;
  const databases = fields.list('databases', DATABASES) as number[];
  const isDatabase = (one: number): boolean => Number.isInteger(one) && one >= 0 && one < DATABASES;
  if (databases.every(isDatabase)) return { ...limits, databases };
  throw fields.invalid(`a database is a whole number from 0 to ${DATABASES - 1}`);
}

function readPrefixes(grants: FieldReader, name: string): readonly string[] {
  if (!grants.has(name)) return [];
  const prefixes = grants.list(name, MAX_PREFIXES);
  const isPrefix = (value: unknown): value is string =>
    typeof value === 'string' && value.length <= MAX_KEY_BYTES;
  if (!prefixes.every(isPrefix)) {
    throw grants.invalid(`a prefix in ${name} must be a string of at most ${MAX_KEY_BYTES} bytes`);
  }
  if (prefixes.join('').length <= MAX_PREFIX_LENGTH) return prefixes;
  const rule = `must have at most ${MAX_PREFIX_LENGTH} characters in total`;
  throw grants.invalid(`the prefixes in ${name} ${rule}`);
}
