import { thresholds } from '../../base/shared/thresholds.js';
import { MAX_PACKED_VALUE_BYTES, PackedChanges, type PlainChange } from './packed-changes.js';

/** Converts changes to the form that `PackedChanges` stores, and back. */
export interface Packing<Change> {
  /** Returns undefined if the change has more than a `PlainChange` can hold. */
  plainOf(change: Change): PlainChange | undefined;
  changeOf(plain: PlainChange): Change;
}

/** The last change of each key in one request. `text` is always `latin1` of the key. */
export class Changes<Change extends { readonly key: Uint8Array }> {
  /** The newest changes, and those that cannot be packed. */
  readonly objects: Map<string, Change> = new Map();
  readonly #packing: Packing<Change>;
  #packed: PackedChanges | undefined;
  #packsAt = thresholds.changeObjects;

  constructor(packing: Packing<Change>) {
    this.#packing = packing;
  }

  get size(): number {
    return this.objects.size + (this.#packed?.size ?? 0);
  }

  get(text: string, key: Uint8Array): Change | undefined {
    const change = this.objects.get(text);
    if (change !== undefined || this.#packed === undefined) return change;
    const plain = this.#packed.get(key);
    return plain && this.#packing.changeOf(plain);
  }

  /** Stores a change, and returns the change that it replaces. */
  set(text: string, change: Change): Change | undefined {
    const object = this.objects.get(text);
    const plain = object === undefined ? this.#packed?.remove(change.key) : undefined;
    const before = plain === undefined ? object : this.#packing.changeOf(plain);
    this.objects.set(text, change);
    if (this.objects.size >= this.#packsAt) this.pack();
    return before;
  }

  /** Returns the packed changes as new objects. Modifying these objects has no effect. */
  *packed(isLast: boolean = false): Generator<Change> {
    for (const plain of this.#packed?.values(isLast) ?? []) yield this.#packing.changeOf(plain);
  }

  values(): Iterable<Change> {
    return this.#packed === undefined ? this.objects.values() : this.#all(false);
  }

  /** Like `values`, and frees the memory as it goes. No other method may be called afterwards. */
  drain(): Iterable<Change> {
    return this.#all(true);
  }

  *#all(isLast: boolean): Generator<Change> {
    yield* this.packed(isLast);
    for (const [text, change] of this.objects) {
      if (isLast) this.objects.delete(text);
      yield change;
    }
  }

  /** Turns as many objects as possible into bytes. */
  pack(): void {
    let packed = this.#packed ?? new PackedChanges();
    if (packed.removedBytes > Math.max(thresholds.removedChangeBytes, packed.liveBytes)) {
      const old = packed.values(true);
      packed = new PackedChanges();
      for (const plain of old) packed.add(plain);
    }
    this.#packed = packed;
    const staying: [string, Change][] = [];
    this.objects.forEach((change, text) => {
      const plain = this.#packing.plainOf(change);
      if (plain && (plain.value?.length ?? 0) <= MAX_PACKED_VALUE_BYTES) packed.add(plain);
      else staying.push([text, change]);
    });
    this.objects.clear();
    for (const [text, change] of staying) this.objects.set(text, change);
    // Each call scans the objects that cannot be packed, so calls get rarer as their number grows.
    this.#packsAt = 1.25 * this.objects.size + thresholds.changeObjects;
  }
}
