import { crc32, MAX_KEY_BYTES } from '@dle/common';
import { EMPTY_BYTES } from '@dle/common/internal';
import { parseAccessChange } from './access.js';
import { ByteReader } from './byte-reader.js';
import { type CommandsRequest, readEarlierCall } from './commands.js';
import { badRequest, FieldReader } from './field-reader.js';
import {
  MAX_ADDRESS_LENGTH,
  MAX_CURSOR_LENGTH,
  MAX_DUMP_PAGE_BYTES,
  MAX_NODE_ID,
  MAX_WAIT_MS,
  SESSION_ID_BYTES,
  TOKEN_HASH_BYTES,
} from './limits.js';
import { type Forwardable, UNKNOWN_OP } from './message.js';
import { ORDER_MARK_BYTES, type OrderMark, readOrderMark } from './order.js';
import { checkChecksum, checkKeyLength } from './payload.js';
import { parsePuts } from './puts.js';
import { type KeyBounds, type RangeRequest, readBounds } from './ranges.js';
import { READ_LEVELS } from './reads.js';
import type { ClientRequest } from './requests.js';
import { CALL_BYTES, readCall, readWriteCall } from './session-calls.js';
import type { DelRequest } from './writes.js';

/** Maximum number of prefixes in a range. */
const MAX_PREFIXES = 8;

/** Maximum length of the flags for keyspace events. Each flag is one letter. */
const MAX_EVENT_FLAGS = 16;

/** The range of a request with a cursor. The node already knows the range of its cursor. */
const ALL_KEYS: KeyBounds = { gte: EMPTY_BYTES, lt: undefined };
const CURSOR_RANGE = {
  range: ALL_KEYS,
  limit: undefined,
  reverse: false,
  keysOnly: false,
} as const;

/** The requests with a control part. A put has none. */
type MappedOp = Exclude<ClientRequest['op'], 'put'>;

/**
 * The allowed fields of each request. Unknown fields are refused, because ignoring a condition of a
 * newer client would make its write unconditional.
 */
const FIELDS: Readonly<Record<MappedOp, ReadonlySet<string>>> = {
  txn: new Set(['op', 'repeated', 'order', 'forwarded', 'caller']),
  wait: new Set(['op', 'repeated', 'waitMs', 'forwarded', 'caller']),
  commands: new Set([
    'op',
    'resp3',
    'call',
    'repeated',
    'from',
    'parcel',
    'readsWhole',
    'isGroup',
    'after',
    'forwarded',
    'caller',
  ]),
  time: new Set(['op', 'forwarded', 'caller']),
  eventFlags: new Set(['op', 'flags', 'forwarded', 'caller']),
  question: new Set(['op', 'forwarded', 'caller']),
  read: new Set(['op', 'level', 'forwarded', 'caller']),
  lock: new Set(['op', 'forwarded', 'caller']),
  locks: new Set(['op', 'forwarded', 'caller']),
  keepAlive: new Set(['op', 'ifBusy', 'forwarded', 'caller']),
  access: new Set(['op', 'change', 'forwarded', 'caller']),
  finishUpgrade: new Set(['op', 'forwarded', 'caller']),
  range: new Set([
    'op',
    'cursor',
    'maxBytes',
    'level',
    'limit',
    'reverse',
    'keysOnly',
    'omitsLabels',
    'prefixes',
    'links',
  ]),
  count: new Set(['op', 'cursor', 'maxBytes', 'level', 'limit', 'reverse', 'keysOnly']),
  watch: new Set(['op', 'after', 'waitMs']),
  del: new Set(['op', 'keyLength', 'checksum', 'call', 'repeated', 'order', 'forwarded', 'caller']),
  get: new Set(['op', 'level', 'forwarded', 'caller']),
  addMember: new Set(['op', 'id', 'address', 'forwarded', 'caller']),
  promoteMember: new Set(['op', 'id', 'forwarded', 'caller']),
  removeMember: new Set(['op', 'id', 'forwarded', 'caller']),
  replaceMember: new Set(['op', 'id', 'by', 'forwarded', 'caller']),
  transfer: new Set(['op', 'target', 'forwarded', 'caller']),
  status: new Set(['op']),
  usage: new Set(['op']),
  dump: new Set(['op', 'cursor', 'maxBytes', 'level']),
  noteBackup: new Set(['op', 'verifiedAt', 'forwarded', 'caller']),
  backup: new Set(['op', 'cursor', 'after', 'maxBytes', 'skip']),
  release: new Set(['op', 'cursor']),
  keepCursor: new Set(['op', 'cursor']),
};

/** The requests with a raw part. */
const WITH_RAW: ReadonlySet<MappedOp> = new Set<MappedOp>([
  'txn',
  'wait',
  'commands',
  'question',
  'read',
  'lock',
  'locks',
  'keepAlive',
  'range',
  'count',
  'watch',
  'del',
  'get',
]);

/**
 * Parses and validates a request: types, lengths, limits and checksums. Keys and values of the
 * result are views of `raw`.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`, `DLE_KEY_TOO_LARGE`, `DLE_VALUE_TOO_LARGE`, `DLE_LIMIT`,
 *   `DLE_CORRUPT` (the checksum does not match key and value)
 */
export function parseRequest(control: unknown, raw: Uint8Array): ClientRequest {
  const fields = new FieldReader(control, badRequest);
  if (fields.isEmpty) {
    const { puts, call, repeated, forwarded, caller, order } = parsePuts(raw);
    return { op: 'put', puts, call, repeated, forwarded, caller, order };
  }
  const op = readOp(fields);
  fields.checkNames(FIELDS[op]);
  if (raw.length > 0 && !WITH_RAW.has(op)) throw badRequest(`${op} takes no raw bytes`);
  switch (op) {
    case 'txn': {
      const order = readOrder(fields);
      return { op, raw, repeated: fields.flag('repeated'), order, ...readForwarding(fields) };
    }
    case 'wait': {
      const waitMs = fields.integer('waitMs');
      return { op, raw, waitMs, repeated: fields.flag('repeated'), ...readForwarding(fields) };
    }
    case 'commands':
      return parseCommands(fields, raw);
    case 'eventFlags':
      return { op, flags: fields.text('flags', MAX_EVENT_FLAGS), ...readForwarding(fields) };
    case 'question':
      return { op, raw, ...readForwarding(fields) };
    case 'read':
      return { op, raw, level: fields.oneOf('level', READ_LEVELS), ...readForwarding(fields) };
    case 'lock':
      return { op, raw, ...readForwarding(fields) };
    case 'locks':
      return { op, range: parseBounds(raw), ...readForwarding(fields) };
    case 'keepAlive':
      if (raw.length !== SESSION_ID_BYTES) throw badRequest('the id of a session is invalid');
      return {
        op,
        session: raw,
        ...(fields.optionalFlag('ifBusy') && { ifBusy: true }),
        ...readForwarding(fields),
      };
    case 'time':
    case 'finishUpgrade':
      return { op, ...readForwarding(fields) };
    case 'access':
      return { op, change: parseAccessChange(fields.value('change')), ...readForwarding(fields) };
    case 'range':
    case 'count':
      return parseRange(op, fields, raw);
    case 'watch': {
      const after = fields.integer('after');
      return { op, range: parseBounds(raw), after, waitMs: fields.integer('waitMs', MAX_WAIT_MS) };
    }
    case 'del':
      return parseDel(fields, raw);
    case 'get': {
      checkKeyLength(raw.length);
      const level = fields.oneOf('level', READ_LEVELS);
      const { forwarded, caller } = readForwarding(fields);
      return { op, key: raw, level, forwarded, caller };
    }
    case 'addMember': {
      const address = fields.text('address', MAX_ADDRESS_LENGTH);
      return { op, id: readNodeId(fields, 'id'), address, ...readForwarding(fields) };
    }
    case 'promoteMember':
    case 'removeMember':
      return { op, id: readNodeId(fields, 'id'), ...readForwarding(fields) };
    case 'replaceMember': {
      const id = readNodeId(fields, 'id');
      return { op, id, by: readNodeId(fields, 'by'), ...readForwarding(fields) };
    }
    case 'transfer': {
      const target = fields.has('target') ? readNodeId(fields, 'target') : undefined;
      return { op, target, ...readForwarding(fields) };
    }
    case 'status':
    case 'usage':
      return { op };
    case 'dump': {
      const level = fields.oneOf('level', READ_LEVELS);
      const [cursor, maxBytes] = [readOptionalCursor(fields), readMaxBytes(fields)];
      return { ...CURSOR_RANGE, op, cursor, maxBytes, level };
    }
    case 'noteBackup':
      return { op, verifiedAt: fields.integer('verifiedAt'), ...readForwarding(fields) };
    case 'backup': {
      const after = fields.optionalBytes('after');
      const [maxBytes, skip] = [readMaxBytes(fields), fields.optionalInteger('skip')];
      return { op, cursor: readOptionalCursor(fields), after, maxBytes, skip };
    }
    case 'release':
    case 'keepCursor':
      return { op, cursor: readCursor(fields) };
  }
}

function parseCommands(fields: FieldReader, raw: Uint8Array): CommandsRequest {
  const call = fields.optionalBytes('call');
  const after = fields.optionalBytes('after');
  return {
    op: 'commands',
    raw,
    resp3: fields.flag('resp3'),
    call: call && readCall(new ByteReader(call, badRequest)),
    repeated: fields.optionalFlag('repeated'),
    from: fields.optionalBytes('from'),
    parcel: fields.optionalInteger('parcel'),
    readsWhole: fields.optionalFlag('readsWhole'),
    isGroup: fields.optionalFlag('isGroup'),
    after: after && readEarlierCall(new ByteReader(after, badRequest)),
    ...readForwarding(fields),
  };
}

function parseDel(fields: FieldReader, raw: Uint8Array): DelRequest {
  const keyLength = fields.integer('keyLength');
  checkKeyLength(keyLength);
  if (keyLength !== raw.length) throw badRequest('keyLength does not match the key');
  const checksum = fields.integer('checksum', 0xffff_ffff);
  checkChecksum(checksum, crc32(raw));
  const bytes = fields.optionalBytes('call');
  if (bytes !== undefined && bytes.length < CALL_BYTES)
    throw badRequest('the message is truncated');
  const call = bytes && readWriteCall(bytes, 0, badRequest);
  const [repeated, order] = [fields.optionalFlag('repeated'), readOrder(fields)];
  return { op: 'del', key: raw, checksum, call, repeated, order, ...readForwarding(fields) };
}

function readOrder(fields: FieldReader): OrderMark | undefined {
  const bytes = fields.optionalBytes('order');
  if (bytes === undefined) return undefined;
  if (bytes.length === ORDER_MARK_BYTES) return readOrderMark(bytes, 0);
  throw badRequest(`order must have ${ORDER_MARK_BYTES} bytes`);
}

function parseRange(op: 'range' | 'count', fields: FieldReader, raw: Uint8Array): RangeRequest {
  const cursor = readOptionalCursor(fields);
  if (cursor !== undefined && raw.length > 0)
    throw badRequest('a request with a cursor must not have a range');
  return {
    op,
    range: cursor === undefined ? parseBounds(raw) : ALL_KEYS,
    cursor,
    maxBytes: readMaxBytes(fields),
    limit: fields.optionalInteger('limit'),
    reverse: fields.flag('reverse'),
    keysOnly: fields.flag('keysOnly'),
    ...(fields.optionalFlag('omitsLabels') && { omitsLabels: true }),
    ...(fields.has('prefixes') && { prefixes: readPrefixes(fields) }),
    ...(fields.has('links') && { links: readLinks(fields) }),
    level: fields.oneOf('level', READ_LEVELS),
  };
}

function readLinks(fields: FieldReader): RangeRequest['links'] {
  const links = fields.map('links');
  const [prefix, guard] = [links.text('prefix', MAX_KEY_BYTES), links.text('guard', MAX_KEY_BYTES)];
  checkKeyLength(Buffer.byteLength(guard));
  return { prefix, guard, revision: links.integer('revision') };
}

function readPrefixes(fields: FieldReader): readonly string[] {
  return fields.list('prefixes', MAX_PREFIXES).map((prefix) => {
    if (typeof prefix !== 'string') throw badRequest('a prefix must be text');
    checkKeyLength(Buffer.byteLength(prefix));
    return prefix;
  });
}

function parseBounds(raw: Uint8Array): KeyBounds {
  const reader = new ByteReader(raw, badRequest);
  const bounds = readBounds(reader);
  if (!reader.isAtEnd) throw badRequest('unexpected bytes after the range');
  return bounds;
}

function readOp(fields: FieldReader): MappedOp {
  const op = fields.text('op');
  if (Object.hasOwn(FIELDS, op)) return op as MappedOp;
  throw badRequest(`${UNKNOWN_OP}${op.slice(0, 64)}`);
}

function readNodeId(fields: FieldReader, name: string): number {
  const id = fields.integer(name, MAX_NODE_ID);
  if (id === 0) throw badRequest(`${name} must be at least 1`);
  return id;
}

function readMaxBytes(fields: FieldReader): number {
  const maxBytes = fields.integer('maxBytes', MAX_DUMP_PAGE_BYTES);
  if (maxBytes === 0) throw badRequest('maxBytes must be at least 1');
  return maxBytes;
}

function readCursor(fields: FieldReader): string {
  const cursor = fields.text('cursor', MAX_CURSOR_LENGTH);
  if (cursor === '') throw badRequest('cursor must not be empty');
  return cursor;
}

function readOptionalCursor(fields: FieldReader): string | undefined {
  return fields.has('cursor') ? readCursor(fields) : undefined;
}

/** Reads whether a member has forwarded the request, and for which client. */
function readForwarding(fields: FieldReader): Required<Forwardable> {
  const caller = fields.optionalBytes('caller');
  if (caller !== undefined && caller.length !== TOKEN_HASH_BYTES) {
    throw badRequest(`caller must have ${TOKEN_HASH_BYTES} bytes`);
  }
  return { forwarded: fields.optionalFlag('forwarded') ?? false, caller };
}
