import { SeededRandom, systemClock, toBytes } from '@dle/common';
import { GroupProposal, RaftLog } from '@dle/raft';
import { LogStore } from '@dle/storage';
import { type EntryBatchBuilder, recordBytes } from '@dle/storage/internal';
import { MemVfs } from '@dle/storage/testing';
import { expect, it, onTestFinished } from 'vitest';
import { openFiles } from '../../src/reader/index.js';
import { firstConfiguration } from '../../src/state/records/membership.js';

const FOLDER = '/data/node-1';
const MEMBER = { id: 1, address: 'a:1', instance: 'a' };

const putOf = (key: string) => ({
  bytes: recordBytes(key.length, 1),
  write: (builder: EntryBatchBuilder) => builder.put(toBytes(key), toBytes('v')),
});

/** The log of a node, which the test writes by hand, and a process that reads it. */
async function setUp(copiesOnWrite = false) {
  const components = { clock: systemClock, random: new SeededRandom(1) };
  const vfs = new MemVfs(components, { copiesOnWrite });
  const options = { replicated: true, hasReaders: true, idleFlushMs: 60_000 };
  const store = await LogStore.open(FOLDER, options, { ...components, vfs });
  onTestFinished(() => store.close());
  const log = new RaftLog(store);
  await log.bootstrap(firstConfiguration('cluster', [MEMBER], 10));
  const events = { isAlone: () => false, ended: () => {}, folder: { isInPlace: () => true } };
  const place = { directory: '/data', nodeFolder: FOLDER, isReadOnly: false };
  const files = (await openFiles(
    { ...components, ...events, vfs: vfs.ofReader(systemClock) },
    place,
  ))!;
  onTestFinished(() => files.close());
  /** Returns those of `keys` that the reader finds, or undefined if it leaves that to the node. */
  const found = async (...keys: string[]) => {
    const reads = await files.current(keys.length);
    return reads && keys.filter((key) => reads.get(toBytes(key)) !== undefined);
  };
  const flushed = () => store.log.whenFlushed(store.log.accepted);
  return { vfs, store, log, found, flushed };
}

function groupOf(firstIndex: number, term: number, ...keys: string[]): GroupProposal {
  const group = new GroupProposal(firstIndex, term);
  for (const key of keys) group.add(putOf(key));
  group.finish();
  return group;
}

it('an entry is visible from its flush on, and not before', async () => {
  const { store, log, found, flushed } = await setUp();
  const written = new Promise((resolve) => store.log.onSubmitted(resolve));
  log.appendProposed([putOf('a')], 2, 1);
  expect(await written.then(() => found('a'))).toEqual([]);
  await flushed();
  expect(await found('a')).toEqual(['a']);
});

it('an atomic entry group is visible as a whole, or never if a new leader replaces its beginning', async () => {
  const { store, log, found, flushed } = await setUp();
  const whole = groupOf(2, 1, 'a', 'b', 'c');
  for (const visible of [[], [], ['a', 'b', 'c']]) {
    store.log.append(whole.take()!);
    await flushed();
    expect(await found('a', 'b', 'c')).toEqual(visible);
  }
  const cut = groupOf(5, 1, 'd', 'e', 'f');
  store.log.append(cut.take()!);
  store.log.append(cut.take()!);
  await flushed();
  expect(await found('d', 'e')).toEqual([]);
  log.appendNoop(5, 2, true);
  log.appendProposed([putOf('g')], 6, 2);
  await flushed();
  expect(await found('c', 'd', 'e', 'g')).toEqual(['c', 'g']);
});

it('a second member leaves all reads to the node, because what is flushed need not be committed', async () => {
  const { log, found, flushed } = await setUp();
  log.appendConfiguration(
    firstConfiguration('cluster', [MEMBER, { id: 2, address: 'b:1', instance: 'b' }], 10),
    2,
    1,
  );
  log.appendProposed([putOf('a')], 3, 1);
  await flushed();
  expect(await found('a')).toBeUndefined();
});

it('a write is not acknowledged if a full disk has no space for its flush mark', async () => {
  const { vfs, store, log, found, flushed } = await setUp(true);
  store.log.onSubmitted(() => {
    vfs.capacityBytes = 0;
  });
  log.appendProposed([putOf('a')], 2, 1);
  await expect(flushed()).rejects.toThrow('no space for the flush mark');
  expect(await found('a')).toEqual([]);
});

it('a reader does not go on with a flush mark that the node has replaced', async () => {
  const { vfs, store, log, found, flushed } = await setUp();
  expect(await found('a')).toEqual([]);
  vfs.flipBit(`${FOLDER}/flushed`, 1_000, 0);
  await store.log.checkFlushMark();
  log.appendProposed([putOf('a')], 2, 1);
  await flushed();
  expect(await found('a')).toBeUndefined();
});
