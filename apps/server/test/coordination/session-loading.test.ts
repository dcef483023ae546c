import { LogStore } from '@dle/storage';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { Sessions } from '../../src/sessions/sessions.js';
import { virtualDisk } from '../support/virtual-cluster.js';

onVirtualTime();

it('a new leader opens sessions up to the limit before it has read the others, and ends them', async () => {
  await using store = await LogStore.open('/data', {}, virtualDisk(1));
  const mirror = Object.assign(new Set<string>(), { takeRenewed: () => [] });
  const sessions = new Sessions(
    { clock: world.clock, store, mirror, counts: { sessions: 10_000 - 32 } },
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
