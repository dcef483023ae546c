import { basename } from 'node:path';
import { DleError, isDleError } from '@dle/common';
import { Listeners } from '@dle/common/internal';
import { parseHintFileName } from '../hint-files/hint-file-format.js';
import { parseSortedName } from '../hint-files/sorted-table.js';
import { parseSegmentName } from '../log/segment-header.js';
import { isDamage } from '../shared/errors.js';
import type { Damage } from '../shared/types.js';
import type { Catalog } from './catalog.js';

/** Log entries from `first` to `last`, both included. */
export interface IndexRange {
  readonly first: number;
  readonly last: number;
}

/** Damage in a file that an open store uses. */
export interface FoundDamage extends Damage {
  /**
   * The kind of file: a log segment, a sorted table, a hint file (`directory`) or the manifest.
   * The store rebuilds hint files and the manifest without loss.
   */
  readonly kind: 'segment' | 'sorted' | 'directory' | 'manifest';
  /**
   * The log entries that may be affected, for a log segment. No entry is affected if `first >
   * last`. Undefined if that is not known.
   */
  readonly indexes?: IndexRange | undefined;
  /**
   * The intact keys before and after the damage, for a sorted table. A missing bound means the
   * start or the end of the segment.
   */
  readonly keys?: { readonly gt?: Uint8Array; readonly lt?: Uint8Array } | undefined;
}

/** A disk with more damage has to be replaced anyway. Further damage is only counted. */
const MAX_DAMAGE = 1_000;

/** The known damage in the files of an open store. */
export class DamageList {
  readonly #listeners = new Listeners<FoundDamage>();
  readonly #damage = new Map<string, FoundDamage>();
  #found = 0;

  /** In the order in which it was found. */
  get all(): readonly FoundDamage[] {
    return [...this.#damage.values()];
  }

  /** How often new damage was found. */
  get found(): number {
    return this.#found;
  }

  /** Calls `listener` once for each damaged place. Returns a function that removes the listener. */
  onDamage(listener: (damage: FoundDamage) => void): () => void {
    return this.#listeners.add(listener);
  }

  add(damage: FoundDamage): void {
    const place = `${damage.file} ${damage.offset}`;
    if (this.#damage.has(place)) return;
    this.#found++;
    if (this.#damage.size < MAX_DAMAGE) this.#damage.set(place, damage);
    this.#listeners.notify(damage);
  }

  /** Removes all damage of a file that was deleted, replaced or found intact. */
  clear(file: string): void {
    for (const [place, damage] of this.#damage) {
      if (damage.file === file) this.#damage.delete(place);
    }
  }
}

/**
 * Describes the damage behind an error that occurred while `file` was read. Returns undefined if
 * the error has another reason.
 */
export function damageIn(
  kind: FoundDamage['kind'],
  file: string,
  thrown: unknown,
): FoundDamage | undefined {
  if (!isDamage(thrown) && !isDleError(thrown, 'DLE_FORMAT')) return undefined;
  const { details, message } = DleError.from(thrown);
  return { kind, file, offset: Number(details?.offset ?? 0), message };
}

/** As `damageIn`, for an error that names the file itself. */
export function damageNamedIn(thrown: unknown, { files }: Catalog): FoundDamage | undefined {
  if (!isDleError(thrown, 'DLE_CORRUPT')) return undefined;
  const file = String(thrown.details?.file ?? '');
  const name = basename(file);
  if (parseHintFileName(name) !== undefined) return damageIn('directory', file, thrown);
  if (parseSortedName(name) !== undefined) return damageIn('sorted', file, thrown);
  const segment = parseSegmentName(name);
  if (segment === undefined) return undefined;
  const header = files.find(({ id }) => id === segment)?.header;
  const indexes = header && { first: header.firstIndex, last: header.lastIndex };
  return { ...damageIn('segment', file, thrown)!, indexes };
}
