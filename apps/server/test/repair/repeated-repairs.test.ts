import { DleError, silentLogger } from '@dle/common';
import { lostDataStates } from '@dle/raft';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { IdentityKeeper } from '../../src/cluster/data/identity.js';
import { resetStore } from '../../src/cluster/data/store-reset.js';
import { Repairs, type RepairsComponents } from '../../src/cluster/repair/repairs.js';
import { virtualDisk } from '../support/virtual-cluster.js';
import { startScriptedMember } from './scripted-member.js';

const DIRECTORY = '/node';
const STORE = 'ab'.repeat(16);
const SELF = { id: 1, instance: STORE, address: 'nowhere:1' };
const SECOND = new DleError('DLE_CORRUPT', 'second');

onVirtualTime();

/** Starts a leader that gives these answers to requests for a permit. The last answer repeats. */
function leader(answers: readonly boolean[]): Promise<string> {
  const left = [...answers];
  return startScriptedMember(() => ({
    spared: left.length > 1 ? left.shift() : left[0],
    reason: 'not now',
  }));
}

/**
 * A node that is catching up after the damage `first`. `state.lostData` says whether it still lacks
 * data.
 */
async function setUp(answers: readonly boolean[], closeTakesMs = 0, endsAfterMs = 0) {
  const disk = { ...world.process().components, ...virtualDisk(1) };
  const state = { lostData: true };
  for (const id of [1, 2, 3]) {
    const file = disk.vfs.createSync(`${DIRECTORY}/000000000000000${id}.segment`);
    file.writeSync([Uint8Array.of(id)], 0);
    await file.close();
  }
  const common = { ...disk, logger: silentLogger };
  const states = lostDataStates(new Map(), 5);
  await resetStore(common, DIRECTORY, { storeId: STORE, states }, 'first', Infinity);
  const identity = new IdentityKeeper(common, DIRECTORY, {
    instance: STORE,
    cluster: 'c',
    voters: [1, 2, 3],
    addresses: [await leader(answers)],
  });
  await identity.settled;
  const old = {
    store: { log: { localStates: () => new Map(), accepted: 0, whenFlushed: async () => {} } },
    abandon: () => world.sleep(closeTakesMs),
  };
  const core = {
    get lostData() {
      return state.lostData;
    },
  };
  const raft = { isLeader: false, core };
  let opened = 0;
  const components = {
    isStarting: () => false,
    ...common,
    identity,
    raftRunner: {
      consensus: { raft },
      replace: async (_: string, make: (one: typeof old) => Promise<unknown>) => {
        await world.sleep(endsAfterMs);
        if ((await make(old)) !== old) state.lostData = true;
      },
    },
    open: async () => {
      opened++;
      // A real replica does the same if a reset is recorded.
      if (disk.vfs.paths.includes(`${DIRECTORY}/repair`)) repairs.setCatchingUp('first');
    },
  } as unknown as RepairsComponents;
  const options = { directory: DIRECTORY, self: SELF, hints: [] };
  const damage = { foundBy: 'start', message: 'first' } as const;
  const repairs: Repairs = new Repairs(components, options, damage);
  const names = () => disk.vfs.paths.map((path) => path.slice(DIRECTORY.length + 1));
  return { repairs, state, names, openings: () => opened };
}

it('the end of a repair and the start of the next one do not interfere', async () => {
  for (let turns = 0; turns < 12; turns++) {
    const { repairs, state, names, openings } = await setUp([true]);
    state.lostData = false;
    repairs.checkProgress();
    for (let turn = 0; turn < turns; turn++) {
      await new Promise<void>((resolve) => world.clock.defer(resolve));
    }
    expect(repairs.report(SECOND, 'read')).toBe(true);
    await world.until('the second repair', () => openings() === 1);
    // The node lacks its data again, and its log says so.
    expect(repairs.damage).toEqual({ foundBy: 'read', message: 'second' });
    expect(names()).toContain('repair');
    state.lostData = false;
    repairs.checkProgress();
    await world.until('its end', () => repairs.damage === undefined);
    expect(names().filter((name) => /repair|damaged/.test(name))).toEqual([]);
    await repairs.close();
  }
});

it('a store is reset even if closing it takes longer than the permit is valid', async () => {
  const { repairs, openings } = await setUp([true], 60_000);
  repairs.report(SECOND, 'read');
  await world.until('a repair', () => openings() > 0, 61_000);
  await repairs.close();
  expect(repairs.obstacle).toBeUndefined();
  expect(openings()).toBe(1);
});

it('a node keeps its store if the permit has expired', async () => {
  const { repairs, names, openings } = await setUp([true], 0, 3_000);
  const before = names();
  repairs.report(SECOND, 'read');
  const obstacle = await world.until('an obstacle', () => repairs.obstacle);
  expect(obstacle).toContain('has expired');
  expect(openings()).toBe(0);
  // The earlier reset stays recorded, and no new one is.
  expect(repairs.damage).toEqual({ foundBy: 'read', message: 'second' });
  expect(names()).toEqual(before);
  await repairs.close();
});

it('a snapshot that replaces all data ends the wait for a permit', async () => {
  const { repairs, openings } = await setUp([false]);
  repairs.report(SECOND, 'read');
  await world.until('an obstacle', () => repairs.obstacle);
  repairs.snapshotInstalled();
  expect([repairs.damage, repairs.obstacle]).toEqual([undefined, undefined]);
  await repairs.close();
  expect(openings()).toBe(0);
});

it('a node waits before a second repair, but checks earlier whether it is still needed', async () => {
  const { repairs, state, openings } = await setUp([true]);
  repairs.report(SECOND, 'read');
  await world.until('a repair', () => openings() === 1);
  state.lostData = false;
  repairs.checkProgress();
  await world.until('its end', () => repairs.damage === undefined);
  // 15 seconds of the minute are left.
  await world.sleep(45_000);
  repairs.report(SECOND, 'read');
  await world.until('an obstacle', () => repairs.obstacle);
  await world.sleep(14_000);
  expect(openings()).toBe(1);
  await world.until('the second repair', () => openings() === 2, 1_100);
  await repairs.close();
});

it('a node with harmless damage counts as intact until it finds more damage', async () => {
  const { repairs, state } = await setUp([false]);
  state.lostData = false;
  repairs.checkProgress();
  await world.until('its end', () => repairs.damage === undefined);
  const details = { isHarmless: true };
  repairs.report(new DleError('DLE_CORRUPT', 'an empty frame', { details }), 'scrub');
  expect([repairs.damage?.message, repairs.isMissingData]).toEqual(['an empty frame', false]);
  repairs.report(SECOND, 'scrub');
  expect([repairs.damage?.message, repairs.isMissingData]).toEqual(['second', true]);
  repairs.report(new DleError('DLE_CORRUPT', 'another frame', { details }), 'scrub');
  expect([repairs.damage?.message, repairs.isMissingData]).toEqual(['second', true]);
  await repairs.close();
});
