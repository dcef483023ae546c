import { timeOfDay } from '@dle/common/internal';
import { DIRECTORY_ADDRESS } from '@dle/net/internal';
import type { MemberStatus, NodeStatus } from '@dle/protocol';
import { spareVoters } from '@dle/protocol/internal';
import { describeInstability, isUnstable } from './instability.js';
import { describeUpgrade } from './releases.js';
import {
  type Finding,
  followerOf,
  refusalIn,
  type Survey,
  statusesIn,
  statusOf,
  whyNoLeader,
} from './survey.js';

/** A lag of this many entries is normal under load. */
const USUAL_LAG = 10_000;
const DAY_MS = 86_400_000;

/** After this time, nodes that know where the others are have connected to them. */
const CONNECT_MS = 10_000;

/**
 * Summarizes the cluster for an operator: whether clients can write, how many more nodes can fail,
 * which nodes have a problem, and what to do.
 */
export function describeHealth(survey: Survey, now: number = timeOfDay()): string[] {
  const { findings, leader } = survey;
  if (findings.every(({ status }) => status === undefined)) return [withoutAnswer(survey)];
  const source = statusOf(findings, leader);
  const view = source ?? followerOf(survey);
  const instability = describeInstability(survey);
  if (view === undefined) {
    const [summary, ...lastResort] = withoutLeader(survey);
    return [summary!, ...instability, ...problems(survey, undefined), ...lastResort];
  }
  // A leader steps down only an election timeout after it has lost its majority.
  if (source !== undefined && !reachesMajority(survey, source)) {
    const cannot = `Clients cannot write: the leader, node ${leader}, reaches no majority.`;
    return [cannot, ...instability, ...problems(survey, undefined)];
  }
  const summary = isUnstable(survey)
    ? 'Reads and writes often fail: the cluster cannot keep a leader.'
    : `${describeWrites(view, source !== undefined)} ${describeSpares(survey, view)}`.trimEnd();
  return [
    summary,
    ...instability,
    ...problems(survey, view),
    ...describeUpgrade(findings.filter(({ status }) => status?.cluster === survey.cluster)),
    ...describeBackup(view, now),
  ];
}

function withoutAnswer(survey: Survey): string {
  const [refusal] = survey.findings.flatMap(({ error }) => refusalIn(error) ?? []);
  if (refusal !== undefined) {
    const isIncompatible = refusal.code === 'DLE_HELLO_REFUSED';
    const next = isIncompatible
      ? 'Check --tls-ca and --endpoints.'
      : 'Give a token with --token-file.';
    return `Whether clients can write is unknown: ${refusal.message}. ${next}`;
  }
  return 'No node answers. If there are no others, clients cannot read or write.';
}

function reachesMajority(survey: Survey, leader: NodeStatus): boolean {
  const isUp = canElectIn(survey, leader);
  return spareVoters(leader.members, (member) => isUp(member) && !isCutOff(member, leader)) >= 0;
}

function describeWrites({ node, leader, reason }: NodeStatus, isLeader: boolean): string {
  if (!isLeader) {
    return `Clients can read and write through node ${node}, which reaches the leader, node ${leader}.`;
  }
  if (reason === undefined) return 'Clients can read and write.';
  return `Clients can read, and cannot write: ${reason}.`;
}

/** Says how many nodes are missing for a majority, and what to do if they are lost. */
function withoutLeader(survey: Survey): string[] {
  const { newest } = survey;
  if (newest === undefined)
    return ['Clients cannot write: the nodes that answer are in no cluster yet.'];
  const cannot = `Clients cannot write: ${whyNoLeader(survey)}.`;
  const missing = -spareVoters(newest.members, canElectIn(survey, newest));
  if (missing <= 0) {
    const outlook = isUnstable(survey)
      ? 'Enough nodes are up, but they cannot keep a leader.'
      : 'Enough nodes are up: they elect one within seconds.';
    const next = withoutContact(survey, newest) ?? outlook;
    return [`${cannot} ${next}`];
  }
  return [
    `${cannot} ${missing === 1 ? 'One more node' : `${missing} more nodes`} must be up.`,
    'If too many are lost for good: dle-server recover, on the node with the newest data.',
  ];
}

/**
 * Whether a member can take part in an election. One that starts, or that waits for the log, can do
 * so in a moment, and a full disk does not prevent it.
 */
function canElectIn({ findings }: Survey, view: NodeStatus): (member: MemberStatus) => boolean {
  return (member) => {
    const status = statusOf(findings, member.id);
    if (status === undefined) return isReachedBy(view, member);
    return status.cluster === view.cluster && !['failed', 'removed'].includes(status.role);
  };
}

/** Says what to do if the nodes look for each other at addresses that they have left. */
function withoutContact({ findings }: Survey, view: NodeStatus): string | undefined {
  const isInContact = spareVoters(view.members, ({ reachable }) => reachable === true) >= 0;
  if (isInContact) return undefined;
  const running = statusesIn({ findings, cluster: view.cluster });
  const isEarly = running.some(({ uptimeMs }) => uptimeMs < CONNECT_MS);
  if (isEarly || !running.some((status) => hasMoved(status, view))) return undefined;
  const peers = running.map(({ address }) => address).join(',');
  return `The nodes do not find each other at their new addresses. Restart them with --peers ${peers}`;
}

/** Whether the members know this node by another address than its present one. */
function hasMoved({ node, address }: NodeStatus, { members }: NodeStatus): boolean {
  const known = members.find(({ id }) => id === node)?.address ?? address;
  // Clients find a directory through its socket, whatever address its node has had.
  return known !== address && ![known, address].includes(DIRECTORY_ADDRESS);
}

/** Says how many more voters can fail. */
function describeSpares(survey: Survey, view: NodeStatus): string {
  const { members, reason, address } = view;
  if (address === DIRECTORY_ADDRESS) return '';
  const voters = members.filter(({ kind }) => kind !== 'learner' && kind !== 'joining');
  if (voters.length === 1) return 'There is one node: if it fails, there is no other.';
  const spares = spareVoters(members, countsIn(survey, view));
  if (spares <= 0) return reason === undefined ? 'If one more node fails, they cannot.' : '';
  return spares === 1 ? 'One more node can fail.' : `${spares} more nodes can fail.`;
}

/**
 * Whether a member counts towards a majority, by its own status or by what `view` reports about it.
 */
function countsIn({ findings }: Survey, view: NodeStatus): (member: MemberStatus) => boolean {
  return (member) => {
    const { id, lag = 0, caughtUp, reachable } = member;
    const status = statusOf(findings, id);
    if (status === undefined) return isReachedBy(view, { caughtUp, reachable });
    if (hasProblem(status) || status.cluster !== view.cluster || isCutOff(member, view)) {
      return false;
    }
    return caughtUp !== false || lag === 0;
  };
}

/** Whether the leader has no connection with a member, which may still answer this process. */
function isCutOff({ id, reachable }: MemberStatus, { role, node }: NodeStatus): boolean {
  return role === 'leader' && id !== node && reachable === false;
}

/**
 * Whether a member works although this process cannot reach it. Only a leader knows this for
 * certain. A follower's connection to a hanging node stays open for a while, but a follower with a
 * leader has recently heard from it.
 */
function isReachedBy(
  { role, leader }: NodeStatus,
  { caughtUp, reachable }: Pick<MemberStatus, 'caughtUp' | 'reachable'>,
): boolean {
  // The leader notices a closed connection at once, and a silent member after half a second.
  if (role === 'leader') return caughtUp === true && reachable !== false;
  return leader !== undefined && reachable === true;
}

function hasProblem({ role, reason }: NodeStatus): boolean {
  const isOut = role === 'failed' || role === 'forming' || role === 'restarting';
  return isOut || role === 'removed' || reason !== undefined;
}

/** Returns a line for each node with a problem: what is wrong, and what to do. */
function problems(survey: Survey, view: NodeStatus | undefined): string[] {
  return survey.findings.flatMap((finding) => {
    const problem = problemOf(finding, survey, view);
    if (problem === undefined) return [];
    const { node, address } = finding;
    return [`${node === undefined ? 'The node' : `Node ${node}`} at ${address} ${problem}`];
  });
}

function problemOf(
  { node, status, error }: Finding,
  { cluster, newest, findings }: Survey,
  view: NodeStatus | undefined,
): string | undefined {
  const member = view?.members.find(({ id }) => id === node);
  if (status === undefined) {
    if (refusalIn(error)) return 'refuses to answer this command.';
    if (node === undefined && newest !== undefined) {
      return 'does not answer, and no member has this address. Leave it out of --endpoints.';
    }
    const sources = findings.filter(({ status }) => status?.cluster === cluster);
    const [startCommand] = sources.flatMap(({ status }) => status?.startCommand ?? []);
    return describeAbsence(node, member, view, startCommand);
  }
  const { role, repair, reason } = status;
  if (role === 'removed') return 'has been removed from the cluster. Stop it.';
  if (status.cluster !== undefined && status.cluster !== cluster) {
    return `is in another cluster, ${status.cluster}. Check its --data-dir, or --endpoints.`;
  }
  if (repair.repairing) return 'repairs its data by itself.';
  if (repair.damage !== undefined)
    return 'is damaged, and repairs itself as soon as others can help.';
  if (role === 'failed') {
    const why = reason === undefined ? '' : `: ${reason}`;
    return `has failed, and tries again by itself. Look at its disk and its log${why}.`;
  }
  if (reason !== undefined && status !== view) return `takes no writes: ${reason}.`;
  const isEarly = status.uptimeMs < CONNECT_MS;
  if (view !== undefined && member !== undefined && !isEarly && isCutOff(member, view)) {
    return `has no connection with the leader, node ${view.node}. Its log says why.`;
  }
  if (status.degraded !== undefined) return `is degraded: ${status.degraded}.`;
  if (view !== undefined && hasMoved(status, view)) {
    return `has left its old address. So that clients find it: dle member add ${node} ${status.address}`;
  }
  const { lag = 0 } = member ?? {};
  return lag > USUAL_LAG ? `catches up by itself: it lacks ${lag} entries.` : undefined;
}

function describeAbsence(
  node: number | undefined,
  member: MemberStatus | undefined,
  view: NodeStatus | undefined,
  startCommand: string | undefined,
): string {
  if (view !== undefined && member !== undefined && isReachedBy(view, member)) {
    return `does not answer here, but node ${view.node} reaches it.`;
  }
  if (startCommand !== undefined) return `does not answer. Start it again: ${startCommand}`;
  if (view === undefined || node === undefined) return 'does not answer. Start it again.';
  const next =
    member?.kind === 'learner'
      ? `dle member remove ${node}`
      : `start a new node with --join and a new --id, then dle member replace ${node} NEW_ID@HOST:PORT`;
  return `does not answer. Start it again. If it is lost for good: ${next}`;
}

function describeBackup({ backupVerifiedAt }: NodeStatus, now: number): string[] {
  if (backupVerifiedAt === undefined) return [];
  const days = Math.floor((now - backupVerifiedAt) / DAY_MS);
  if (days < 1) return [];
  return [`The last verified backup is ${days} ${days === 1 ? 'day' : 'days'} old.`];
}
