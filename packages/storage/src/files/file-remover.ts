import { join } from 'node:path';
import { hintFileName } from '../hint-files/hint-file-format.js';
import type { SegmentSlots } from '../key-index/position.js';
import type { Log } from '../log/log.js';
import type { SegmentFiles } from '../log/segment-files.js';
import type { Vfs } from '../vfs/vfs.js';
import type { RetiredFile } from './catalog.js';
import type { LiveBytes } from './live-bytes.js';
import type { SegmentMaps } from './segment-maps.js';

export interface FileRemoverComponents {
  readonly vfs: Vfs;
  readonly files: SegmentFiles;
  readonly slots: SegmentSlots;
  readonly live: LiveBytes;
  readonly maps: SegmentMaps | undefined;
  readonly log: Log;
  readonly pause: () => Promise<void>;
}

/**
 * Deletes files that nothing uses any more, and frees their memory map, slot and file handle. After
 * a crash, the next start deletes the rest, because the manifest does not name these files.
 */
export class FileRemover {
  readonly #components: FileRemoverComponents;
  readonly #directory: string;
  readonly #unlinking = new Set<Promise<void>>();
  #unmapping: Promise<void> | undefined;

  constructor(components: FileRemoverComponents, directory: string) {
    this.#components = components;
    this.#directory = directory;
  }

  free({ id, header }: RetiredFile): void {
    const { files, slots, live, maps, log } = this.#components;
    const path = files.pathOf(id);
    const slot = slots.slotOf(id);
    if (maps !== undefined) {
      maps.forget(slot);
      this.#unmapping ??= this.#unmap(maps);
    }
    live.clear(slot);
    slots.free(id);
    log.entries.dead.forget(id);
    log.space.adjust(-1, -header.segmentBytes);
    const unlinking = this.#unlink(id, path).finally(() => this.#unlinking.delete(unlinking));
    this.#unlinking.add(unlinking);
  }

  /** Resolves when all deletions are complete. */
  async idle(): Promise<void> {
    await Promise.all(this.#unlinking);
  }

  async #unmap(maps: SegmentMaps): Promise<void> {
    do await this.#components.pause();
    while (maps.unmapSome());
    this.#unmapping = undefined;
  }

  /** Errors are ignored: the next start retries. */
  async #unlink(id: number, path: string): Promise<void> {
    const { files, log, vfs } = this.#components;
    // The disk space is free only after the file is unmapped.
    await this.#unmapping;
    await files.forget(id).catch(() => undefined);
    await log.forgetFile(id).catch(() => undefined);
    await vfs.unlink(path).catch(() => undefined);
    // A read of log entries that began before the floor rose may have opened the file again.
    await log.forgetFile(id).catch(() => undefined);
    await vfs.unlink(join(this.#directory, hintFileName(id))).catch(() => undefined);
  }
}
