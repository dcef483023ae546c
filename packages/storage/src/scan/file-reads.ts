import type { RecordLoader } from '../files/record-loader.js';
import type { NativeIndex } from '../files/segment-maps.js';
import type { ColdReads } from '../keyspace/cold-reads.js';
import { lacksBytes, type VfsFile } from '../vfs/vfs.js';
import type { ReadFrom } from './task.js';

const PROBE = new Uint8Array(1);

export interface FileReadsComponents {
  readonly native: NativeIndex | undefined;
  readonly loader: RecordLoader;
  readonly cold: ColdReads;
}

/**
 * Returns a function that reads the bytes that `KeyGatherer.readCached` has not found in the page
 * cache. In the store of a node, these cold reads neither block the main thread nor fill the thread
 * pool.
 */
export function fileReads({ native, loader, cold }: FileReadsComponents): ReadFrom {
  const isCold = (file: VfsFile, position: number, length: number): boolean => {
    if (!cold.isOn) return false;
    if (file.descriptor === undefined) return lacksBytes(file, position, length);
    // If the system supports cached reads at all, then `readCached` has failed because a page is
    // not in the cache.
    return native !== undefined && native.lookup.readCached(file.descriptor, PROBE, position) >= 0;
  };
  return function* (open, target, position) {
    let count = 0;
    yield {
      runSync: () => {
        const file = open();
        if (isCold(file, position, target.length)) cold.beforeWait();
        // The system may be unable to tell whether the bytes are cached, so this read may still
        // wait.
        else if (file.descriptor !== undefined) cold.onWait?.();
        count = file.readSync(target, position);
      },
      run: async () => {
        const read = (): Promise<number> => open().read(target, position);
        count = await (isCold(open(), position, target.length) ? loader.readInTurn(read) : read());
      },
    };
    return count;
  };
}
