import type { VfsFile } from '@dle/storage/internal';
import { overrideVfs } from '@dle/storage/test-support';
import { world } from '@dle/virtual/testing';
import type { Redis } from 'ioredis';
import type { NodeComponents } from '../../src/node/options.js';
import { startRedisCluster } from '../redis/redis-cluster.js';
import type { ClusterOptions } from '../support/virtual-cluster.js';

/** A read of the disk takes far longer than a write of the cluster. */
export const READ_MS = 200;
export const KEYS = 64;
export const MEMBERS = 400;
export const VALUE = 'v'.repeat(600);

export const numbers = (count: number): number[] => Array.from({ length: count }, (_, at) => at);
export const KEY_NAMES = numbers(KEYS).map((at) => `key${at}`);
export const MEMBER_NAMES = numbers(MEMBERS).map((at) => `member ${at}`.padEnd(40, '.'));

/** Starts three nodes whose disks take `READ_MS` for a record that is not in the page cache. */
export async function startColdCluster(
  tuning: NodeComponents['tuning'] = {},
  options: ClusterOptions = {},
) {
  /** `blocked`: the reads for which the thread of a node has waited. */
  const disk = { blocked: 0, blockedNodes: [] as number[], readMs: [READ_MS, READ_MS, READ_MS] };
  /** The reads of hint files that are in progress, and the most that ever were. */
  const keyReads = { now: 0, most: 0 };
  const started = await startRedisCluster(3, options, (cluster, id) => {
    const slow = (file: VfsFile): VfsFile => {
      if (!/\.(segment|sorted|directory)$/.test(file.path)) return file;
      const isHintFile = Number(file.path.endsWith('.directory'));
      const { read, readSync } = file;
      file.read = async (target, position) => {
        if (!file.isCached!(position)) {
          keyReads.now += isHintFile;
          keyReads.most = Math.max(keyReads.most, keyReads.now);
          if (disk.readMs[id - 1]! > 0) await world.sleep(disk.readMs[id - 1]!);
          keyReads.now -= isHintFile;
        }
        return read.call(file, target, position);
      };
      file.readSync = (target, position) => {
        if (!file.isCached!(position)) {
          disk.blocked++;
          disk.blockedNodes.push(id);
        }
        return readSync.call(file, target, position);
      };
      return file;
    };
    return cluster.startNode(
      id,
      {},
      { tuning, vfs: overrideVfs(cluster.disks[id - 1]!.vfs, {}, slow) },
    );
  });
  const { cluster, connect } = started;
  const [reader, writer] = [connect(1), connect(1)];
  /** Empties the page caches, except for what calls on the key `warm` need. */
  const cool = async (...others: Redis[]): Promise<void> => {
    await cluster.converged();
    // A range scan sorts the new keys of the active segment, which it reads for that.
    for (const node of cluster.nodes) await node!.internals.store.keys({ limit: 1 }).all();
    for (const { vfs } of cluster.disks) vfs.dropCaches();
    // Concurrent writes of one key take a slot each.
    await Promise.all([reader, writer, ...others].map((one) => one.set('warm', 'value')));
    await Promise.all([reader.get('warm'), cluster.client.put('warm', 'value')]);
    await world.sleep(5 * READ_MS);
    disk.blocked = 0;
    disk.blockedNodes = [];
  };
  /** Returns the result of `call`, its time, and the longest call on a warm key meanwhile. */
  const beside = async <T>(call: () => Promise<T>) => {
    const began = world.now;
    let ms: number | undefined;
    let warmMs = 0;
    const result = call().finally(() => {
      ms = world.now - began;
    });
    while (ms === undefined) {
      const start = world.now;
      await Promise.all([reader.get('warm'), writer.set('warm', 'value')]);
      warmMs = Math.max(warmMs, world.now - start);
      // A wait for the disk still holds up one of these calls for most of `READ_MS`.
      await world.sleep(READ_MS / 4);
    }
    return { result: await result, ms, warmMs };
  };
  return { ...started, disk, keyReads, cool, beside };
}

export async function fill(redis: Redis): Promise<void> {
  // It keeps the other records out of the sectors of those in front of them.
  const pipeline = redis.pipeline().set('filler', VALUE);
  for (const key of KEY_NAMES) pipeline.set(key, VALUE, 'EX', 100_000);
  pipeline.hset('hash', ...MEMBER_NAMES.flatMap((member) => [member, member]));
  pipeline.sadd('set', ...MEMBER_NAMES).rpush('list', ...MEMBER_NAMES);
  pipeline.zadd('zset', ...MEMBER_NAMES.flatMap((member, at) => [at, member]));
  pipeline.set('bits', 'b'.repeat(20_000));
  for (const at of numbers(30)) pipeline.setrange('bits', at * 600, 'changed');
  await pipeline.exec();
}
