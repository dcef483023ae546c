import { EMPTY_CONTROL } from '@dle/net/internal';
import { type AccessRequest, accessRequest } from './access.js';
import { type BackupRequest, type NoteBackupRequest, noteBackupRequest } from './backups.js';
import {
  type CommandsRequest,
  commandsRequest,
  type EventFlagsRequest,
  eventFlagsRequest,
  type QuestionRequest,
} from './commands.js';
import type { KeepCursorRequest, ReleaseRequest } from './dumps.js';
import { type LocksRequest, locksRequest } from './held-locks.js';
import {
  addMemberRequest,
  type FinishUpgradeRequest,
  finishUpgradeRequest,
  type MembershipRequest,
  promoteMemberRequest,
  removeMemberRequest,
  replaceMemberRequest,
  type TransferRequest,
  transferRequest,
} from './members.js';
import type { Envelope } from './message.js';
import { ORDER_MARK_BYTES, type OrderMark, writeOrderMark } from './order.js';
import { forwardPuts, markPuts } from './puts.js';
import type { RangeRequest } from './ranges.js';
import type { GetRequest, ReadRequest } from './reads.js';
import { type KeepAliveRequest, keepAliveRequest, type LockRequest } from './sessions.js';
import type { StatusRequest } from './status.js';
import type { TimeRequest } from './time.js';
import {
  type TransactionsRequest,
  transactionsRequest,
  type WaitRequest,
  waitRequest,
} from './transactions.js';
import type { UsageRequest } from './usage.js';
import type { WatchRequest } from './watches.js';
import { checkedDelRequest, type DelRequest, type PutRequest } from './writes.js';

/** The requests that only the leader can answer. */
export type LeaderRequest =
  | TransactionsRequest
  | WaitRequest
  | CommandsRequest
  | EventFlagsRequest
  | ReadRequest
  | TimeRequest
  | LockRequest
  | LocksRequest
  | KeepAliveRequest
  | FinishUpgradeRequest
  | PutRequest
  | DelRequest
  | GetRequest
  | MembershipRequest
  | AccessRequest
  | NoteBackupRequest
  | TransferRequest;

export type ClientRequest =
  | LeaderRequest
  | StatusRequest
  | UsageRequest
  | ReleaseRequest
  | KeepCursorRequest
  | RangeRequest
  | BackupRequest
  | WatchRequest
  | QuestionRequest;

/**
 * Returns the request as a member forwards it to the leader. `caller`: SHA-256 of the client's
 * token. `order`: the mark of the request, if the leader knows marks.
 */
export function forwardRequest(
  request: LeaderRequest,
  caller?: Uint8Array,
  order?: OrderMark,
): Envelope {
  const forwarded = forwardedEnvelopeOf(request, caller);
  return order === undefined ? forwarded : withOrder(forwarded, order);
}

function forwardedEnvelopeOf(request: LeaderRequest, caller: Uint8Array | undefined): Envelope {
  if (request.op === 'put') return { control: EMPTY_CONTROL, raw: forwardPuts(request, caller) };
  const { control, raw } = envelopeOf(request);
  return { control: { ...control, forwarded: true, caller }, raw };
}

/** Adds a mark to the result of `putRequest`, `delRequest` or `transactionsRequest`. */
export function withOrder({ control, raw }: Envelope, mark: OrderMark): Envelope {
  if (control === EMPTY_CONTROL) return { control, raw: markPuts(raw, mark) };
  const order = writeOrderMark(new Uint8Array(ORDER_MARK_BYTES), 0, mark);
  return { control: { ...control, order }, raw };
}

function envelopeOf(request: Exclude<LeaderRequest, PutRequest>): Envelope {
  switch (request.op) {
    case 'txn':
      return transactionsRequest(request.raw, request.repeated);
    case 'wait':
      return waitRequest(request.raw, request.repeated, request.waitMs);
    case 'commands':
      return commandsRequest([request.raw], request.resp3, request);
    case 'eventFlags':
      return eventFlagsRequest(request.flags);
    case 'read':
      return { control: { op: 'read', level: request.level }, raw: [request.raw] };
    case 'time':
      return { control: { op: 'time' }, raw: [] };
    case 'lock':
      return { control: { op: 'lock' }, raw: [request.raw] };
    case 'locks':
      return locksRequest(request.range);
    case 'keepAlive':
      return keepAliveRequest(request.session, request.ifBusy);
    case 'finishUpgrade':
      return finishUpgradeRequest();
    case 'access':
      return accessRequest(request.change);
    case 'noteBackup':
      return noteBackupRequest(request.verifiedAt);
    case 'del':
      return checkedDelRequest(request);
    case 'get':
      return { control: { op: 'get', level: request.level }, raw: [request.key] };
    case 'addMember':
      return addMemberRequest(request.id, request.address);
    case 'promoteMember':
      return promoteMemberRequest(request.id);
    case 'removeMember':
      return removeMemberRequest(request.id);
    case 'replaceMember':
      return replaceMemberRequest(request.id, request.by);
    case 'transfer':
      return transferRequest(request.target);
  }
}
