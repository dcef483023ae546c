import { MAX_CALL_KEYS, SESSION_ID_BYTES } from '@dle/protocol/internal';
import { LogStore } from '@dle/storage';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it, vi } from 'vitest';
import { encodeNumber, sessionKey } from '../../src/state/records/system-keys.js';
import { Sessions } from '../../src/state/sessions/sessions.js';
import { virtualDisk } from '../support/virtual-cluster.js';

onVirtualTime();

it('a new leader opens sessions up to the limit before it has read the others, and ends them', async () => {
  await using store = await LogStore.open('/data', {}, virtualDisk(1));
  const mirror = Object.assign(new Set<string>(), { takeRenewed: () => [] });
  const stored = new Set(Array.from({ length: 10_000 - 32 }, (_, at) => `session ${at}`));
  const sessions = new Sessions(
    { clock: world.clock, store, mirror, counts: { sessions: stored, ownedKeys: 0 } },
    0,
  );
  for (let term = 0; term < 2; term++) {
    const loaded = sessions.load(new AbortController().signal);
    for (let id = 0; id < 32; id++) {
      sessions.checkSessionLimit();
      sessions.opened(Uint8Array.of(id), 500);
    }
    expect(() => sessions.checkSessionLimit()).toThrow('has not read the sessions');
    await loaded;
    sessions.checkSessionLimit();
    await world.sleep(600);
    expect(sessions.advance()).toHaveLength(32);
    sessions.clear();
  }
});

/** Begins to load a stored session of one second, with a delay of half a second. */
async function loadLate(store: LogStore, ownedKeys: number) {
  const id = new Uint8Array(SESSION_ID_BYTES).fill(1, 0, 4);
  await store.put(sessionKey(id), encodeNumber(1_000));
  const mirror = Object.assign(new Set<string>(), { takeRenewed: () => [] });
  const counts = { sessions: new Set([String.fromCharCode(...id)]), ownedKeys };
  const sessions = new Sessions({ clock: world.clock, store, mirror, counts }, 0);
  void sessions.load(new AbortController().signal, 500);
  const reserve = () => sessions.reserveKey(id, Uint8Array.of(1), { keys: 0, bytes: 0 });
  return { id, sessions, mirror, reserve };
}

it('sessions without keys are read late, but can get keys at once, and end on time', async () => {
  await using store = await LogStore.open('/data', {}, virtualDisk(1));
  const { id, sessions, mirror, reserve } = await loadLate(store, 0);
  const read = vi.spyOn(sessions, 'opened');
  for (let count = 0; count < MAX_CALL_KEYS; count++) {
    reserve();
    sessions.keyAdded(id, Uint8Array.of(1));
  }
  await world.sleep(400);
  expect(read).not.toHaveBeenCalled();
  expect(mirror.size).toBe(1);
  await world.sleep(500);
  expect(reserve).toThrow('a session can own at most');
  expect(sessions.advance()).toEqual([]);
  await world.sleep(150);
  expect(sessions.advance()).toEqual([id]);
});

it('sessions with keys, such as locks, are read at once', async () => {
  await using store = await LogStore.open('/data', {}, virtualDisk(1));
  const { mirror, reserve } = await loadLate(store, 1);
  expect(reserve).toThrow('has not read the sessions');
  await world.sleep(100);
  reserve();
  expect(mirror.size).toBe(1);
});
