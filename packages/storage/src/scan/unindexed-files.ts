import type { AppliedEnd } from '../keyspace/key-applier.js';
import { type FilePrefix, UnindexedFile, type UnindexedFileComponents } from './unindexed-file.js';

/** A segment that had no hint file when the store was opened. */
export interface UnindexedSegment {
  readonly id: number;
  readonly sorted: boolean;
  /** Offset after the last record. */
  readonly end: number;
  /** The highest log index of all records. */
  readonly lastIndex: number;
}

/** The applied part of a segment. */
export interface UnindexedPart {
  readonly file: UnindexedFile;
  readonly prefix: FilePrefix;
  readonly lastIndex: number;
}

/** The progress of applying the log. */
export interface AppliedLog {
  /** The end of the last applied record. */
  readonly end: AppliedEnd;
  /** Returns the ends of the segments that were completely applied since the last call. */
  takeFinished(): readonly AppliedEnd[];
}

/**
 * The segments that are not in the catalog: the active segment, and sealed segments without a hint
 * file.
 */
export class UnindexedFiles {
  readonly #components: UnindexedFileComponents;
  readonly #log: AppliedLog;
  /** Sealed segments by id, with the ends of their records. */
  readonly #ended = new Map<
    number,
    { readonly file: UnindexedFile; readonly end: number; readonly lastIndex: number }
  >();
  #active: UnindexedFile | undefined;
  /** Segments that got a hint file before `AppliedLog` reported their end. */
  readonly #builtEarly = new Set<number>();

  constructor(
    components: UnindexedFileComponents,
    log: AppliedLog,
    present: readonly UnindexedSegment[],
  ) {
    this.#components = components;
    this.#log = log;
    for (const { id, sorted, end, lastIndex } of present) {
      this.#ended.set(id, { file: new UnindexedFile(components, id, sorted), end, lastIndex });
    }
  }

  /** Memory of the sorted keys. */
  get bytes(): number {
    let bytes = this.#active?.bytes ?? 0;
    for (const { file } of this.#ended.values()) if (file !== this.#active) bytes += file.bytes;
    return bytes;
  }

  /** Returns the applied part of each segment. The caller must release the prefixes. */
  prefixes(): UnindexedPart[] {
    this.#follow();
    const prefixes = Array.from(this.#ended.values(), ({ file, end, lastIndex }) => {
      return { file, prefix: file.prefix(end, lastIndex), lastIndex };
    });
    const { segment, offset, index } = this.#log.end;
    if (segment === 0 || this.#builtEarly.has(segment)) return prefixes;
    const file = this.#activeOf(segment);
    prefixes.push({ file, prefix: file.prefix(offset, index), lastIndex: index });
    return prefixes;
  }

  /** Call it when the catalog contains the segment `id`. */
  hintFileBuilt(id: number): void {
    this.#follow();
    if (this.#ended.delete(id)) return;
    if (id === this.#log.end.segment) this.#builtEarly.add(id);
  }

  #follow(): void {
    for (const { segment, offset, index } of this.#log.takeFinished()) {
      if (this.#builtEarly.delete(segment)) continue;
      const file = this.#activeOf(segment);
      this.#ended.set(segment, { file, end: offset, lastIndex: index });
    }
  }

  #activeOf(segment: number): UnindexedFile {
    if (this.#active?.id !== segment) {
      this.#active = new UnindexedFile(this.#components, segment, false);
    }
    return this.#active;
  }
}
