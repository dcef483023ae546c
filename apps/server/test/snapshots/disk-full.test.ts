import { silentLogger, systemClock, toBytes } from '@dle/common';
import type { Rpc } from '@dle/net';
import type { LogProposal, RaftNode } from '@dle/raft';
import { encodeBaseState } from '@dle/raft/internal';
import { LogStore } from '@dle/storage';
import { EntryBatchBuilder, type SnapshotExport } from '@dle/storage/internal';
import { expect, it } from 'vitest';
import { VERSION_FOR } from '../../src/base/shared/cluster-version.js';
import {
  encodeSnapshotRequest,
  type SnapshotRequest,
} from '../../src/cluster/snapshots/messages.js';
import { SnapshotReceiver } from '../../src/cluster/snapshots/snapshot-receiver.js';
import { firstConfiguration } from '../../src/state/records/membership.js';
import { diskOf } from '../support/disk.js';

const TERM = 3;
const SEGMENT = 64 * 1024;
const CHUNK = 16 * 1024;
const full = expect.objectContaining({ code: 'DLE_DISK_FULL', retryable: true });

/** Exports a snapshot of about 400 KB. With a `level`, the store has compressed its files. */
async function baseOf(level?: number): Promise<SnapshotExport> {
  const options = { replicated: true, segmentSize: SEGMENT, compression: true };
  const store = await LogStore.open('/leader', options, diskOf(1));
  const builder = new EntryBatchBuilder(1, TERM);
  for (let key = 100; key < 200; key++) {
    builder.put(toBytes(`key ${key}`), toBytes('x'.repeat(4_000)));
    builder.endEntry();
  }
  store.log.append(builder.finish());
  await store.flush();
  store.log.setCommit(100);
  store.apply(100);
  if (level === undefined) return store.exportSnapshot(toBytes(''));
  const configuration = firstConfiguration('c', [{ id: 1, instance: 'a', address: 'a:1' }], level);
  const state = encodeBaseState({ index: 1, configuration });
  store.log.append(lastEntry());
  await store.flush();
  await store.setFloor({ index: 100, term: TERM, state });
  await store.compact();
  return store.exportSnapshot(state);
}

/** Returns an entry that seals the segment before it. */
function lastEntry() {
  const builder = new EntryBatchBuilder(101, TERM);
  builder.put(toBytes('last'), new Uint8Array(SEGMENT));
  builder.endEntry();
  return builder.finish();
}

/** `bytes` is the announced size of the snapshot. */
function setUp(base: SnapshotExport, bytes: number = base.bytes) {
  const disk = diskOf(2);
  const fulls: string[] = [];
  const core = { needsSnapshot: () => true, commit: 0, term: TERM };
  const receiver = new SnapshotReceiver(
    {
      clock: systemClock,
      logger: silentLogger,
      vfs: disk.vfs,
      raft: () => ({ core }) as unknown as RaftNode<LogProposal>,
      full: () => void fulls.push('full'),
      install: async (importer) => {
        await importer.finish(new Map());
        return true;
      },
    },
    { directory: '/member', storeId: 'a'.repeat(32), segmentSize: SEGMENT, compression: true },
  );
  const { index, term, state, storedBytes } = base;
  const name = { term: TERM, index };
  const ask = (request: SnapshotRequest) =>
    receiver.handle(...encodeSnapshotRequest(request), { hello: { node: 1 } } as unknown as Rpc);
  const send = async (complete = () => {}): Promise<void> => {
    const floor = { index, term, state };
    const begun = await ask({ op: 'snapshotBegin', ...name, floor, bytes, storedBytes });
    let after = begun.control.after as Uint8Array | undefined;
    for (let isLast = begun.control.complete; isLast !== true;) {
      const chunk = await base.read(after, CHUNK);
      await ask({ op: 'snapshotChunk', ...name, chunk });
      after = chunk.next;
      isLast = after === undefined;
    }
    complete();
    await ask({ op: 'snapshotFinish', ...name });
  };
  return { ...disk, receiver, send, fulls };
}

it('a snapshot that does not fit on the disk leaves the free space unchanged', async () => {
  const base = await baseOf();
  for (const room of [100_000, 250_000, 400_000]) {
    const { vfs, receiver, send, fulls } = setUp(base);
    vfs.capacityBytes = room;
    for (let tries = 0; tries < 3; tries++) {
      await expect(send()).rejects.toEqual(full);
      expect(receiver.underWay).toBeUndefined();
      expect(vfs.usedBytes).toBeLessThan(1_000);
    }
    expect(fulls.length).toBe(3);
    vfs.capacityBytes = 1_000_000;
    await send();
    expect(receiver.received).toBe(1);
    await receiver.close();
  }
  base.close();
});

it('a snapshot needs only the space of its compressed files, if its level allows them', async () => {
  for (const level of [VERSION_FOR.compression - 1, VERSION_FOR.compression]) {
    const base = await baseOf(level);
    expect(base.bytes).toBeGreaterThan(400_000);
    const { vfs, receiver, send } = setUp(base);
    vfs.capacityBytes = 250_000;
    if (level < VERSION_FOR.compression) await expect(send()).rejects.toEqual(full);
    else await send();
    await receiver.close();
    base.close();
  }
});

it('a complete snapshot that cannot be installed is deleted', async () => {
  const base = await baseOf();
  const { vfs, send } = setUp(base);
  const fill = (): void => {
    vfs.capacityBytes = vfs.usedBytes;
  };
  await expect(send(fill)).rejects.toEqual(full);
  expect(vfs.usedBytes).toBeLessThan(1_000);
  base.close();
});

it('a snapshot always leaves the space of one segment to the log', async () => {
  const base = await baseOf();
  const { vfs, receiver, send } = setUp(base, 1);
  vfs.capacityBytes = 400_000;
  let least = Number.POSITIVE_INFINITY;
  const create = vfs.createSync.bind(vfs);
  vfs.createSync = (path) => {
    const file = create(path);
    const write = file.writeSync.bind(file);
    file.writeSync = (parts, position) => {
      write(parts, position);
      least = Math.min(least, vfs.freeBytes('/member'));
    };
    return file;
  };
  await expect(send()).rejects.toEqual(full);
  expect(least).toBeGreaterThanOrEqual(SEGMENT - CHUNK);
  await receiver.close();
  base.close();
});
