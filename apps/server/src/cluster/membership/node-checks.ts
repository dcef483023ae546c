import { DleError, isDleError } from '@dle/common';
import { FaultLog, sleep } from '@dle/common/internal';
import { DIRECTORY_ADDRESS } from '@dle/net/internal';
import { FIRST_CLUSTER_VERSION } from '@dle/protocol/internal';
import type { Member } from '../../base/shared/member.js';
import {
  IDENTIFY_TIMEOUT_MS,
  type IdentifyComponents,
  identify,
  identifyingClient,
  type NodeInfo,
} from '../peers/identify.js';

/** Delay between two checks whether a copy of this node has stopped, in milliseconds. */
const CHECK_COPY_MS = 1_000;

export interface NewMember {
  readonly member: Member;
  /** The highest cluster version that the node supports. */
  readonly level: number;
}

/**
 * Returns the error for a membership change that was refused before anything was written. The Raft
 * core has more reasons.
 *
 * - `unreachable`: a node does not answer.
 * - `retired`: the id belonged to a removed member.
 * - `outdated`: a node runs a release that is too old.
 */
export function refusedChange(
  reason: 'invalid' | 'unreachable' | 'retired' | 'outdated' | 'wouldLoseQuorum',
  message: string,
  cause?: unknown,
): DleError {
  return new DleError('DLE_CHANGE_REFUSED', message, { cause, details: { reason } });
}

/**
 * Asks the node at `address` for its identity before it is added to `cluster`. The node must have
 * the expected id, be in no other cluster, and be reachable at the address that it advertises.
 *
 * @throws DleError `DLE_CHANGE_REFUSED`
 */
export async function checkNewMember(
  components: IdentifyComponents,
  self: Member,
  expected: { readonly id: number; readonly address: string },
  cluster: string,
): Promise<NewMember> {
  const { id, address } = expected;
  const info = await askNodeInfo(components, self, address);
  if (info.id !== id) {
    throw refusedChange('invalid', `the node at ${address} is node ${info.id}, not ${id}`);
  }
  if (info.cluster !== undefined && info.cluster !== cluster) {
    throw refusedChange(
      'invalid',
      `node ${id} at ${address} is in another cluster (${info.cluster}), which it may have formed ` +
        'by itself: start it with an empty data directory and --join',
    );
  }
  if (info.address !== address) await checkAdvertised(components, self, info);
  const member = { id, instance: info.instance, address: info.address };
  return { member, level: info.level ?? FIRST_CLUSTER_VERSION };
}

/**
 * Refuses a new address for the member `known` while the member still runs at its old one. The node
 * at the new address then has a copy of its data directory, and both would vote.
 *
 * @throws DleError `DLE_CHANGE_REFUSED`
 */
export async function refuseRunningCopy(
  components: IdentifyComponents,
  self: Member,
  known: Member,
  address: string,
): Promise<void> {
  if (known.address === address || [known.address, address].includes(DIRECTORY_ADDRESS)) return;
  // If the same process answers at both addresses, it advertises the new one.
  const info = await askNodeInfo(components, self, known.address, true).catch(() => undefined);
  if (info?.instance !== known.instance || info.address !== known.address) return;
  throw refusedChange(
    'invalid',
    `node ${known.id} still runs at ${known.address}, and the node at ${address} has a copy of its ` +
      'data directory: stop one of them permanently',
  );
}

/**
 * Waits until no node with the data of `self` runs at the address of the member `known`, because
 * two such nodes would vote twice. Returns early if `signal` aborts.
 */
export async function awaitCopyStopped(
  components: IdentifyComponents,
  self: Member,
  known: Member,
  options: { readonly signal: AbortSignal; readonly waits: (reason: string) => void },
): Promise<void> {
  const { signal, waits } = options;
  const faults = new FaultLog(components);
  while (!signal.aborted) {
    try {
      await refuseRunningCopy(components, self, known, self.address);
      faults.end(known.address);
      return;
    } catch (thrown) {
      const { message } = DleError.from(thrown);
      faults.report(known.address, message);
      waits(message);
    }
    await sleep(components.clock, CHECK_COPY_MS, signal);
  }
  faults.clear();
}

/**
 * Without this check, members would learn only after the change that they cannot reach the node.
 */
async function checkAdvertised(
  components: IdentifyComponents,
  self: Member,
  { id, instance, address }: NodeInfo,
): Promise<void> {
  let cause: unknown;
  try {
    const found = await askNodeInfo(components, self, address);
    if (found.instance === instance) return;
  } catch (thrown) {
    cause = thrown;
  }
  throw refusedChange(
    'unreachable',
    `node ${id} advertises the address ${address}, but cannot be reached there: start it with ` +
      '--advertise HOST:PORT',
    cause,
  );
}

/** `runsOrNever`: the node is not starting, so a port that refuses connections ends the attempts. */
async function askNodeInfo(
  components: IdentifyComponents,
  self: Member,
  address: string,
  runsOrNever: boolean = false,
): Promise<NodeInfo> {
  const client = identifyingClient(components, self, address);
  client.onFailed(({ cause }) => {
    const isRefused = (cause as NodeJS.ErrnoException | undefined)?.code === 'ECONNREFUSED';
    if (runsOrNever && isRefused) void client.close();
  });
  try {
    return await identify(await client.connect({ timeoutMs: IDENTIFY_TIMEOUT_MS }));
  } catch (thrown) {
    const { code, message, cause } = DleError.from(thrown);
    const why = cause instanceof DleError ? cause.message : message;
    const text = isDleError(cause, 'DLE_HELLO_REFUSED')
      ? `the node cannot be added: ${why}`
      : `no node answers at ${address} (${why}): start the new node there first`;
    throw refusedChange(code === 'DLE_FORMAT' ? 'invalid' : 'unreachable', text, thrown);
  } finally {
    await client.close();
  }
}
