import { LogStore, type LogStoreOptions } from '../../src/index.js';
import type { KeyCounter } from '../../src/internal.js';
import { IndexComparison } from '../../src/test-support/index-comparison.js';
import type { MemVfs } from '../../src/testing/index.js';
import { DIRECTORY, type Machine } from './logs.js';

export function openStore(machine: Machine, options: LogStoreOptions = {}): Promise<LogStore> {
  return LogStore.open(DIRECTORY, { segmentSize: 4_096, ...options }, machine);
}

/** Crashes and restarts the machine, and opens the store. */
export function crashStore(machine: Machine, options: LogStoreOptions = {}): Promise<LogStore> {
  machine.vfs.restart();
  return openStore(machine, options);
}

/** See `IndexComparison.run`. */
export function compareIndexes(
  vfs: MemVfs,
  directory: string,
  newCounter?: () => KeyCounter,
): Promise<boolean> {
  return new IndexComparison(vfs, directory).run(newCounter);
}

export function textOf(value: Uint8Array | undefined): string | undefined {
  return value && Buffer.from(value).toString();
}
