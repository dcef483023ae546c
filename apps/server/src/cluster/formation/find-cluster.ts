import { DleError, toBytes } from '@dle/common';
import { randomId, sleep } from '@dle/common/internal';
import { DIRECTORY_ADDRESS } from '@dle/net/internal';
import { firstConfiguration } from '../../state/records/membership.js';
import { CLUSTER_STATE, type OpenedReplica } from '../data/open-replica.js';
import { readStoredMembership } from '../data/stored-membership.js';
import { awaitCopyStopped } from '../membership/node-checks.js';
import { askNodes } from '../peers/ask-nodes.js';
import type { IdentifyComponents, NodeInfo } from '../peers/identify.js';
import { ownIdentityConflict } from '../peers/identity-conflicts.js';
import type { Roster } from '../peers/roster.js';
import { Formation, type FormationOptions } from './formation.js';

/**
 * How long a member waits for the answers before it takes part in its cluster, in milliseconds.
 * Running nodes answer within this time, or before the first election. A node that is down must not
 * delay the restart of the others.
 */
const WAIT_MS = 250;

/**
 * How often a node with freshly restored data asks at each address, which may lead to another node
 * each time.
 */
const RESTORED_ATTEMPTS = 5;

export interface FindClusterOptions extends FormationOptions {
  readonly directory: string;
  readonly signal: AbortSignal;
  /** See `Membership.adminHashes`. */
  readonly adminHashes: readonly string[];
  /** Called with the reason when a node refuses this one. */
  readonly refused: (reason: DleError) => void;
  /** Called with the cluster in the files of this node, or undefined, once `roster` is filled. */
  readonly stored: (cluster: string | undefined) => void;
  /** Called if the node is in no cluster yet and starts to look for one. */
  readonly forming: (formation: Formation) => void;
  /** Called with the reason if the node must wait before it may take part in its cluster. */
  readonly waits: (reason: string) => void;
}

/**
 * Returns the id of the cluster of a node that has just started, and puts the known members into
 * `roster`. If the node is in no cluster yet, it joins or forms one.
 *
 * @throws DleError `DLE_ABORTED`, or the reason why the node cannot be in a cluster
 */
export async function findCluster(
  components: IdentifyComponents,
  { replica, identity }: OpenedReplica,
  roster: Roster,
  options: FindClusterOptions,
): Promise<string> {
  const { self, directory, signal } = options;
  const stored = await readStoredMembership(replica, identity);
  if (stored !== undefined) {
    roster.setInitial(stored.members);
    roster.update(stored.configuration, stored.commit);
    options.stored(stored.cluster);
    const conflict = ownIdentityConflict(roster, self, directory);
    if (conflict !== undefined) throw conflict;
    const before = roster.member(self.id);
    if (before !== undefined) await awaitCopyStopped(components, self, before, options);
    // The data was just restored if the configuration is still the last entry, because the first
    // leader appends one after it. A node that has joined may just lack the later entries.
    const { configuration, cluster, hasJoined } = stored;
    const isRestored =
      !hasJoined &&
      roster.members.length === 1 &&
      configuration?.index === replica.store.log.lastIndex;
    await askAround(components, roster, { ...options, cluster, isRestored });
    return cluster;
  }
  options.stored(undefined);
  const formation = new Formation(components, options);
  options.forming(formation);
  const decision = await formation.run(signal);
  if (decision.kind === 'refuse') throw decision.error;
  const { members } = decision;
  roster.setInitial(members);
  if (decision.kind === 'form') {
    const formed = randomId(components.random);
    // Flushed before other nodes learn of it, so a crash cannot lead to two first configurations.
    const first = firstConfiguration(formed, members, decision.level, options.adminHashes);
    await replica.log.bootstrap(first);
    return formed;
  }
  const { log } = replica.store;
  await log.whenFlushed(log.setLocalState(CLUSTER_STATE, toBytes(decision.cluster)));
  return decision.cluster;
}

/**
 * Asks all nodes that a starting member knows whether its cluster has been replaced. The members of
 * a replaced cluster would otherwise elect a leader and accept writes.
 *
 * @throws DleError `DLE_FOREIGN_CLUSTER`: the data was just restored, and another cluster runs or
 * is to add this node
 */
async function askAround(
  components: IdentifyComponents,
  roster: Roster,
  options: FindClusterOptions & { readonly cluster: string; readonly isRestored: boolean },
): Promise<void> {
  const { self, cluster, directory, peers, nodeInfo, isRestored, refused, signal } = options;
  // The survivor of a lost majority may still have the settings with which it once joined.
  if (isRestored && options.joinsOnly && roster.replaced.length === 0) {
    throw severalRestored('--join is for a node that another cluster adds', directory);
  }
  const addresses = new Set([...peers, ...roster.members].map(({ address }) => address));
  addresses.delete(self.address);
  addresses.delete(DIRECTORY_ADDRESS);
  const ask = async (address: string): Promise<readonly NodeInfo[]> => {
    try {
      return await askNodes(components, self, address, { signal, caller: nodeInfo() });
    } catch (thrown) {
      // Most often the node is down.
      const error = DleError.from(thrown);
      components.logger.debug({ address, code: error.code }, error.message);
      refused(error);
      return [];
    }
  };
  const attempts = Array.from({ length: isRestored ? RESTORED_ATTEMPTS : 1 }, () => [...addresses]);
  const asking = Promise.all(attempts.flat().map(ask)).then((answers) => {
    const own = [cluster, ...roster.replaced.map((one) => one.cluster)];
    const isStranger = (info: NodeInfo) =>
      info.cluster !== undefined && !own.includes(info.cluster);
    const stranger = answers.flat().find(isStranger);
    if (stranger === undefined) return;
    const { address, cluster: other } = stranger;
    const what = `this node is in cluster ${cluster}, and the node at ${address} in cluster ${other}`;
    if (isRestored) throw severalRestored(what, directory);
    components.logger.warn({ code: 'DLE_FOREIGN_CLUSTER' }, `${what}: they share no data`);
  });
  await (isRestored ? asking : Promise.race([asking, sleep(components.clock, WAIT_MS, signal)]));
}

function severalRestored(what: string, directory: string): DleError {
  return new DleError(
    'DLE_FOREIGN_CLUSTER',
    `${what}. The data in ${directory} was restored as a cluster of its own: keep it on one node ` +
      'only, and start that node without --join. Start the other nodes with an empty data directory ' +
      "and --join, and add them with 'dle member add'",
  );
}
