import { DleError, type DleErrorCode } from '@dle/common';
import { FIRST_CLUSTER_VERSION, NEWEST_CLUSTER_VERSION } from '@dle/protocol/internal';
import { outdated } from '../../base/shared/cluster-version.js';
import type { Member, PeerHint } from '../../base/shared/member.js';
import type { NodeInfo } from '../peers/identify.js';
import { wipedAdvice } from '../peers/identity-conflicts.js';

export interface Answer {
  readonly peer: PeerHint;
  /** Undefined if the peer did not answer. */
  readonly info?: NodeInfo | undefined;
  /** Why the peer refused the connection or was silent, if waiting may not help. */
  readonly refusal?: string | undefined;
}

export interface DecideOptions {
  /** Never form a cluster. */
  readonly joinsOnly?: boolean;
  /** How many nodes the cluster needs to form. Undefined if `peers` names each of them. */
  readonly expected?: number | undefined;
  /** Whether the address that this node advertises leads to other nodes as well. */
  readonly isAddressShared?: boolean;
  /** Nodes that do not answer at the addresses that they advertise. */
  readonly unreachable?: readonly Member[];
}

export type Decision =
  /**
   * Create the first configuration with these members, at the highest cluster version that all
   * support.
   */
  | { readonly kind: 'form'; readonly members: readonly Member[]; readonly level: number }
  /** Join this existing cluster, which has this node as a member. */
  | { readonly kind: 'adopt'; readonly cluster: string; readonly members: readonly Member[] }
  /** Stop the node. The error says what to do. */
  | { readonly kind: 'refuse'; readonly error: DleError }
  /** Ask the peers again. `met` is what this node tells them about the nodes that it knows. */
  | { readonly kind: 'wait'; readonly reason: string; readonly met: readonly string[] };

/** Returns `<id>@<instance>` for each node, sorted by id, so that nodes can compare their lists. */
export function metOf(...members: readonly Member[]): readonly string[] {
  const sorted = [...members].sort((a, b) => a.id - b.id);
  return sorted.map(({ id, instance }) => `${id}@${instance}`);
}

/**
 * Decides what an empty node does after it has asked its peers once.
 *
 * Only the node with the lowest id forms the cluster, and only if all peers answer, all are empty
 * and all know the same nodes. Otherwise two nodes with different peer lists could form two
 * clusters. If a cluster exists without this node, the node waits until it is added.
 */
export function decide(
  self: Member,
  answers: readonly Answer[],
  options: DecideOptions = {},
): Decision {
  const { joinsOnly = false, expected } = options;
  const met = new Map<string, NodeInfo>();
  const problems: string[] = [];
  const copies: NodeInfo[] = [];
  for (const { peer, info, refusal } of answers) {
    const tooOld = info && outdated(info.id, info.level);
    if (tooOld) problems.push(tooOld.message);
    else if (info === undefined) problems.push(refusal ?? `no answer from ${peer.address}`);
    else if (peer.id !== undefined && peer.id !== info.id) {
      problems.push(`${peer.address} is node ${info.id}, not ${peer.id}`);
    } else if (info.instance !== self.instance) met.set(info.instance, info);
    else if (info.id !== self.id || info.address !== self.address) copies.push(info);
  }
  const others = [...met.values()];
  // If the cluster forms by a number of nodes, their ids are checked only when all of them are
  // known.
  const isCounted = expected !== undefined;
  const early =
    refuseCopy(copies) ??
    joinExisting(self, others) ??
    (isCounted ? undefined : refuseSameId(self, others));
  if (early !== undefined) return early;
  if (joinsOnly) return { kind: 'wait', reason: waitsToBeAdded(self), met: metOf(self) };
  return formTogether(self, others, problems, options);
}

function joinExisting(self: Member, others: readonly NodeInfo[]): Decision | undefined {
  const replaced = new Set(others.flatMap((info) => info.replaced ?? []));
  const formed = others.filter(({ cluster }) => cluster !== undefined && !replaced.has(cluster));
  if (new Set(formed.map((info) => info.cluster)).size > 1) {
    const list = formed.map((info) => `${info.address} in ${info.cluster}`).join(', ');
    return refuse('DLE_FOREIGN_CLUSTER', `the peers belong to different clusters: ${list}`);
  }
  for (const info of formed) {
    const known = info.members?.find((member) => member.id === self.id);
    if (known === undefined) continue;
    if (known.instance !== self.instance) return refuseInstance(self, info, known);
    return { kind: 'adopt', cluster: info.cluster!, members: info.members! };
  }
  const retired = formed.find((info) => info.retired?.includes(self.id));
  if (retired !== undefined) return refuseRetired(self, retired);
  const settled = formed.find((info) => info.members !== undefined && info.members.length > 0);
  if (settled === undefined) return undefined;
  const ids = settled.members!.map((member) => member.id).join(', ');
  const reason = `the cluster at ${settled.address} has the members ${ids}; ${waitsToBeAdded(self)}`;
  return { kind: 'wait', reason, met: metOf(self) };
}

function waitsToBeAdded({ id, address }: Member): string {
  return `this node waits until 'dle member add ${id} ${address}' adds it`;
}

function refuseRetired(self: Member, info: NodeInfo): Decision {
  return refuse(
    'DLE_MEMBER_REMOVED',
    `node ${self.id} has been removed from the cluster at ${info.address}, and ids are never ` +
      'reused: start this node with another --id',
    alternativeIds(self, info),
  );
}

function refuseInstance(self: Member, info: NodeInfo, known: Member): Decision {
  return refuse(
    'DLE_WIPED_MEMBER',
    `the cluster at ${info.address} knows node ${self.id} (at ${known.address}) by another data ` +
      `directory, instance ${known.instance}; this one is empty. ${wipedAdvice(self.id)}`,
    alternativeIds(self, info),
  );
}

function refuseCopy([copy]: readonly NodeInfo[]): Decision | undefined {
  if (copy === undefined) return undefined;
  return refuse(
    'DLE_DUPLICATE_ID',
    `this node and the node at ${copy.address} have copies of the same data directory: start each ` +
      'node with its own --id and an empty directory',
  );
}

function refuseSameId(self: Member, others: readonly NodeInfo[]): Decision | undefined {
  const other = others.find((info) => info.id === self.id);
  if (other === undefined) return undefined;
  return refuse(
    'DLE_DUPLICATE_ID',
    `the node at ${other.address} also has id ${self.id}: start each node with its own --id`,
  );
}

/**
 * Refuses a node whose id is not unique, and offers it another one: the position of its address
 * among those of all nodes. With `--id auto`, it starts again with this id.
 */
function refuseTakenId(self: Member, others: readonly Member[]): Decision | undefined {
  const twin = others.find(({ id }) => id === self.id);
  const addresses = [self, ...others].map(({ address }) => address).sort();
  const nextId = addresses.indexOf(self.address) + 1;
  if (twin === undefined || nextId === self.id) return undefined;
  return refuse(
    'DLE_DUPLICATE_ID',
    `the node at ${twin.address} also has id ${self.id}: start each node with its own --id, or all ` +
      'with --id auto',
    { nextId },
  );
}

function formTogether(
  self: Member,
  others: readonly NodeInfo[],
  problems: readonly string[],
  { expected, unreachable = [], isAddressShared = false }: DecideOptions,
): Decision {
  const isCounted = expected !== undefined;
  const ids = [self.id, ...others.map((info) => info.id)].sort((a, b) => a - b);
  const met = metOf(self, ...others);
  const wait = (reason: string): Decision => ({ kind: 'wait', reason, met });
  // An incomplete list is not announced, because a peer could take it for the complete one.
  if (problems.length > 0) return { kind: 'wait', reason: problems.join('; '), met: metOf(self) };
  // If `peers` names each node, members find each other by these addresses as well.
  const twin = isCounted ? others.find(({ address }) => address === self.address) : undefined;
  if (isAddressShared || twin !== undefined) {
    const reason =
      `${self.address}, which this node advertises, leads to other nodes as well` +
      `${twin === undefined ? '' : `, such as node ${twin.id}`}: start each node with an --advertise ` +
      'HOST:PORT of its own';
    return { kind: 'wait', reason, met: metOf(self) };
  }
  if (isCounted && ids.length < expected) {
    const reason = tooFew([self, ...others], expected, unreachable);
    return { kind: 'wait', reason, met: metOf(self) };
  }
  const twice = ids.find((id, position) => ids.indexOf(id) !== position);
  if (twice !== undefined) {
    const refusal = isCounted ? refuseTakenId(self, others) : undefined;
    if (refusal !== undefined) return refusal;
    const where = others.filter((info) => info.id === twice).map((info) => info.address);
    return wait(`the nodes at ${where.join(' and ')} both have id ${twice}`);
  }
  if (others.some((info) => info.cluster !== undefined)) {
    return wait('a peer is in a cluster and does not know its members yet');
  }
  const other = others.find((info) => info.met.join() !== met.join());
  if (other !== undefined) {
    return wait(`node ${other.id} knows ${shown(other.met)}, this node knows ${shown(met)}`);
  }
  if (ids[0] !== self.id) return wait(`node ${ids[0]} has the lowest id and forms the cluster`);
  const members = [self, ...others]
    .map(({ id, instance, address }) => ({ id, instance, address }))
    .sort((a, b) => a.id - b.id);
  const level = Math.min(
    NEWEST_CLUSTER_VERSION,
    ...others.map((info) => info.level ?? FIRST_CLUSTER_VERSION),
  );
  return { kind: 'form', members, level };
}

/** Returns the reason for waiting if fewer nodes have met than the cluster needs to form. */
function tooFew(
  found: readonly Member[],
  expected: number,
  unreachable: readonly Member[],
): string {
  const list = (members: readonly Member[]): string =>
    members.map(({ id, address }) => `node ${id} at ${address}`).join(', ');
  // List addresses and not ids, because with --id auto the ids may still change.
  const addresses = found.map(({ address }) => address).join(', ');
  const missing =
    unreachable.length === 0
      ? ''
      : `. At these addresses, which they advertise, this node does not reach them: ${list(unreachable)}`;
  return (
    `the cluster forms when ${expected} nodes have met (--nodes), and this node has found ` +
    `${found.length}: ${addresses}${missing}`
  );
}

/** Shortens each instance to 4 characters, which distinguishes two nodes with the same id. */
function shown(met: readonly string[]): string {
  return met.map((name) => name.replace(/(@.{4}).*/, '$1')).join(', ') || 'no node';
}

/**
 * Error details for a caller that can start the node under another id: the next free id, and the
 * member at this node's address, which the node could replace.
 */
function alternativeIds(
  { address }: Member,
  { members = [], retired = [] }: NodeInfo,
): NonNullable<DleError['details']> {
  const nextId = Math.max(...members.map(({ id }) => id), ...retired) + 1;
  const lostId = members.find((member) => member.address === address)?.id;
  return lostId === undefined ? { nextId } : { nextId, lostId };
}

function refuse(code: DleErrorCode, message: string, details: DleError['details'] = {}): Decision {
  return { kind: 'refuse', error: new DleError(code, message, { details }) };
}
