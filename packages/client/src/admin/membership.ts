/** The requests that show and change the members and the leader. See the methods of `Client`. */
import { checkOptions, DleError } from '@dle/common';
import type { Reply } from '@dle/net';
import {
  type Envelope,
  finishUpgradeRequest,
  type NodeStatus,
  parseChangeResult,
  parseStatus,
  parseTransferResult,
  statusRequest,
  transferRequest,
} from '@dle/protocol';
import { FIRST_CLUSTER_VERSION } from '@dle/protocol/internal';
import { CALL_OPTIONS, type CallOptions } from '../base/client-options.js';
import type { Calls } from '../transport/calls.js';
import type { NodeConnection } from '../transport/node-connection.js';
import { routeToAny } from '../transport/route.js';

export async function changeMembers(
  calls: Calls,
  name: string,
  envelope: Envelope,
  options: CallOptions | undefined,
): Promise<{ index: number }> {
  checkOptions(options, CALL_OPTIONS, name);
  const request = { name, envelope, idempotent: false };
  return { index: (await calls.askLeader(request, parseChangeResult, options)).index };
}

export async function finishUpgrade(
  calls: Calls,
  options: CallOptions | undefined,
): Promise<{ index: number }> {
  const result = await changeMembers(calls, 'end of the upgrade', finishUpgradeRequest(), options);
  // An old leader takes its own cluster version for the newest, and reports success.
  const { level = FIRST_CLUSTER_VERSION, members } = await askStatus(calls, undefined, options);
  const newest = Math.max(...members.map((member) => member.level ?? FIRST_CLUSTER_VERSION));
  const old = members.filter((member) => (member.level ?? newest) < newest);
  if (level >= newest || old.length === 0) return result;
  const obstacles = old.map(({ id, address }) => `node ${id} at ${address} runs an old release`);
  throw new DleError(
    'DLE_CHANGE_REFUSED',
    `the upgrade cannot be finished yet: ${obstacles.join('; ')}. Start each member with the new release`,
    { details: { reason: 'outdated' } },
  );
}

export async function transferLeadership(
  calls: Calls,
  target: number | undefined,
  options: CallOptions | undefined,
): Promise<{ node: number }> {
  checkOptions(options, CALL_OPTIONS, 'transfer');
  const request = { name: 'transfer', envelope: transferRequest(target), idempotent: false };
  return { node: (await calls.askLeader(request, parseTransferResult, options)).node };
}

/** Asks a node for its status. If it leads, later calls go to it directly. */
export function askStatus(
  calls: Calls,
  endpoint: string | undefined,
  options: CallOptions | undefined,
): Promise<NodeStatus> {
  const read = (control: unknown, connection: NodeConnection): NodeStatus => {
    const status = parseStatus(control);
    if (status.role === 'leader') calls.components.pool.suggestLeader(connection);
    return status;
  };
  return askNode(calls, statusRequest(), read, endpoint, options);
}

/** Asks the node at `endpoint` about itself, or any node. */
export async function askNode<Result>(
  calls: Calls,
  envelope: Envelope,
  read: (control: unknown, connection: NodeConnection) => Result,
  endpoint: string | undefined,
  options: CallOptions | undefined,
): Promise<Result> {
  const name = String(envelope.control.op);
  checkOptions(options, CALL_OPTIONS, name);
  const parse = ({ control }: Reply, connection: NodeConnection): Result =>
    read(control, connection);
  const request = { name, envelope, idempotent: true, anyNode: true, parse };
  if (endpoint === undefined) return calls.perform(request, options);
  const { connection, release } = calls.components.pool.acquire(endpoint, true);
  return calls.perform({ ...request, route: routeToAny(connection) }, options).finally(release);
}
