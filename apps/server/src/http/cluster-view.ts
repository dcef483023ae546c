import type { Client } from '@dle/client';
import {
  describeHealth,
  type Finding,
  refusalIn,
  type Survey,
  surveyCluster,
} from '@dle/client/internal';
import type { MemberView } from '@dle/console';
import type { NodeRole, NodeStatus } from '@dle/protocol';

/** How long to wait for nodes that do not answer, in milliseconds. */
const SURVEY_MS = 2_000;

const ROLES: Readonly<Record<NodeRole, string>> = {
  leader: 'leads',
  follower: 'follows',
  preCandidate: 'looks for a leader',
  candidate: 'asks for votes',
  forming: 'starts',
  restarting: 'restarts',
  failed: 'has failed',
  removed: 'was removed',
};
const HEALTHY: ReadonlySet<NodeRole> = new Set(['leader', 'follower']);

/** What `dle status` would say about the cluster of this node. */
export interface ClusterHealth {
  readonly isWritable: boolean;
  readonly health: readonly string[];
  readonly members: readonly MemberView[];
}

/** Asks all members, as `dle status` does. */
export async function viewCluster(client: Client, own: NodeStatus): Promise<ClusterHealth> {
  const addresses = [own.address, ...own.members.map(({ address }) => address)];
  const survey = await surveyCluster(client, [...new Set(addresses)], SURVEY_MS);
  const { findings, leader } = survey;
  const leading = findings.find(({ node, status }) => node === leader && status)?.status;
  return {
    isWritable: leader !== undefined && leading?.reason === undefined,
    health: describeHealth(survey),
    members: findings.map((finding) => viewMember(finding, survey, leading)),
  };
}

function viewMember(
  { node: id, address, status, error }: Finding,
  { leader }: Survey,
  leading: NodeStatus | undefined,
): MemberView {
  const member = leading?.members.find((one) => one.id === id);
  const isLearner = member?.kind === 'learner' && status?.role === 'follower';
  const silence = refusalIn(error) ? 'refuses to answer' : 'no answer';
  return {
    id,
    address,
    state: status === undefined ? silence : isLearner ? 'learns' : ROLES[status.role],
    isLeader: id !== undefined && id === leader && status !== undefined,
    hasProblem: status === undefined || !HEALTHY.has(status.role) || status.reason !== undefined,
    // A new leader believes that a silent member lacks the whole log.
    lag: id === leader || status === undefined ? undefined : member?.lag,
  };
}
