import { isDleError } from '@dle/common';
import type { KeyFileHeader } from '../hint-files/hint-file-format.js';
import { KeyFileReader } from '../hint-files/hint-file-reader.js';
import type { Block } from '../hint-files/key-block.js';
import { isDamage } from '../shared/errors.js';
import type { Vfs } from '../vfs/vfs.js';

/** A key file without damage. It says which records its segment held. */
export class ValidKeyFile {
  readonly header: KeyFileHeader;
  readonly #vfs: Vfs;
  readonly #directory: string;

  /**
   * Verifies the key file of segment `id`. Returns undefined if it is damaged or missing, or if it
   * belongs to the other kind of segment.
   */
  static async open(
    vfs: Vfs,
    directory: string,
    id: number,
    { sorted }: { readonly sorted: boolean },
  ): Promise<ValidKeyFile | undefined> {
    let file: KeyFileReader | undefined;
    try {
      file = await KeyFileReader.open(vfs, directory, id);
      if (file.header.sorted !== sorted) return undefined;
      while ((await file.next()) !== undefined);
      return new ValidKeyFile(vfs, directory, file.header);
    } catch (thrown) {
      if (isDamage(thrown) || isDleError(thrown, 'DLE_FORMAT')) return undefined;
      throw thrown;
    } finally {
      await file?.close();
    }
  }

  private constructor(vfs: Vfs, directory: string, header: KeyFileHeader) {
    this.#vfs = vfs;
    this.#directory = directory;
    this.header = header;
  }

  async *blocks(): AsyncGenerator<Block, void> {
    const file = await KeyFileReader.open(this.#vfs, this.#directory, this.header.segment);
    try {
      for (let block = await file.next(); block !== undefined; block = await file.next()) {
        yield block;
      }
    } finally {
      await file.close();
    }
  }
}
