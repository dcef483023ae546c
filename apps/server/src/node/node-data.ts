import type { Vfs } from '@dle/storage/internal';
import type { NodeMetrics } from '../base/metrics/node-metrics.js';
import type { Busy } from '../base/shared/busy.js';
import { mayCompress } from '../base/shared/cluster-version.js';
import { type LostData, type OpenedReplica, openReplica } from '../cluster/data/open-replica.js';
import type { Roster } from '../cluster/peers/roster.js';
import { type AwaitRepairOptions, awaitRepair } from '../cluster/repair/await-repair.js';
import type { ChangeFeed } from '../state/feed/change-feed.js';
import type { Life } from './life.js';
import { isHolder, type NodeComponents, type ResolvedOptions } from './options.js';

export interface NodeDataComponents extends NodeComponents {
  readonly vfs: Vfs;
  readonly life: Life;
  readonly roster: Pick<Roster, 'clusterVersion'>;
  readonly busy: Busy;
  readonly feed: ChangeFeed;
  readonly metrics: NodeMetrics;
}

/** The data directory of a node. */
export interface NodeData {
  readonly vfs: Vfs;
  readonly directory: string;
  /** Opens the replica in the directory. */
  readonly open: (lost?: LostData) => Promise<OpenedReplica>;
  /** The replica that the node opens when it starts. It may have to wait for a repair. */
  readonly first: Promise<OpenedReplica>;
  /** The random id of the directory. It is known before a repair. */
  readonly instance: Promise<string>;
}

/** Starts to open the data of a node. `signal` aborts when the node stops. */
export function openData(
  components: NodeDataComponents,
  { id, peers, segmentSize, compression, logRetentionBytes }: ResolvedOptions,
  directory: string,
  signal: AbortSignal,
): NodeData {
  const { vfs, tuning, life, roster, metrics } = components;
  const waiting = Promise.withResolvers<string>();
  const repair: AwaitRepairOptions = {
    id,
    directory,
    signal,
    isAlone: isHolder(components),
    hints: peers.map(({ address }) => address),
    waits: (wait) => {
      const { refusal, identity } = wait;
      life.enter({ ...life.parts, name: 'waitingForRepair', wait, refusal });
      waiting.resolve(identity.instance);
    },
  };
  const open = (lost?: LostData): Promise<OpenedReplica> =>
    openReplica(components, {
      id,
      directory,
      lost,
      store: { ...tuning?.store, segmentSize, hasReaders: components.directoryPort !== undefined },
      compresses: (floor) =>
        compression && mayCompress(floor, roster.clusterVersion(life.parts.member?.commit ?? 0)),
      isRetentionFixed: logRetentionBytes !== undefined,
      applied: (index) => life.parts.member?.applied(index),
      appended: (index) => life.parts.member?.appended(index),
      flushed: (ms) => metrics.flushes.observe(ms),
      damaged: (error, foundBy) => life.parts.member?.repairs.report(error, foundBy),
      rolled: (segment) => life.parts.member?.identity.updateSegment(segment),
      awaitRepair: (identity, damage, earlier) =>
        awaitRepair(components, repair, identity, damage, earlier),
    });
  const first = open().then((opened) => {
    life.enter({ name: 'opened', opened });
    return opened;
  });
  const opened = first.then(({ replica }) => replica.store.log.storeId);
  return { vfs, directory, open, first, instance: Promise.race([opened, waiting.promise]) };
}
