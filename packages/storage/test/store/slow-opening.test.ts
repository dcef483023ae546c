import { SeededRandom } from '@dle/common';
import { turns } from '@dle/common/test-support';
import { ManualClock } from '@dle/common/testing';
import { expect, it } from 'vitest';
import { LogStore } from '../../src/index.js';
import { MemVfs } from '../../src/testing/index.js';
import { DIRECTORY } from '../support/logs.js';

it('an idle frame during the start of a store hides no segment from it', async () => {
  const clock = new ManualClock();
  const random = new SeededRandom(3);
  const vfs = new MemVfs({ random, clock });
  const open = () => LogStore.open(DIRECTORY, { idleFlushMs: 1 }, { vfs, clock, random });
  const first = await open();
  await first.put('key', 'value');
  vfs.crash();
  await turns();
  vfs.restart();
  // After a torn write, the idle frame begins a segment.
  const segment = `${DIRECTORY}/0000000000000001.segment`;
  vfs.flipBit(segment, vfs.contentOf(segment).length - 1, 0);
  const list = vfs.list.bind(vfs);
  vfs.list = async (path) => {
    await turns(30);
    return list(path);
  };
  let store: LogStore | undefined;
  const opening = open().then((opened) => {
    store = opened;
  });
  while (store === undefined) {
    clock.pass(1);
    await turns(1);
  }
  await opening;
  clock.pass(1_000);
  await turns(50);
  // Compaction does not know the keys of a segment without a hint file. It would drop deletes that
  // hide records in it.
  expect(vfs.paths).toContain(`${DIRECTORY}/0000000000000001.directory`);
  await store.close();
});
