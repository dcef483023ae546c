import { compareBytes, DleError, toBytes } from '@dle/common';
import { EMPTY_BYTES, prefixEnd } from '@dle/common/internal';
import {
  type AccessChange,
  type ClientRequest,
  type Condition,
  type Grants,
  type KeyBounds,
  type LockCall,
  type Operation,
  type Puts,
  readKeys,
  type Transaction,
} from '@dle/protocol';
import { QUEUES, QueueKeys } from '@dle/protocol/internal';
import { DATABASES } from '@dle/redis';

type KeyVerb = 'read' | 'write';
type NodeVerb = 'admin' | 'backup' | 'metrics';

const ACTIONS: Readonly<Record<NodeVerb, string>> = {
  admin: 'administer the cluster',
  backup: 'make backups',
  metrics: 'read metrics',
};

/** What a caller may do. Everything that is not granted is refused. */
export class Permissions {
  readonly #grants: Grants;
  readonly #prefixes: Readonly<Record<KeyVerb, readonly Uint8Array[]>>;
  readonly #channels: Readonly<Record<KeyVerb, readonly Uint8Array[]>>;

  /** Two cached variants of these permissions: for an allowed database, and for a forbidden one. */
  #variants: readonly [Permissions, Permissions] | undefined;
  readonly #isShutOut: boolean;

  /** `isShutOut` says that the role may not use the database, by default database 0. */
  constructor(grants: Grants, isShutOut: boolean = !usesDatabase(grants, 0)) {
    this.#grants = grants;
    this.#isShutOut = isShutOut;
    const all = grants.admin === true ? [''] : [];
    const prefixesOf = (verb: KeyVerb) => [...all, ...(grants[verb] ?? [])].map(toBytes);
    const [read, write] = [prefixesOf('read'), prefixesOf('write')];
    this.#prefixes = isShutOut ? { read: [], write: [] } : { read, write };
    // All databases share the channels, so all keys of one database do not stand for all channels.
    const isChannel = ({ length }: Uint8Array): boolean => length > 0 || usesAllDatabases(grants);
    this.#channels = { read: read.filter(isChannel), write: write.filter(isChannel) };
  }

  /**
   * Returns the permissions of the caller in a Redis database. If `database` is undefined, it
   * returns those for a database that the caller may use.
   */
  in(database: number | undefined): Permissions {
    const grants = this.#grants;
    if (grants.databases === undefined) return this;
    this.#variants ??= [new Permissions(grants, false), new Permissions(grants, true)];
    return this.#variants[database === undefined || usesDatabase(grants, database) ? 0 : 1];
  }

  get usesDatabase(): boolean {
    return !this.#isShutOut;
  }

  /**
   * Checks the permission for `FLUSHDB`, or for `FLUSHALL` if `isOfAll` is set.
   *
   * @throws DleError `DLE_FORBIDDEN`
   */
  requireFlush(isOfAll: boolean): void {
    const { admin, noFlush } = this.#grants;
    if (admin === true) return;
    if (noFlush === true) throw forbidden('flush');
    if (isOfAll && !usesAllDatabases(this.#grants)) {
      throw forbidden('flush what belongs to all databases');
    }
    this.requireRange('write', { gte: EMPTY_BYTES, lt: undefined });
  }

  /** @throws DleError `DLE_FORBIDDEN` */
  require(verb: NodeVerb): void {
    if (!this.allows(verb)) throw forbidden(ACTIONS[verb]);
  }

  allows(verb: NodeVerb): boolean {
    return this.#grants.admin === true || this.#grants[verb] === true;
  }

  /** The key is in `bytes`, from `start` to `end`. @throws DleError `DLE_FORBIDDEN` */
  requireKey(
    verb: KeyVerb,
    bytes: Uint8Array,
    start: number = 0,
    end: number = bytes.length,
  ): void {
    if (!this.allowsKey(verb, bytes, start, end)) throw this.#forbidden(`${verb} this key`);
  }

  allowsKey(verb: KeyVerb, bytes: Uint8Array, start: number, end: number): boolean {
    for (const prefix of this.#prefixes[verb]) {
      if (prefix.length <= end - start && isAt(bytes, start, prefix)) return true;
    }
    return false;
  }

  /** A single grant must cover the whole range. @throws DleError `DLE_FORBIDDEN` */
  requireRange(verb: KeyVerb, { gte, lt }: KeyBounds): void {
    const isCovered = this.#prefixes[verb].some((prefix) => {
      if (prefix.length === 0) return true;
      const end = prefixEnd(prefix);
      const isBelow = end === undefined || (lt !== undefined && compareBytes(lt, end) <= 0);
      return isBelow && compareBytes(gte, prefix) >= 0;
    });
    if (!isCovered) throw this.#forbidden(`${verb} all of this range`);
  }

  #forbidden(what: string): DleError {
    const databases = this.#grants.databases?.join(', ');
    return forbidden(this.#isShutOut ? `use this database, only: ${databases}` : what);
  }

  /** Returns the prefixes of the keys that the caller may access. */
  prefixes(verb: KeyVerb): readonly Uint8Array[] {
    return this.#prefixes[verb];
  }

  /** Returns the prefixes of the channels that the caller may access. */
  channels(verb: KeyVerb): readonly Uint8Array[] {
    return this.#channels[verb];
  }

  /** @throws DleError `DLE_FORBIDDEN` */
  requireChannel(verb: KeyVerb, channel: Uint8Array): void {
    if (this.#channels[verb].some((prefix) => isAt(channel, 0, prefix))) return;
    throw forbidden(`${verb} this channel`);
  }

  /** Whether the caller may access every key, so that single keys need no check. */
  coversAll(verb: KeyVerb): boolean {
    return this.#prefixes[verb].some(({ length }) => length === 0);
  }
}

/**
 * Checks whether the caller may do everything that `request` asks for. Transactions and locks are
 * checked by `authorizeTransaction` and `authorizeLock` when they are evaluated.
 *
 * @throws DleError `DLE_FORBIDDEN`
 */
export function authorize(permissions: Permissions, request: ClientRequest): void {
  switch (request.op) {
    case 'put':
      if (!permissions.coversAll('write')) authorizePuts(permissions, request.puts);
      return;
    case 'del':
      permissions.requireKey('write', request.key);
      return;
    case 'get':
      permissions.requireKey('read', request.key);
      return;
    case 'read':
      if (permissions.coversAll('read')) return;
      for (const key of readKeys(request.raw)) permissions.requireKey('read', key);
      return;
    case 'range':
      permissions.requireRange('read', request.range);
      if (request.links === undefined) return;
      permissions.requireKey('read', toBytes(request.links.prefix));
      permissions.requireKey('read', toBytes(request.links.guard));
      return;
    case 'count':
    case 'dump':
    case 'watch':
    case 'locks':
      permissions.requireRange('read', request.range);
      return;
    case 'usage':
      permissions.require('metrics');
      return;
    case 'backup':
    case 'noteBackup':
      permissions.require('backup');
      return;
    case 'addMember':
    case 'promoteMember':
    case 'removeMember':
    case 'replaceMember':
    case 'finishUpgrade':
    case 'transfer':
    case 'eventFlags':
      permissions.require('admin');
      return;
    case 'access':
      authorizeChange(permissions, request.change);
      return;
    case 'status':
    case 'keepAlive':
    case 'release':
    case 'keepCursor':
    case 'txn':
    case 'commands':
    case 'question':
    case 'wait':
    case 'lock':
      return;
  }
}

/** Every token may end its own logins to the console. @throws DleError `DLE_FORBIDDEN` */
export function authorizeChange(permissions: Permissions, change: AccessChange): void {
  if (change.action !== 'logOut' && change.action !== 'noteUse') permissions.require('admin');
}

/** Checks all operations, even those that may not run. @throws DleError `DLE_FORBIDDEN` */
export function authorizeTransaction(
  permissions: Permissions,
  { conditions, whenMet, otherwise }: Transaction,
): void {
  for (const condition of conditions) authorizeCondition(permissions, condition);
  for (const operation of whenMet) authorizeOperation(permissions, operation);
  for (const operation of otherwise) authorizeOperation(permissions, operation);
}

/** A lock needs the permission to write its name. @throws DleError `DLE_FORBIDDEN` */
export function authorizeLock(permissions: Permissions, { key }: Pick<LockCall, 'key'>): void {
  permissions.requireKey('write', key);
}

/** Checks the keys of all puts without allocating, because a request can have thousands. */
function authorizePuts(permissions: Permissions, puts: Puts): void {
  for (let place = 0; place < puts.count; place++) {
    const start = puts.payloadAt(place);
    permissions.requireKey('write', puts.bytes, start, start + puts.keyLengthAt(place));
  }
}

/** Whether `bytes` contain `part` at `start`. A loop is fastest for short prefixes. */
function isAt(bytes: Uint8Array, start: number, part: Uint8Array): boolean {
  for (let at = 0; at < part.length; at++) if (bytes[start + at] !== part[at]) return false;
  return true;
}

/** A condition reveals something about a value, so it needs the permission to read the key. */
function authorizeCondition(permissions: Permissions, condition: Condition): void {
  if ('range' in condition) permissions.requireRange('read', condition.range);
  else permissions.requireKey(condition.type === 'held' ? 'write' : 'read', condition.key);
}

function authorizeOperation(permissions: Permissions, operation: Operation): void {
  switch (operation.type) {
    case 'put':
    case 'append':
      if (typeof operation.lifetime === 'object')
        permissions.requireKey('read', operation.lifetime.as);
      permissions.requireKey('write', operation.key);
      return;
    case 'touch':
    case 'delete':
      permissions.requireKey('write', operation.key);
      return;
    case 'deleteRange':
      permissions.requireRange('write', operation.range);
      return;
    case 'move':
      permissions.requireKey('read', operation.from);
      permissions.requireKey('write', operation.from);
      permissions.requireKey('write', operation.to);
      return;
    case 'increment':
      permissions.requireKey('write', operation.key);
      permissions.requireKey('read', operation.key);
      return;
    case 'get':
      permissions.requireKey('read', operation.key);
      return;
    case 'putJob':
      authorizeJob(permissions, operation);
      return;
    case 'findJob':
    case 'countJobs': {
      const { queue } = operation;
      permissions.requireKey('read', toBytes(queue === '' ? QUEUES : new QueueKeys(queue).start));
      return;
    }
    case 'openSession':
    case 'openWriteSession':
    case 'closeSession':
    // These operations need no permission. A session can release only its own locks.
    case 'release':
      return;
  }
}

function authorizeJob(
  permissions: Permissions,
  { queue, id, delayMs }: Extract<Operation, { type: 'putJob' }>,
): void {
  const keys = new QueueKeys(queue);
  const written = delayMs === 0 ? [keys.ready] : [keys.byTime, keys.dueOf('')];
  for (const start of written) permissions.requireKey('write', toBytes(start));
  if (id === '') return;
  permissions.requireKey('read', toBytes(keys.id(id)));
  permissions.requireKey('write', toBytes(keys.id(id)));
}

function usesDatabase({ admin, databases }: Grants, database: number): boolean {
  return admin === true || databases === undefined || databases.includes(database);
}

function usesAllDatabases({ admin, databases }: Grants): boolean {
  return admin === true || databases === undefined || new Set(databases).size >= DATABASES;
}

function forbidden(what: string): DleError {
  const message = `the role of this token does not allow the client to ${what}`;
  return new DleError('DLE_FORBIDDEN', message);
}
