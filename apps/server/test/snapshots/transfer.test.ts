// @module-tag long

import { DleError, SeededRandom, silentLogger, toBytes } from '@dle/common';
import type { Control, Rpc, TcpClient } from '@dle/net';
import type { LogProposal, RaftNode } from '@dle/raft';
import { type Floor, LogStore } from '@dle/storage';
import { EntryBatchBuilder, type SnapshotImporter } from '@dle/storage/internal';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { describe, expect, it } from 'vitest';
import { BusySections } from '../../src/base/shared/busy.js';
import { SnapshotReceiver } from '../../src/cluster/snapshots/snapshot-receiver.js';
import { SnapshotSender } from '../../src/cluster/snapshots/snapshot-sender.js';
import { ChangeFeed } from '../../src/state/feed/change-feed.js';
import { Replica } from '../../src/state/replica/replica.js';
import { virtualDisk } from '../support/virtual-cluster.js';

const TERM = 3;
const ENTRIES = 400;
/** Large enough for several chunks. */
const VALUE = 'x'.repeat(4_000);
const FLOOR_TERM = 2;

/** What happens to a request. */
type Fate = 'answered' | 'lost' | 'answerLost' | 'damaged';

/** Store and sender of a leader, disk and receiver of a member, and the connection between them. */
class Setup {
  readonly installed: Floor[] = [];
  readonly damage: string[] = [];
  readonly signal = new AbortController();
  readonly leaderDisk = virtualDisk(1);
  readonly memberDisk = virtualDisk(2);
  commit = 0;
  term = TERM;
  requests: string[] = [];
  fate: (op: string, number: number) => Fate = () => 'answered';
  receiver: SnapshotReceiver = this.newReceiver();
  replica!: Replica;
  sender!: SnapshotSender;

  static async create(): Promise<Setup> {
    const setup = new Setup();
    const { leaderDisk } = setup;
    setup.replica = await Replica.open(
      {
        ...leaderDisk,
        feed: new ChangeFeed(leaderDisk),
        busy: new BusySections(leaderDisk, { beatMs: 50 }),
      },
      {
        directory: '/leader',
        store: { segmentSize: 64 * 1024 },
        applied: () => {},
        damaged: () => {},
        rolled: () => {},
      },
    );
    const { store } = setup.replica;
    const builder = new EntryBatchBuilder(1, FLOOR_TERM);
    for (let key = 0; key < ENTRIES; key++) {
      builder.put(toBytes(`key ${key}`), toBytes(VALUE + key));
      builder.endEntry();
    }
    store.log.append(builder.finish());
    await store.flush();
    store.log.setCommit(ENTRIES);
    store.apply(ENTRIES);
    setup.sender = new SnapshotSender(
      {
        clock: world.clock,
        logger: silentLogger,
        open: () => setup.line(),
        damaged: ({ code }) => setup.damage.push(code),
      },
      { bytesPerSecond: 1024 ** 3, chunkBytes: 256 * 1024 },
    );
    return setup;
  }

  newReceiver(): SnapshotReceiver {
    const known = { commit: () => this.commit, term: () => this.term };
    const core = {
      needsSnapshot: ({ index }: { index: number }) => index > known.commit(),
      get commit() {
        return known.commit();
      },
      get term() {
        return known.term();
      },
    };
    const raft = { core };
    return new SnapshotReceiver(
      {
        clock: world.clock,
        logger: silentLogger,
        vfs: this.memberDisk.vfs,
        raft: () => raft as unknown as RaftNode<LogProposal>,
        full: () => {},
        install: (importer, floor) => this.#install(importer, floor),
      },
      { directory: '/member', storeId: 'a'.repeat(32), segmentSize: 64 * 1024 },
    );
  }

  /** Sends the snapshot. Settles as the transfer does. */
  send(term = TERM): Promise<void> {
    const base = { index: ENTRIES, term: FLOOR_TERM, configuration: undefined };
    return this.sender.portOf(this.replica).send(2, base, term, this.signal.signal);
  }

  line(): TcpClient {
    const request = async (
      control: Control,
      raw: Uint8Array,
      { signal }: { signal: AbortSignal },
    ) => {
      signal.throwIfAborted();
      const op = String(control.op);
      const fate = this.fate(op, this.requests.push(op));
      const lost = new DleError('DLE_CONNECTION_LOST', 'it broke', { retryable: true });
      if (fate === 'lost') throw lost;
      const arrived = Uint8Array.from(raw);
      if (fate === 'damaged') arrived[arrived.length >> 1]! ^= 1;
      const rpc = { hello: { node: 1 } } as unknown as Rpc;
      const { receiver } = this;
      const answer = await receiver.handle(control, arrived, rpc).catch((thrown: unknown) => {
        // A side that was closed in the meantime does not answer.
        throw receiver === this.receiver ? thrown : lost;
      });
      if (fate === 'answerLost') throw lost;
      return { control: answer.control, raw: new Uint8Array(0) };
    };
    const connect = async () => ({ request }) as unknown as Rpc;
    return { connect, close: async () => {} } as unknown as TcpClient;
  }

  async #install(importer: SnapshotImporter, floor: Floor): Promise<boolean> {
    if (floor.index <= this.commit) {
      await importer.abandon();
      return false;
    }
    await importer.finish(new Map());
    this.installed.push(floor);
    this.commit = floor.index;
    return true;
  }

  /** Checks that both stores have the same keys and values. */
  async expectEqual(): Promise<void> {
    const random = new SeededRandom(3);
    const store = await LogStore.open(
      '/member',
      { replicated: true, segmentSize: 64 * 1024 },
      { ...this.memberDisk, random },
    );
    expect(store.appliedIndex).toBe(ENTRIES);
    for (let key = 0; key < ENTRIES; key++) {
      expect(Buffer.from(store.getSync(`key ${key}`)!).toString()).toBe(VALUE + key);
    }
    await store.close();
  }
}

onVirtualTime();

describe('a snapshot', () => {
  it('is sent in chunks, and is installed when the sender is told so', async () => {
    const setup = await Setup.create();
    await setup.send();
    expect(setup.requests.filter((op) => op === 'snapshotChunk').length).toBeGreaterThan(5);
    expect(setup.installed).toMatchObject([{ index: ENTRIES, term: FLOOR_TERM }]);
    await setup.expectEqual();
    expect([setup.sender.sent, setup.receiver.received]).toEqual([1, 1]);
    expect([setup.sender.underWay, setup.receiver.underWay]).toEqual([[], undefined]);
  });

  it.each(['lost', 'answerLost'] as const)(
    'continues where it was if any request is %s',
    async (fate) => {
      for (let broken = 1; broken < 10; broken += 2) {
        const setup = await Setup.create();
        setup.fate = (_, number) => (number === broken ? fate : 'answered');
        await setup.send();
        await setup.expectEqual();
      }
    },
    60_000,
  );

  it('continues after the last complete chunk if the receiver restarts', async () => {
    const setup = await Setup.create();
    let chunks = 0;
    const afters: boolean[] = [];
    setup.fate = (op) => {
      if (op === 'snapshotBegin') afters.push(chunks > 0);
      if (op === 'snapshotChunk' && ++chunks === 4) {
        setup.memberDisk.vfs.kill();
        setup.memberDisk.vfs.restart();
        setup.receiver = setup.newReceiver();
        return 'lost';
      }
      return 'answered';
    };
    await setup.send();
    await setup.expectEqual();
    expect(afters).toEqual([false, true]);
    // Only a part of the snapshot was sent twice.
    const all = setup.requests.filter((op) => op === 'snapshotChunk').length;
    const once = Math.ceil((ENTRIES * VALUE.length) / (256 * 1024));
    expect(all).toBeLessThan(once + 4);
  });

  it('refuses data that was damaged in transit', async () => {
    const setup = await Setup.create();
    setup.fate = (op) => (op === 'snapshotChunk' ? 'damaged' : 'answered');
    await expect(setup.send()).rejects.toMatchObject({
      code: expect.stringMatching(/^DLE_(CORRUPT|FORMAT|SNAPSHOT_REFUSED)$/),
    });
    expect(setup.installed).toEqual([]);
    await setup.receiver.close();
  });

  it('is not sent if its data is damaged, which the sender reports', async () => {
    const setup = await Setup.create();
    const { vfs } = setup.leaderDisk;
    for (const path of vfs.paths.filter((name) => /\.(segment|sorted)$/.test(name))) {
      const file = vfs.openSync(path);
      for (let at = 9_000; at < file.size(); at += 9_000) {
        const byte = new Uint8Array(1);
        file.readSync(byte, at);
        file.writeSync([Uint8Array.of(byte[0]! ^ 8)], at);
      }
      await file.close();
    }
    await expect(setup.send()).rejects.toMatchObject({ code: 'DLE_ABORTED' });
    expect(setup.damage).toEqual(['DLE_CORRUPT']);
    expect(setup.installed).toEqual([]);
    await setup.receiver.close();
  });

  it('is refused by a receiver that knows a newer leader, and continued by that leader', async () => {
    const setup = await Setup.create();
    setup.term = TERM + 1;
    const stale = { code: 'DLE_SNAPSHOT_REFUSED', details: { reason: 'stale' } };
    await expect(setup.send()).rejects.toMatchObject(stale);
    let newer: Promise<void> | undefined;
    setup.term = TERM;
    setup.fate = (op, number) => {
      if (op !== 'snapshotChunk' || number < 6 || newer !== undefined) return 'answered';
      setup.term = TERM + 1;
      newer = setup.send(TERM + 1);
      return 'answered';
    };
    await expect(setup.send()).rejects.toMatchObject(stale);
    await newer;
    await setup.expectEqual();
  });

  it('is not sent to a member that already has the entries', async () => {
    const setup = await Setup.create();
    setup.commit = ENTRIES;
    await setup.send();
    expect(setup.requests).toEqual(['snapshotBegin']);
    expect([setup.sender.sent, setup.receiver.received]).toEqual([0, 0]);
  });

  it('is not installed if it is no longer needed when it is complete', async () => {
    const setup = await Setup.create();
    setup.fate = (op) => {
      if (op === 'snapshotFinish') setup.commit = ENTRIES + 5;
      return 'answered';
    };
    await setup.send();
    expect(setup.installed).toEqual([]);
    expect(setup.receiver.received).toBe(0);
  });

  it('stops when the sender loses leadership', async () => {
    const setup = await Setup.create();
    setup.fate = (op, number) => {
      if (op === 'snapshotChunk' && number === 4) setup.signal.abort();
      return 'answered';
    };
    await expect(setup.send()).rejects.toThrow();
    expect(setup.sender.underWay).toEqual([]);
    expect(setup.installed).toEqual([]);
    await setup.receiver.close();
  });
});
