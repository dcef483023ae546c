import { systemClock as clock, silentLogger as logger, SeededRandom } from '@dle/common';
import { MemVfs } from '@dle/storage/testing';
import { expect, it } from 'vitest';
import { commandProposal, RaftLog } from '../../src/index.js';
import { encodeBaseState } from '../../src/log/configuration-codec.js';
import { MemberData } from '../../src/member/member-data.js';
import { CHUNK_BYTES, readSnapshot, writeSnapshot } from '../../src/member/snapshot-file.js';

const state = encodeBaseState({ index: 1, configuration: { voters: [1] } });
const noPause = async () => {};

async function save(data: MemberData, index: number, term: number): Promise<void> {
  const draft = data.draft('snapshot.receiving');
  await writeSnapshot(draft, { index, term, state }, `state ${index}`, noPause);
  await data.publish(draft, index);
}

it.each([
  { what: 'of its own', index: 4, term: 2, lastIndex: 5 },
  { what: 'that conflicts with its log', index: 4, term: 3, lastIndex: 4 },
  { what: 'beyond its log', index: 9, term: 3, lastIndex: 9 },
])(
  'a member survives a power failure in each step of a snapshot $what',
  { tags: 'long' },
  async (next) => {
    const outcomes = new Set<number>();
    for (let step = 1, isDone = false; !isDone; step++) {
      const random = new SeededRandom(step);
      const vfs = new MemVfs({ random, clock });
      const open = () => MemberData.open({ vfs, clock, random, logger }, '/member', 'a:1');
      const before = await open();
      const cluster = { id: 'c', founders: [{ node: before.node, address: 'a:1' }] };
      await before.enter(cluster);
      await before.recover();
      const log = new RaftLog(before.store);
      log.saveVote(3, 7, false);
      await before.store.log.whenFlushed(
        log.appendProposed([...'abcd'].map(commandProposal), 2, 2),
      );
      await save(before, 2, 2);

      vfs.plan({ crashAtOperation: step });
      await save(before, next.index, next.term)
        .then(() => before.recover())
        .catch((thrown) => expect(vfs.down, thrown).toBe(true));
      isDone = !vfs.down;
      if (isDone) vfs.crash();
      await before.store.close().catch(() => {});
      vfs.plan({});
      vfs.restart();

      const after = await open();
      const snapshot = (await after.recover())!;
      const { index } = snapshot.floor;
      outcomes.add(index);
      expect(index).toBeGreaterThanOrEqual(before.saved.index);
      expect(snapshot.state.toString()).toBe(`state ${index}`);
      expect(after).toMatchObject({ node: before.node, cluster });
      expect(after.store.log.lastIndex).toBe(index === 2 ? 5 : next.lastIndex);
      expect(await new RaftLog(after.store).recover()).toMatchObject({
        term: 3,
        vote: 7,
        commit: index,
      });
      await after.store.close();
    }
    expect([...outcomes]).toEqual([2, next.index]);
  },
);

it.each([[[]], [[0]], [[CHUNK_BYTES]], [[CHUNK_BYTES - 54]], [[3, 2 * CHUNK_BYTES, 0, 5]]])(
  'a snapshot with parts of %j bytes is read back, unless a bit has flipped',
  async (sizes) => {
    const vfs = new MemVfs({ random: new SeededRandom(1), clock });
    const parts = sizes.map((size, at) => Buffer.alloc(size, `part ${at};`));
    await writeSnapshot(vfs.createSync('/s'), { index: 2 ** 40, term: 2, state }, parts, noPause);
    const read = await readSnapshot(vfs, '/s');
    expect(read.floor).toEqual({ index: 2 ** 40, term: 2, state });
    expect(read.state.equals(Buffer.concat(parts))).toBe(true);
    vfs.flipBit('/s', vfs.sizeOf('/s') - 5, 0);
    await expect(readSnapshot(vfs, '/s')).rejects.toMatchObject({ code: 'DLE_CORRUPT' });
  },
);

it('the parts of a text may end within a surrogate pair, but the text may not', async () => {
  const vfs = new MemVfs({ random: new SeededRandom(1), clock });
  const write = (path: string, parts: (string | Buffer)[]) =>
    writeSnapshot(vfs.createSync(path), { index: 1, term: 1, state }, parts, noPause);
  await write('/s', ['a\ud83d', '', '\ude00\ud83d', '\ude01']);
  expect((await readSnapshot(vfs, '/s')).state.toString()).toBe('a\u{1f600}\u{1f601}');
  await expect(write('/t', ['\ud83d'])).rejects.toThrow('surrogate');
  await expect(write('/u', ['\ud83d', Buffer.of(1), '\ude00'])).rejects.toThrow('surrogate');
});
