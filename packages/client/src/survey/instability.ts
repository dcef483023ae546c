/** The lines of `dle status` that say that a cluster cannot keep a leader, and why. */

import type { NodeStatus } from '@dle/protocol';
import type { Survey } from './survey.js';
import { statusesIn } from './survey.js';

/**
 * Whether the whole cluster is unstable, and not only a minority of nodes that the others can do
 * without.
 */
export function isUnstable(survey: Survey): boolean {
  // Count only the nodes that report whether they are stable.
  const able = statusesIn(survey).filter(
    ({ electionTimeoutMs }) => electionTimeoutMs !== undefined,
  );
  const unstable = able.filter(({ instability }) => instability !== undefined);
  if (survey.leader === undefined) return unstable.length > 0;
  return 2 * unstable.length > able.length;
}

export function describeInstability(survey: Survey): string[] {
  const statuses = statusesIn(survey);
  const lines = statuses.flatMap(({ node, address, instability }) =>
    instability === undefined ? [] : [`Node ${node} at ${address} ${instability}.`],
  );
  // For an unstable cluster, one line is enough: each node also knows the delays of the others, so
  // they all say much the same.
  return [...(isUnstable(survey) ? lines.slice(0, 1) : lines), ...describeTimeouts(statuses)];
}

/**
 * Returns a warning if the election timeouts differ. The node with the shortest one decides how
 * long a leader may be silent.
 */
function describeTimeouts(statuses: readonly NodeStatus[]): string[] {
  const known = statuses.filter(({ electionTimeoutMs }) => electionTimeoutMs !== undefined);
  if (new Set(known.map(({ electionTimeoutMs }) => electionTimeoutMs)).size < 2) return [];
  const values = known.map(({ node, electionTimeoutMs }) => `${electionTimeoutMs} at node ${node}`);
  return [`electionTimeoutMs is ${values.join(', ')}. Use the same value on all nodes.`];
}
