import { DleError, isDleError, systemClock } from '@dle/common';
import { realSleep } from '@dle/common/internal';
import { isAddress } from '@dle/net/internal';
import type { NodeStatus } from '@dle/protocol';
import { spareVoters } from '@dle/protocol/internal';
import type { Client } from '../client.js';
import { DEFAULT_ENDPOINTS, startOrName } from './default-endpoints.js';

/** The result of asking one address for its status. */
export interface Finding {
  readonly address: string;
  readonly status: NodeStatus | undefined;
  /** Why there is no status. */
  readonly error: DleError | undefined;
  /**
   * Id of the node. If the node has not answered, the id of the member with this address, if there
   * is one.
   */
  readonly node: number | undefined;
}

export interface Survey {
  readonly findings: readonly Finding[];
  /** Id of the leader in the newest term that a node reports. */
  readonly leader: number | undefined;
  /** The cluster that has a leader and that most of the answering nodes belong to. */
  readonly cluster: string | undefined;
  /** The newest status that a node of the cluster reports. Its members are the present ones. */
  readonly newest: NodeStatus | undefined;
}

const REFUSALS = ['DLE_UNAUTHENTICATED', 'DLE_FORBIDDEN', 'DLE_HELLO_REFUSED'] as const;

/**
 * The timeout of the first request to a node, in milliseconds. It doubles for each further request.
 */
const FIRST_REQUEST_MS = 75;

/**
 * A node that is silent for this time is reported as such if others answer, in milliseconds. After
 * 500 ms, the leader has noticed as well that the node does not respond.
 */
const SILENT_MS = 525;

/** After this time, a node has noticed that another one does not respond. */
const LEADER_LOST_MS = 1_000;

/** Interval between two requests to a node that may notice the loss of another one. */
const POLL_MS = 50;

/** Says why no leader has answered. */
export function whyNoLeader({ findings, leader }: Survey): string {
  if (findings.every(({ status }) => status === undefined)) {
    const [refusal] = findings.flatMap(({ error }) => refusalIn(error) ?? []);
    return (
      refusal?.message ?? `no node answers; ${startOrName(findings.map(({ address }) => address))}`
    );
  }
  if (leader === undefined) return 'the cluster has no leader';
  return `the leader, node ${leader}, does not answer`;
}

/** Returns the refusal of a node that answers, but does not show its status to this client. */
export function refusalIn(error: DleError | undefined): DleError | undefined {
  // After a timeout, the last answer of the node is the cause.
  return [error, error?.cause].find((one) => isDleError(one, ...REFUSALS)) as DleError | undefined;
}

/**
 * Asks every endpoint, which may be the directory of `client`, and every member that a node
 * reports. Waits for the whole `timeoutMs` only
 * while no node answers. If a node does not answer, the others are asked again at the end: their
 * first answer may be older than its failure.
 */
export async function surveyCluster(
  client: Client,
  endpoints: readonly string[],
  timeoutMs: number,
): Promise<Survey> {
  const startedAt = systemClock.now();
  const endsAt = startedAt + timeoutMs;
  // A distant cluster needs more time for each answer.
  let silentMs = Number.POSITIVE_INFINITY;
  const found = new Map<string, Finding | undefined>();
  const ask = async (address: string): Promise<void> => {
    if (found.has(address)) return;
    found.set(address, undefined);
    const finding = await askPatiently(client, address, endsAt, () => silentMs);
    found.set(address, finding);
    if (finding.status === undefined) return;
    silentMs = Math.min(silentMs, Math.max(SILENT_MS, 2 * (systemClock.now() - startedAt)));
    const findings = settled(found);
    const answered = new Set(findings.map(({ node }) => node));
    const others = finding.status.members.filter(({ id }) => !answered.has(id));
    await Promise.all(others.map((other) => ask(other.address)));
  };
  await Promise.all(endpoints.map(ask));
  const isDefault = endpoints.join() === DEFAULT_ENDPOINTS;
  const listed = isDefault ? [] : endpoints;
  let findings = settled(found);
  let survey = surveyOf(findings, listed);
  if (findings.every(({ status }) => status !== undefined)) return survey;
  const decidedAt = Math.min(endsAt, startedAt + LEADER_LOST_MS);
  for (;;) {
    findings = await Promise.all(findings.map((finding) => askAgain(client, finding)));
    survey = surveyOf(findings, listed);
    if (!isLeaderInDoubt(survey) || systemClock.now() >= decidedAt) return survey;
    await realSleep(POLL_MS);
  }
}

/**
 * Builds a survey from the findings. `listed` has the addresses that the user has named. Any other
 * address is left out if no node answers there and no member has it.
 */
export function surveyOf(
  findings: readonly Finding[],
  listed: readonly string[] = findings.map(({ address }) => address),
): Survey {
  const cluster = mainCluster(findings);
  const newest = newestStatus(findings, cluster);
  const named = new Map(newest?.members.map(({ address, id }) => [address, id]));
  const answered = new Set(findings.map(({ node }) => node));
  const known = findings
    .map((finding) => ({ ...finding, node: finding.node ?? named.get(finding.address) }))
    .filter(({ status, node, address }) => {
      if (status !== undefined) return true;
      // A member may have answered under another address.
      if (node !== undefined) return !answered.has(node);
      return named.size === 0 || listed.includes(address);
    });
  return { findings: oncePerNode(known), leader: newestLeader(findings, cluster), cluster, newest };
}

/**
 * Returns a follower that is connected to the leader, for the case that this process cannot reach
 * the leader.
 */
export function followerOf({
  findings,
  leader,
  cluster,
}: Pick<Survey, 'findings' | 'leader' | 'cluster'>): NodeStatus | undefined {
  if (leader === undefined) return undefined;
  const follows = ({ status }: Finding): boolean =>
    status?.cluster === cluster &&
    status?.leader === leader &&
    status.members.some(({ id, reachable }) => id === leader && reachable === true);
  return findings.find(follows)?.status;
}

/**
 * Whether only a follower says that the leader works, or only the leader that a majority does. That
 * node may not have noticed a failure yet.
 */
function isLeaderInDoubt(survey: Survey): boolean {
  const { findings } = survey;
  const leader = statusOf(findings, survey.leader);
  if (leader === undefined) return followerOf(survey) !== undefined;
  return spareVoters(leader.members, ({ id }) => statusOf(findings, id) !== undefined) < 0;
}

function settled(found: ReadonlyMap<string, Finding | undefined>): Finding[] {
  return [...found.values()].filter((finding) => finding !== undefined);
}

/**
 * Asks a node until it answers. As soon as another node has answered, `silentMs` returns how long
 * to wait for a silent node, and a node that refuses the connection is not asked again.
 *
 * It adds up the timeouts of its requests instead of reading the clock, so that a pause of this
 * process does not count against the node.
 */
async function askPatiently(
  client: Client,
  address: string,
  endsAt: number,
  silentMs: () => number,
): Promise<Finding> {
  let waitedMs = 0;
  for (let requestMs = FIRST_REQUEST_MS; ; requestMs *= 2) {
    const limitMs = Math.max(1, Math.min(requestMs, endsAt - systemClock.now()));
    const finding = await askNode(client, address, limitMs);
    if (finding.status !== undefined || refusalIn(finding.error)) return finding;
    waitedMs += limitMs;
    const isSilent = isSilence(finding.error);
    const isOver = waitedMs >= silentMs() || (!isSilent && silentMs() < Number.POSITIVE_INFINITY);
    if (!isOver && systemClock.now() < endsAt) continue;
    const message = `no answer within ${Math.round(waitedMs)} ms`;
    return isSilent ? { ...finding, error: new DleError('DLE_TIMEOUT', message) } : finding;
  }
}

/** Whether the node has neither answered nor refused the connection. */
function isSilence(error: DleError | undefined): boolean {
  if (!isDleError(error, 'DLE_TIMEOUT')) return false;
  return error.cause === undefined || isDleError(error.cause, 'DLE_TIMEOUT');
}

async function askNode(client: Client, address: string, timeoutMs: number): Promise<Finding> {
  try {
    const status = await client.status(isAddress(address) ? address : undefined, {
      timeoutMs: Math.ceil(timeoutMs),
    });
    return { address, status, error: undefined, node: status.node };
  } catch (thrown) {
    return { address, status: undefined, error: DleError.from(thrown), node: undefined };
  }
}

async function askAgain(client: Client, before: Finding): Promise<Finding> {
  if (before.status === undefined) return before;
  const now = await askNode(client, before.address, SILENT_MS);
  return now.status === undefined ? before : now;
}

/**
 * Removes duplicates, because a node may have two addresses. Sorts by id, with unknown ids last.
 */
function oncePerNode(findings: readonly Finding[]): Finding[] {
  const seen = new Set<string>();
  const byNode = (finding: Finding) => finding.node ?? Number.POSITIVE_INFINITY;
  return findings
    .filter(({ status }) => {
      if (status === undefined) return true;
      const isNew = !seen.has(status.instance);
      seen.add(status.instance);
      return isNew;
    })
    .sort((a, b) => (byNode(a) === byNode(b) ? 0 : byNode(a) - byNode(b)));
}

/**
 * Returns the cluster that most nodes report, and the first one of several with the same number. A
 * cluster with a leader comes before one without: a single old node may have returned after its
 * cluster was replaced with `dle-server recover`.
 */
function mainCluster(findings: readonly Finding[]): string | undefined {
  const weights = new Map<string, number>();
  for (const { status } of findings) {
    const { cluster, leader } = status ?? {};
    if (cluster === undefined) continue;
    const weight = leader === undefined ? 1 : findings.length;
    weights.set(cluster, (weights.get(cluster) ?? 0) + weight);
  }
  return [...weights].sort(([, a], [, b]) => b - a)[0]?.[0];
}

function newestStatus(
  findings: readonly Finding[],
  cluster: string | undefined,
): NodeStatus | undefined {
  return statusesIn({ findings, cluster })
    .filter(({ role, members }) => role !== 'removed' && members.length > 0)
    .sort((a, b) => b.term - a.term || b.commit - a.commit)[0];
}

function newestLeader(
  findings: readonly Finding[],
  cluster: string | undefined,
): number | undefined {
  const newest = statusesIn({ findings, cluster }).sort((a, b) => b.term - a.term);
  const term = newest[0]?.term;
  return newest.find((status) => status.term === term && status.leader !== undefined)?.leader;
}

/** Returns what the nodes of one cluster have answered. */
export function statusesIn({
  findings,
  cluster,
}: Pick<Survey, 'findings' | 'cluster'>): NodeStatus[] {
  return findings.flatMap(({ status }) => (status && status.cluster === cluster ? [status] : []));
}

/** Returns what the node with this id has answered. */
export function statusOf(
  findings: readonly Finding[],
  id: number | undefined,
): NodeStatus | undefined {
  return findings.find(({ node, status }) => node === id && status)?.status;
}
