import { toBytes } from '@dle/common';
import { expect, it, vi } from 'vitest';
import { LogStore } from '../../src/index.js';
import { EntryBatchBuilder, Namespace } from '../../src/internal.js';
import { LogEntries } from '../../src/log/log-entries.js';
import { DIRECTORY, Machine } from '../support/logs.js';

const RUNS = 70;

it('a start does not read what many short runs have written', async () => {
  const machine = new Machine();
  const open = () => LogStore.open(DIRECTORY, { replicated: true }, machine);
  for (let term = 1; term <= RUNS; term++) {
    await using store = await open();
    const { log } = store;
    expect(log.localState('vote')?.[0] ?? 0).toBe(term - 1);
    log.setLocalState('vote', Uint8Array.of(term));
    const builder = new EntryBatchBuilder(log.lastIndex + 1, term);
    builder.opaque(Namespace.consensus, toBytes('noop'), new Uint8Array());
    builder.endEntry();
    builder.put(toBytes('key'), new Uint8Array(10_000));
    builder.endEntry();
    await log.whenFlushed(log.append(builder.finish()));
    log.setCommit(log.lastIndex);
    store.apply(log.lastIndex);
  }
  const [first] = await machine.segments();
  expect(machine.vfs.sizeOf(first!)).toBe(512 * 1024);
  expect(machine.vfs.exists(first!.replace('segment', 'entries'))).toBe(true);
  using read = vi.spyOn(LogEntries.prototype, 'read');
  await using store = await open();
  expect([store.log.lastIndex, read.mock.calls.length]).toEqual([2 * RUNS, 0]);
});
