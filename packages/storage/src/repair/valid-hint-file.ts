import { isDleError } from '@dle/common';
import type { HintFileHeader } from '../hint-files/hint-file-format.js';
import { HintFileReader } from '../hint-files/hint-file-reader.js';
import type { Block } from '../hint-files/key-block.js';
import { isDamage } from '../shared/errors.js';
import type { Vfs } from '../vfs/vfs.js';

/** A hint file without damage. It says which records its segment held. */
export class ValidHintFile {
  readonly header: HintFileHeader;
  readonly #vfs: Vfs;
  readonly #directory: string;

  /**
   * Verifies the hint file of segment `id`. Returns undefined if it is damaged or missing, or if it
   * belongs to the other kind of segment.
   */
  static async open(
    vfs: Vfs,
    directory: string,
    id: number,
    { sorted }: { readonly sorted: boolean },
  ): Promise<ValidHintFile | undefined> {
    let file: HintFileReader | undefined;
    try {
      file = await HintFileReader.open(vfs, directory, id);
      if (file.header.sorted !== sorted) return undefined;
      while ((await file.next()) !== undefined);
      return new ValidHintFile(vfs, directory, file.header);
    } catch (thrown) {
      if (isDamage(thrown) || isDleError(thrown, 'DLE_FORMAT')) return undefined;
      throw thrown;
    } finally {
      await file?.close();
    }
  }

  private constructor(vfs: Vfs, directory: string, header: HintFileHeader) {
    this.#vfs = vfs;
    this.#directory = directory;
    this.header = header;
  }

  async *blocks(): AsyncGenerator<Block, void> {
    const file = await HintFileReader.open(this.#vfs, this.#directory, this.header.segment);
    try {
      for (let block = await file.next(); block !== undefined; block = await file.next()) {
        yield block;
      }
    } finally {
      await file.close();
    }
  }
}
