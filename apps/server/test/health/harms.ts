import { SeededRandom } from '@dle/common';
import { overrideVfs, withFlush } from '@dle/storage/test-support';
import { world } from '@dle/virtual/testing';
import { onTestFinished } from 'vitest';
import { type RedisCluster, startRedisCluster } from '../redis/redis-cluster.js';
import type { ClusterOptions, VirtualCluster } from '../support/virtual-cluster.js';

/** An fsync of a healthy node, and the way of a packet, in milliseconds. */
const [FLUSH_MS, LINK_MS] = [2, 1];

/** Returns how long the next fsync takes, in milliseconds. */
type FlushTime = () => number;

export interface HarmedCluster extends RedisCluster {
  /** Lets node `id` suffer until the result is called. */
  readonly harm: (id: number, harm: Harm) => () => void;
  /** Starts a node again, with the same disk and options. */
  readonly restart: (id: number) => Promise<unknown>;
}

export type Harm = (typeof HARMS)[number];
export const HARMS = [
  'a disk that hangs',
  'a slow disk',
  'a disk that hangs now and then',
  'too little CPU',
  'a slow network',
  'a lossy network',
] as const;

/**
 * Starts nodes with the disks and links of a data center. Node 1 leads. With `isLogCold`, a leader
 * reads all entries for its followers from the disk, a few at a time, as slowly as it flushes.
 */
export async function startHarmedCluster(
  size: number,
  optionsOf: (id: number) => ClusterOptions = () => ({}),
  isLogCold = false,
): Promise<HarmedCluster> {
  const flushTimes = new Map<number, FlushTime>();
  const random = new SeededRandom(size);
  const { addedDelays } = world.network;
  const flush = async (id: number): Promise<void> => {
    const began = world.clock.now();
    // A stall ends when the harm does.
    for (let ms = flushTimes.get(id)?.() ?? FLUSH_MS; ms > 0;) {
      await world.sleep(Math.min(ms, 50));
      ms = flushTimes.has(id) ? ms - 50 : FLUSH_MS - (world.clock.now() - began);
    }
  };
  const startNode = (cluster: VirtualCluster, id: number) => {
    const vfs = overrideVfs(cluster.disks[id - 1]!.vfs, {}, (file) => {
      const slow = withFlush(file, () => flush(id).then(() => file.datasync()));
      if (isLogCold) slow.read = (target, at) => flush(id).then(() => file.read(target, at));
      return slow;
    });
    const core = { maxAppendBytes: 1_000, maxInflightAppends: 1 };
    const tuning = { store: { tailCacheBytes: 0 }, core };
    return cluster.startNode(id, optionsOf(id), { vfs, ...(isLogCold && { tuning }) });
  };
  const started = await startRedisCluster(size, {}, startNode);
  const starved = new Set<number>();
  const starve = async (id: number): Promise<void> => {
    for (starved.add(id); starved.has(id); await world.sleep(130)) {
      // The process runs just after each tick of its own measurement is due.
      started.cluster.processOf(id).pause(124);
    }
  };
  const heal = (id: number): void => {
    flushTimes.delete(id);
    starved.delete(id);
    addedDelays.delete(id);
  };
  const harms: Record<Harm, (id: number) => unknown> = {
    'a disk that hangs': (id) => flushTimes.set(id, () => Number.POSITIVE_INFINITY),
    'a slow disk': (id) => flushTimes.set(id, () => 300),
    'a disk that hangs now and then': (id) =>
      flushTimes.set(id, () => Math.max(FLUSH_MS, 800 - (world.clock.now() % 2_000))),
    'too little CPU': starve,
    'a slow network': (id) => addedDelays.set(id, () => 80),
    // TCP sends a lost packet again after 200 ms.
    'a lossy network': (id) => addedDelays.set(id, () => (random.nextUint32() % 6 ? LINK_MS : 200)),
  };
  const harm = (id: number, name: Harm): (() => void) => {
    void harms[name](id);
    return () => heal(id);
  };
  onTestFinished(() => {
    for (let id = 1; id <= size; id++) heal(id);
  });
  return { ...started, harm, restart: (id) => startNode(started.cluster, id) };
}
