import { silentLogger } from '@dle/common';
import type { SnapshotImporter } from '@dle/storage/internal';
import { expect, it } from 'vitest';
import { IdentityKeeper, readIdentity } from '../../src/cluster/data/identity.js';
import {
  installSnapshot,
  type ReplacementComponents,
} from '../../src/cluster/repair/install-snapshot.js';
import { diskOf } from '../support/disk.js';

const DIRECTORY = '/node';
const FLOOR = { index: 9, term: 2, state: new Uint8Array(0) };

/** A replica whose log starts a segment when it is closed, and a complete snapshot. */
async function setUp(isWanted = true) {
  const { vfs } = diskOf(1);
  await vfs.makeDirectory(DIRECTORY);
  const common = { vfs, logger: silentLogger };
  const identity = new IdentityKeeper(common, DIRECTORY, { instance: 'i', cluster: 'c' });
  identity.updateSegment(7);
  await identity.settled;
  const events: string[] = [];
  const old = {
    store: { log: { localStates: () => new Map() } },
    close: async () => {
      events.push('close');
      identity.updateSegment(8);
    },
  };
  const ended = { raft: { core: { needsSnapshot: () => isWanted } } };
  const components = {
    identity,
    raftRunner: {
      replace: (_: string, make: (...parts: unknown[]) => Promise<unknown>) => make(old, ended),
    },
    open: async () => void events.push('open'),
  } as unknown as ReplacementComponents;
  const importer = {
    finish: async () => void events.push('finish'),
    abandon: async () => void events.push('abandon'),
  } as unknown as SnapshotImporter;
  const install = () => installSnapshot(components, importer, FLOOR);
  return { vfs, events, install, lastSegment: () => readIdentity(common, DIRECTORY) };
}

it('the log of a snapshot is not mistaken for a log that has lost its end', async () => {
  const { events, install, lastSegment } = await setUp();
  expect(await install()).toBe(true);
  expect(events).toEqual(['close', 'finish', 'open']);
  expect(await lastSegment()).toMatchObject({ lastSegment: 0 });
});

it('a snapshot is not installed if the identity file cannot be written', async () => {
  const { vfs, events, install } = await setUp();
  vfs.unwritable = (path) => path.includes('identity');
  await expect(install()).rejects.toMatchObject({ code: 'DLE_IO' });
  expect(events).not.toContain('finish');
  expect(events.at(-1)).toBe('open');
});

it('a snapshot that is no longer needed leaves the old replica, which is opened again', async () => {
  const { events, install, lastSegment } = await setUp(false);
  expect(await install()).toBe(false);
  // The replica is closed first, because its log may be about to start another segment.
  expect(events).toEqual(['abandon', 'close', 'open']);
  expect((await lastSegment())!.lastSegment).toBeGreaterThan(0);
});
