import { toText } from '@dle/common';
import type { ManifestFloor } from '../files/manifest.js';
import { DeadExtents } from '../log/dead-extents.js';
import {
  changesKey,
  Namespace,
  RECORD_HEADER_BYTES,
  RecordKind,
  RecordView,
} from '../log/record.js';
import { copyOf } from '../shared/bytes.js';
import type { Salvage } from './salvage.js';

/** The opaque record that ends each entry of a group but the last: see FORMAT.md, "Record". */
const MORE = 'more';

/** What the bytes of one damaged record say about it. Any of the fields may be wrong. */
export interface DamagedRecord {
  readonly file: string;
  readonly offset: number;
  readonly length: number;
  readonly index: number;
  /** Whether it is a put or a delete. */
  readonly isKeyed: boolean;
  readonly key: Uint8Array;
  readonly valueLength: number;
  readonly payloadChecksum: number;
}

interface OpaqueRecord {
  readonly index: number;
  readonly value: Uint8Array;
}

/** What a repair has found in the log of a node, besides its keys. */
export interface SavedLog {
  /** Undefined if the manifest is lost, or there is none yet. */
  readonly floor: ManifestFloor | undefined;
  /** The highest index and term that are known to have existed. */
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** The newest intact opaque record of consensus, by its key. */
  readonly opaque: ReadonlyMap<string, OpaqueRecord>;
  /** An opaque record may be lost behind the entry with this index; -1 if none is. */
  readonly unknownAfter: number;
  /** The damaged ranges that are a single record. */
  readonly damaged: readonly DamagedRecord[];
}

/** A record whose entry is not known to be committed. */
interface Pending {
  readonly index: number;
  readonly continuesGroup: boolean;
  take(): void;
}

/**
 * Passes the records of a node's log on to `Salvage`. Unlike that of a standalone store, this log
 * has entries that must not take effect: replaced ones, and those of an unfinished group.
 */
export class NodeLog implements SavedLog {
  floor: ManifestFloor | undefined;
  lastIndex = 0;
  lastTerm = 0;
  unknownAfter = -1;
  readonly opaque: Map<string, OpaqueRecord> = new Map();
  readonly damaged: DamagedRecord[] = [];
  readonly #salvage: Salvage;
  readonly #dead = new DeadExtents();
  #pending: Pending[] = [];
  /** Index and term of the last record. */
  #last = { index: 0, term: 0 };

  constructor(salvage: Salvage) {
    this.#salvage = salvage;
  }

  begin(floor: ManifestFloor | undefined): void {
    this.floor = floor;
    this.lastIndex = floor?.applied ?? 0;
    this.lastTerm = floor?.term ?? 0;
    for (const extent of floor?.dead ?? []) this.#dead.add(extent, 0);
  }

  /** Takes an intact record of an entry, at `offset` of the segment `id`. */
  take(source: number, id: number, record: RecordView, offset: number): void {
    const { index, term } = record;
    // A replacement has another term. So it shows even if the header of its frame is damaged.
    if (term !== this.#last.term) this.#pending = this.#pending.filter((one) => one.index < index);
    this.#last = { index, term };
    this.reach(index);
    this.lastTerm = Math.max(this.lastTerm, term);
    if (this.#dead.of(id).some(({ from, to }) => from <= offset && offset < to)) return;
    if (changesKey(record)) {
      const key = copyOf(record.key);
      const take = () => this.#salvage.takeAt(source, offset, key, index);
      this.#pending.push({ index, continuesGroup: false, take });
    } else if (record.namespace === Namespace.consensus) {
      const [name, value] = [toText(record.key) ?? '', copyOf(record.value)];
      const take = () => void this.opaque.set(name, { index, value });
      this.#pending.push({ index, continuesGroup: name === MORE, take });
    }
  }

  /** Notes that the entry `index` has existed. */
  reach(index: number): void {
    this.lastIndex = Math.max(this.lastIndex, index);
  }

  /** Notes that the entries up to `index` are committed. */
  commit(index: number): void {
    this.reach(index);
    const open = this.#pending.findIndex((one) => one.index > index);
    const final = this.#pending.splice(0, open === -1 ? this.#pending.length : open);
    for (const { take } of final) take();
  }

  /** Notes that records of any kind may be lost here. */
  loseUnknown(): void {
    this.unknownAfter = Math.max(this.unknownAfter, this.#last.index);
  }

  /** Notes the damaged `bytes` at `offset`. Returns whether they may belong to an entry. */
  lose(file: string, offset: number, bytes: Uint8Array): boolean {
    const record = new RecordView(bytes);
    if (bytes.length >= RECORD_HEADER_BYTES) record.moveTo(0);
    // One flipped bit cannot change both a length and the place of the next record, or both the
    // kind and the namespace or index.
    const { kind, namespace, index, valueLength, payloadChecksum } = record;
    const isOne = record.end === bytes.length;
    if (isOne && kind === RecordKind.localState && index === 0) return false;
    const isKeyed = kind !== RecordKind.opaque && namespace === Namespace.user;
    if (!isOne || !isKeyed) this.loseUnknown();
    if (!isOne) return true;
    const fields = { index, isKeyed, key: copyOf(record.key), valueLength, payloadChecksum };
    this.damaged.push({ file, offset, length: bytes.length, ...fields });
    return true;
  }

  /** The only voter may have acknowledged each whole entry, whatever its frames say. */
  end(): void {
    let pending = this.#pending;
    while (pending.at(-1)?.continuesGroup === true) {
      const { index } = pending.at(-1)!;
      pending = pending.filter((one) => one.index < index);
    }
    this.#pending = [];
    for (const { take } of pending) take();
  }
}
