import { badAnswer, FieldReader } from './field-reader.js';
import { type Envelope, type Forwardable, type LeaderHint, readHint } from './message.js';

/** Adds a new, empty node as a learner. */
export interface AddMemberRequest extends Forwardable {
  readonly op: 'addMember';
  readonly id: number;
  /** `host:port` of the node. */
  readonly address: string;
}

/** Makes a learner a voter. */
export interface PromoteMemberRequest extends Forwardable {
  readonly op: 'promoteMember';
  readonly id: number;
}

export interface RemoveMemberRequest extends Forwardable {
  readonly op: 'removeMember';
  readonly id: number;
}

/** Removes a member and makes the learner `by` a voter, in one step. */
export interface ReplaceMemberRequest extends Forwardable {
  readonly op: 'replaceMember';
  readonly id: number;
  readonly by: number;
}

export type MembershipRequest =
  AddMemberRequest | PromoteMemberRequest | RemoveMemberRequest | ReplaceMemberRequest;

/** Makes another voter the leader. */
export interface TransferRequest extends Forwardable {
  readonly op: 'transfer';
  /** Undefined: the next voter by id that is up to date. */
  readonly target: number | undefined;
}

/** Raises the cluster version to the newest one that all members support. */
export interface FinishUpgradeRequest extends Forwardable {
  readonly op: 'finishUpgrade';
}

export interface ChangeResult extends LeaderHint {
  /** Log index of the resulting configuration. */
  readonly index: number;
}

export interface TransferResult extends LeaderHint {
  /** Id of the new leader. */
  readonly node: number;
}

export function addMemberRequest(id: number, address: string): Envelope {
  return { control: { op: 'addMember', id, address }, raw: [] };
}

export function promoteMemberRequest(id: number): Envelope {
  return { control: { op: 'promoteMember', id }, raw: [] };
}

export function removeMemberRequest(id: number): Envelope {
  return { control: { op: 'removeMember', id }, raw: [] };
}

export function replaceMemberRequest(id: number, by: number): Envelope {
  return { control: { op: 'replaceMember', id, by }, raw: [] };
}

export function transferRequest(target: number | undefined): Envelope {
  return { control: { op: 'transfer', target }, raw: [] };
}

export function finishUpgradeRequest(): Envelope {
  return { control: { op: 'finishUpgrade' }, raw: [] };
}

export function changeResult(result: ChangeResult): Envelope {
  return { control: { index: result.index, leader: result.leader }, raw: [] };
}

export function transferResult(result: TransferResult): Envelope {
  return { control: { node: result.node, leader: result.leader }, raw: [] };
}

/** @throws DleError `DLE_FORMAT` */
export function parseChangeResult(control: unknown): ChangeResult {
  const fields = new FieldReader(control, badAnswer);
  return { index: fields.integer('index'), leader: readHint(fields) };
}

/** @throws DleError `DLE_FORMAT` */
export function parseTransferResult(control: unknown): TransferResult {
  const fields = new FieldReader(control, badAnswer);
  return { node: fields.integer('node'), leader: readHint(fields) };
}

/** The message in which a node tells a client the members of its cluster. */
export interface MembersNotice {
  readonly cluster: string;
  /** The log index of the configuration, or 0 if the node has none yet. */
  readonly index: number;
  readonly addresses: readonly string[];
  /** Whether the node itself is one of the members. */
  readonly isMember: boolean;
  /** The cluster version. A node that supports none above 9 leaves it out. */
  readonly level?: number | undefined;
}

const MEMBERS_NOTICE = 'members';

export function membersNotice(notice: MembersNotice): Envelope['control'] {
  return { op: MEMBERS_NOTICE, ...notice };
}

/** Returns undefined for another message. @throws DleError `DLE_FORMAT` */
export function parseMembersNotice(control: Envelope['control']): MembersNotice | undefined {
  if (control.op !== MEMBERS_NOTICE) return undefined;
  const fields = new FieldReader(control, badAnswer);
  return {
    cluster: fields.text('cluster'),
    index: fields.integer('index'),
    addresses: fields.list('addresses', Number.MAX_SAFE_INTEGER).map(String),
    isMember: fields.flag('isMember'),
    level: fields.optionalInteger('level'),
  };
}
