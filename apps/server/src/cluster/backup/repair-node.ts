import { basename, dirname } from 'node:path';
import {
  compareBytes,
  DleError,
  equalBytes,
  isDleError,
  silentLogger,
  systemClock,
  systemRandom,
} from '@dle/common';
import { DIRECTORY_ADDRESS } from '@dle/net/internal';
import type { IndexedConfiguration } from '@dle/raft';
import {
  CONFIGURATION_KEY,
  decodeBaseState,
  decodeConfiguration,
  encodeBaseState,
} from '@dle/raft/internal';
import { type Floor, LogStore, type Loss, type RepairReport, type TaskOptions } from '@dle/storage';
import {
  type NodeRepair,
  NodeVfs,
  type RepairComponents,
  repair,
  type SavedLog,
} from '@dle/storage/internal';
import { OLDEST_SERVED } from '../../base/shared/cluster-version.js';
import { type Membership, membershipOf } from '../../state/records/membership.js';
import { ACCESS_KEY, databaseOf, TOKENS } from '../../state/records/system-keys.js';
import { type Identity, IdentityKeeper, readIdentity } from '../data/identity.js';
import { LostRecords } from './lost-records.js';
import { mendAccess } from './mend-access.js';
import { KeyMender, nameOf } from './mend-keys.js';
import { Mending } from './mending.js';
import { REVISION_GAP } from './restore.js';

/**
 * Repairs the data of a node without other members, in its folder `node-<id>`. The node stays the
 * same member of the same cluster. See `LogStore.repair`.
 *
 * @throws DleError as `LogStore.repair`; `DLE_INVALID_ARGUMENT` if the cluster has other members;
 *   `DLE_CORRUPT` if nothing says which cluster the data belongs to
 */
export async function repairNode(
  folder: string,
  options: TaskOptions = {},
  components: RepairComponents = { vfs: new NodeVfs(), clock: systemClock, random: systemRandom },
): Promise<RepairReport> {
  const identity = await readIdentity({ vfs: components.vfs, logger: silentLogger }, folder);
  refuseMember(folder, identity?.addresses ?? []);
  try {
    return await repair(components, folder, options, new LoneNode(components, folder, identity));
  } catch (thrown) {
    // If the message names a lock file, its process may be gone.
    if (!isDleError(thrown, 'DLE_LOCKED') || thrown.message.includes(' remove ')) throw thrown;
    const [user] = thrown.message.split(/[;:] /);
    const message = `${user}: stop all processes that use ${dirname(folder)}, and repair it then`;
    throw new DleError('DLE_LOCKED', message, { cause: thrown });
  }
}

/** Returns a sentence for each loss. */
export function describeLosses(losses: readonly Loss[]): string[] {
  return losses.map(({ file, offset, length, keys, firstIndex, lastIndex, mayBeStale }) => {
    const place =
      length === 0 ? basename(file) : `${length} bytes at ${offset} of ${basename(file)}`;
    const names = keys?.map(({ key }) =>
      databaseOf(key) === undefined ? 'a record of the node itself' : nameOf(key),
    );
    const upTo = lastIndex === undefined ? 'on' : `to ${lastIndex}`;
    const writes =
      firstIndex === undefined ? 'unknown keys' : `writes from revision ${firstIndex} ${upTo}`;
    const stale = mayBeStale ? ' Their keys may have older values, or be back after a delete.' : '';
    return `Lost in ${place}: ${names ? [...new Set(names)].join(', ') : writes}.${stale}`;
  });
}

function refuseMember(folder: string, addresses: readonly string[]): void {
  if (addresses.length <= 1) return;
  const message =
    `${dirname(folder)} belongs to a cluster of ${addresses.length} members (${addresses.join(', ')}): ` +
    'start this node, and the others repair its data. If they are lost, restore a backup';
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}

class LoneNode implements NodeRepair {
  readonly reachesSegment: number;
  readonly #components: RepairComponents;
  readonly #folder: string;
  readonly #identity: Identity | undefined;
  /** The indexes of the entries that have changed roles or tokens. */
  readonly #accessChanges: number[] = [];
  #lastTokenIndex = 0;
  readonly #notes: string[] = [];

  constructor(components: RepairComponents, folder: string, identity: Identity | undefined) {
    this.#components = components;
    this.#folder = folder;
    this.#identity = identity;
    this.reachesSegment = identity?.lastSegment ?? 0;
  }

  readonly onTaken = (key: Uint8Array, index: number): void => {
    if (equalBytes(key, ACCESS_KEY)) this.#accessChanges.push(index);
    const isToken = compareBytes(key, TOKENS.gte) >= 0 && compareBytes(key, TOKENS.lt!) < 0;
    if (isToken) this.#lastTokenIndex = Math.max(this.#lastTokenIndex, index);
  };

  describe(log: SavedLog): { readonly storeId: string; readonly floor: Floor } {
    const membership = this.#membership(log);
    const { id, instance } = membership.members[0]!;
    const index = log.lastIndex + REVISION_GAP;
    const state = encodeBaseState({ index, configuration: { voters: [id], members: membership } });
    return { storeId: instance, floor: { index, term: log.lastTerm + 1, state } };
  }

  async mend(draft: string, log: SavedLog, losses: readonly Loss[]): Promise<readonly string[]> {
    const manual = { automatic: false };
    const options = { replicated: true, compaction: manual, scrub: manual };
    await using store = await LogStore.open(draft, options, this.#components);
    const [mending, lost] = [new Mending(store), new LostRecords(losses, log.damaged)];
    for (const { record, first } of lost.unnamed) {
      if (record === undefined || !record.isKeyed || databaseOf(record.key) === undefined) continue;
      const key = nameOf(record.key);
      mending.note(
        `The lost record of revision ${first} has the key ${key}, unless that is damaged.`,
      );
    }
    await mendAccess(store, lost, this.#accessChanges, mending);
    await new KeyMender(store, lost, mending).run();
    await mending.commit();
    await this.#forgetSegments();
    return [...this.#notes, ...mending.notes];
  }

  /** If the last configuration may be lost, the identity file completes the one before. */
  #membership(log: SavedLog): Membership {
    const newest = newestConfiguration(log);
    const stored = membershipOf(newest?.configuration);
    refuseMember(this.#folder, stored?.members.map(({ address }) => address) ?? []);
    if (stored !== undefined && log.unknownAfter < newest!.index) return stored;
    const identity = this.#identity;
    const members = identity?.members?.length === 1 ? identity.members : stored?.members;
    const cluster = stored?.cluster ?? identity?.cluster;
    if (members === undefined || cluster === undefined) {
      const message = `${this.#folder} has lost both its configuration and its identity: restore a backup`;
      throw new DleError('DLE_CORRUPT', message);
    }
    // Without a record of them, tokens may have come from the settings of a server.
    const isUnknown =
      identity?.wantsTokens === undefined && members[0]!.address !== DIRECTORY_ADDRESS;
    const isKnown =
      stored?.wantsTokens || identity?.wantsTokens || this.#lastTokenIndex > (newest?.index ?? 0);
    if (isUnknown && !isKnown) {
      this.#notes.push(
        'Clients now need a token, because the record that says whether they do may be lost. Start ' +
          'dle-server with --admin-token-file, and run "dle token off" if they need none.',
      );
    }
    const adminHashes = identity?.adminHashes ?? stored?.adminHashes ?? [];
    return {
      retired: [],
      ...stored,
      cluster,
      members,
      level: Math.max(stored?.level ?? 0, identity?.level ?? 0) || OLDEST_SERVED.version,
      wantsTokens: isKnown || isUnknown,
      adminHashes,
    };
  }

  /** The segments of the new store have lower ids. */
  async #forgetSegments(): Promise<void> {
    if (this.reachesSegment === 0) return;
    const parts = { vfs: this.#components.vfs, logger: silentLogger };
    const keeper = new IdentityKeeper(parts, this.#folder, this.#identity!);
    await keeper.forgetSegments().finally(() => keeper.close());
  }
}

function newestConfiguration({ floor, opaque }: SavedLog): IndexedConfiguration | undefined {
  const base = floor && decodeBaseState(floor.state);
  const logged = opaque.get(CONFIGURATION_KEY);
  if (logged === undefined || logged.index < (base?.index ?? 0)) return base;
  return { index: logged.index, configuration: decodeConfiguration(logged.value) };
}
