import { DleError, toBytes } from '@dle/common';
import { doubledDelay, FaultLog, sleep } from '@dle/common/internal';
import { lostDataStates } from '@dle/raft';
import { withRepairAdvice } from '../data/damage.js';
import { canBeRepaired, type Identity } from '../data/identity.js';
import { CLUSTER_STATE, type EarlierRepairs } from '../data/open-replica.js';
import { resetStore, type StoreResetComponents } from '../data/store-reset.js';
import type { IdentifyComponents } from '../peers/identify.js';
import { FAILURE_CODE } from './error-mapper.js';
import { PERMIT_RETRY_MS, requestRepairPermit } from './repair-permits.js';

/**
 * Shortest and longest backoff between two attempts to open damaged data while the node waits for a
 * repair, in milliseconds. It doubles each time, because an attempt reads the whole log. An attempt
 * can succeed if the disk works again or a backup has been restored.
 */
const RETRY_MS: readonly [number, number] = [60_000, 3_600_000];

export interface AwaitRepairOptions {
  readonly directory: string;
  /** Id of this node. */
  readonly id: number;
  /** Whether the node has no other members, even if its identity file does not say so. */
  readonly isAlone?: boolean;
  /** Further addresses of members, from the option `peers`. */
  readonly hints: readonly string[];
  /** Aborts when the node stops. */
  readonly signal: AbortSignal;
  /** Called when the node starts to wait for a repair, and when the reason changes. */
  readonly waits: (wait: RepairWait) => void;
}

/** Damaged data that the other members cannot repair yet. */
export interface RepairWait {
  readonly identity: Identity;
  readonly damage: string;
  /** Why the repair cannot start yet. */
  readonly obstacle: string;
  /** The answer to requests meanwhile. */
  readonly refusal: DleError;
}

/**
 * Resets the store when the leader permits it. No file is changed before the permit. Resolves to
 * true after a reset, and to false when the next attempt to open the data is due without one.
 *
 * @throws DleError `damage` with advice, if no other member can repair the data; `DLE_ABORTED`
 */
export async function awaitRepair(
  components: IdentifyComponents & StoreResetComponents,
  { directory, id, isAlone = false, hints, signal, waits }: AwaitRepairOptions,
  identity: Identity | undefined,
  damage: DleError,
  { attempts, wasReset }: EarlierRepairs,
): Promise<boolean> {
  const [member, other] = identity?.members ?? [];
  if (isAlone || (member?.id === id && !other)) throw withRepairAdvice(damage, directory);
  if (identity === undefined) throw withAdvice(damage, 'its identity file cannot be read either');
  if (!canBeRepaired(identity, id)) {
    throw withAdvice(damage, 'the cluster has no other voter');
  }
  const { instance, cluster, termCeiling, addresses, members = [] } = identity;
  const owner = members.find((member) => member.instance === instance);
  if (owner !== undefined && owner.id !== id) {
    throw withAdvice(damage, `the data belongs to node ${owner.id}, but this is node ${id}`);
  }
  const states = lostDataStates(new Map([[CLUSTER_STATE, toBytes(cluster)]]), termCeiling);
  const store = { storeId: instance, states };
  // Look up the address of this node, so that it does not ask itself.
  const { address = '' } = members.find((member) => member.id === id) ?? {};
  const self = { id, instance, address };
  const places = { cluster, addresses: [...new Set([...addresses, ...hints])] };
  const obstacles = new FaultLog(components);
  const { clock } = components;
  const backOff = async (obstacle: string, ms: number): Promise<void> => {
    waits(waitOf(identity, damage, obstacle));
    await sleep(clock, ms, signal);
    if (signal.aborted) throw new DleError('DLE_ABORTED', 'the node is stopping');
  };
  // Even the empty store is damaged. Another reset would not help, and would keep the permit from
  // other members. Every second call is such a backoff.
  if (wasReset) {
    const backoffMs = doubledDelay(...RETRY_MS, Math.floor(attempts / 2));
    await backOff('the last repair was a short time ago', backoffMs);
    return false;
  }
  const end = clock.now() + doubledDelay(...RETRY_MS, attempts);
  waits(waitOf(identity, damage, 'the other members have not been asked yet'));
  for (let requests = 0; clock.now() < end; requests++) {
    const permit = await requestRepairPermit(components, self, places);
    if (typeof permit === 'string') {
      obstacles.report(directory, `the repair has to wait: ${permit}`);
      await backOff(permit, doubledDelay(...PERMIT_RETRY_MS, requests));
    } else if (await resetStore(components, directory, store, damage.message, permit.until)) {
      obstacles.end(directory);
      return true;
    }
  }
  return false;
}

function waitOf(identity: Identity, { code, message }: DleError, obstacle: string): RepairWait {
  const text =
    `the data of this node is damaged (${code}: ${message}), and it waits until the other members ` +
    `can repair it (${obstacle}); ask another node`;
  const details = { [FAILURE_CODE]: code };
  const refusal = new DleError('DLE_UNAVAILABLE', text, { retryable: true, details });
  return { identity, damage: message, obstacle, refusal };
}

function withAdvice(error: DleError, why: string): DleError {
  const { code, message, details } = error;
  const text =
    `${message}. Other members cannot repair this node: ${why}. Restore a backup of its directory. ` +
    'If other members have the data, you can instead start an empty node under a new id and replace ' +
    "this member with 'dle member replace'";
  // Keeps the system error, which distinguishes damage from other failures.
  const cause = error.cause ?? error;
  return new DleError(code, text, { cause, details });
}
