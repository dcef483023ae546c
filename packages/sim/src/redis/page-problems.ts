import { latin1 } from '@dle/common/internal';
import { Thresholds, thresholds } from '@dle/redis/internal';
import type { Coverage } from '../checks/coverage.js';
import { stringProblems } from '../checks/paged-strings.js';
import { contentOf, type Store } from '../checks/state.js';
import { nameIn, partsOf, systemKey } from '../checks/system-records.js';

const ID_BYTES = 8;
/** The types from this number on have two trees: sorted sets and streams. */
const FIRST_WITH_TWO_TREES = 3;
/** Added to the type if pages may have patches. */
const PATCHED = 8;
/** The last byte of the lifetime of a Redis key that was prolonged. */
const PROLONGED = 2;

/**
 * Checks the Redis collections in the store of the node `name`: each head belongs to a key, its
 * trees reach each of its pages once, and there are no other pages. It reads the records as
 * packages/redis/FORMAT.md describes them, and shares no code with the product.
 */
export function pageProblems(name: string, store: Store, coverage: Coverage): string[] {
  const content = contentOf(store);
  const pages = new Map([...content].filter(([key]) => nameIn('page', key) !== undefined));
  const indexOf = (key: string): number | undefined =>
    store.getEntry(Buffer.from(key, 'latin1'))?.index;
  const problems = stringProblems(name, content);
  const filed = new Set(Array.from(content.keys(), (key) => nameIn('realDeadline', key)?.slice(8)));
  for (const [record, value] of content) {
    if (nameIn('pagedString', record) !== undefined) coverage.count('redis: paged string');
    const key = nameIn('lifetime', record);
    if (key !== undefined && partsOf(value).lifetime[16] === PROLONGED && !filed.has(key)) {
      problems.push(`${name}: the prolonged key ${JSON.stringify(key)} has no deadline record`);
    }
    const idAndHead = key === undefined ? undefined : partsOf(value).idAndHead;
    if (idAndHead === undefined) continue;
    const walk = new Walk(idAndHead, pages);
    if (indexOf(key!) !== indexOf(record)) walk.problems.push('its head has outlived it');
    if (walk.patches > 0) coverage.count('redis: page with a patch');
    if (walk.levels >= 3) coverage.count('redis: tree of three levels');
    problems.push(...walk.problems.map((problem) => `${name}: ${JSON.stringify(key)}: ${problem}`));
  }
  if (pages.size > 0) problems.push(`${name}: ${pages.size} pages belong to no collection`);
  return problems;
}

/** Returns the pages that the heads in `records` reach, with their patches applied. */
export function presentPages(records: ReadonlyMap<string, Uint8Array>): Map<string, Uint8Array> {
  const pages = new Map(records);
  const walks = [...records].flatMap(([key, value]) => {
    const idAndHead = nameIn('lifetime', key) === undefined ? undefined : partsOf(value).idAndHead;
    return idAndHead === undefined ? [] : [new Walk(idAndHead, pages)];
  });
  return new Map(walks.flatMap(({ reached }) => [...reached]));
}

/** Follows the trees of one head, and takes the pages that it reaches out of `pages`. */
class Walk {
  readonly problems: string[] = [];
  /** The pages by their keys, with their patches applied. */
  readonly reached = new Map<string, Uint8Array>();
  /** Those of the deepest tree, with its root. */
  levels = 0;
  patches = 0;
  readonly #id: string;
  readonly #pages: Map<string, Uint8Array>;

  constructor(idAndHead: Uint8Array, pages: Map<string, Uint8Array>) {
    this.#id = latin1(idAndHead.subarray(0, ID_BYTES));
    this.#pages = pages;
    const { size } = pages;
    const head = new Fields(idAndHead.subarray(ID_BYTES));
    const [type, _lastPage, pageCount] = [head.number(), head.number(), head.number()];
    // The size of its items.
    head.number();
    head.skipString();
    for (let trees = type % PATCHED < FIRST_WITH_TWO_TREES ? 1 : 2; trees > 0; trees--) {
      const items = head.number();
      for (let edges = 2 * head.number(); edges > 0; edges--) head.number();
      const found = this.#countItems(head, 1);
      if (found !== items) this.problems.push(`a tree has ${found} items, and says ${items}`);
    }
    if (this.patches > 0 && type < PATCHED) this.problems.push('its head denies its patches');
    const reached = size - pages.size - this.patches;
    // A large trim leaves an estimate. Only a tiny threshold makes a trim large here.
    const isExact = pageCount === 0 || thresholds.freedPages === new Thresholds().freedPages;
    if (isExact && reached !== pageCount) {
      this.problems.push(`it has ${reached} pages, and says ${pageCount}`);
    }
  }

  #countItems(page: Fields, level: number): number {
    this.levels = Math.max(this.levels, level);
    const first = page.number();
    let items = 0;
    for (let left = first >> 1; left > 0; left--) {
      page.skipString();
      if (first % 2 === 0) {
        page.skipString();
        items++;
        continue;
      }
      const [number, _count] = [page.number(), page.number()];
      const key = systemKey('page', this.#id + digitsOf(number));
      const child = this.#pages.get(key);
      const patch = this.#pages.get(`${key}\x80`);
      this.#pages.delete(key);
      if (this.#pages.delete(`${key}\x80`)) this.patches++;
      if (child === undefined) this.problems.push(`page ${number} is missing, or in use twice`);
      else {
        this.reached.set(key, patch ? patched(child, patch) : child);
        items += this.#countItems(new Fields(this.reached.get(key)!), level + 1);
      }
    }
    return items;
  }
}

function patched(page: Uint8Array, patch: Uint8Array): Uint8Array {
  const [old, splices] = [new Fields(page), new Fields(patch)];
  old.number();
  splices.number();
  const parts = [patch.subarray(0, patch.length - splices.left)];
  while (splices.left > 0) {
    parts.push(old.take(splices.number()));
    const sizes = splices.number();
    const length = Math.floor(sizes / 3);
    old.take(sizes % 3 === 2 ? splices.number() : (sizes % 3) * length);
    parts.push(splices.take(length));
  }
  return Buffer.concat([...parts, old.take(old.left)]);
}

/** Reads the numbers and strings of a head or a page. */
class Fields {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  number(): number {
    const byte = this.#bytes[this.#at++];
    if (byte === undefined) throw new Error('a record of a collection is too short');
    return byte < 128 ? byte : byte - 128 + 128 * this.number();
  }

  get left(): number {
    return this.#bytes.length - this.#at;
  }

  take(length: number): Uint8Array {
    this.#at += length;
    return this.#bytes.subarray(this.#at - length, this.#at);
  }

  skipString(): void {
    this.take(this.number());
  }
}

function digitsOf(number: number): string {
  return String.fromCharCode(number % 128) + (number < 128 ? '' : digitsOf(number >> 7));
}
