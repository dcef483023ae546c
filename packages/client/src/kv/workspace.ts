import { latin1 } from '@dle/common/internal';
import {
  type Condition,
  type FoundEntry,
  type Lifetime,
  newPut,
  type Operation,
} from '@dle/protocol';
import { checkValueLength } from '@dle/protocol/internal';
import type { CallLimits } from '../base/client-options.js';

/** What is known or assumed of a stored key. */
export type Fact = Omit<FoundEntry, 'key'>;

export const ABSENT: Fact = { value: undefined, revision: 0, ttlMs: undefined };
/** The revision of a fact that assumes only the value. */
export const ANY_REVISION = -1;

/** A key in one attempt of a transaction. */
export class Cell {
  readonly key: Uint8Array;
  fact: Fact | undefined;
  loading: Promise<void> | undefined;
  isAssumed = false;
  /** Whether the attempt depends on `fact`, so that the commit must test it. */
  isTested = false;
  isChanged = false;
  /** The value after the change. Undefined for a delete. */
  next: Uint8Array | undefined;
  lifetime: Lifetime = 'keep';

  constructor(key: Uint8Array) {
    this.key = key;
  }

  /** Returns the value with the changes of the attempt. The cell must be loaded or assumed. */
  read(): Uint8Array | undefined {
    if (this.isChanged) return this.next;
    this.isTested = true;
    return this.fact!.value;
  }

  /** Whether the key has a time to live, with the changes of the attempt. */
  get expires(): boolean {
    if (this.lifetime === 'keep') return this.fact?.ttlMs !== undefined;
    return this.lifetime !== 'unlimited';
  }

  /** @throws DleError `DLE_VALUE_TOO_LARGE` */
  put(value: Uint8Array, lifetime: Lifetime): void {
    checkValueLength(value.length);
    this.isChanged = true;
    this.next = value;
    if (lifetime !== 'keep') this.lifetime = lifetime;
  }

  del(): void {
    this.isChanged = true;
    this.next = undefined;
    this.lifetime = 'unlimited';
  }
}

export interface WorkspaceComponents {
  readonly limits: CallLimits;
  /** Reads keys at one revision. */
  readonly read: (keys: readonly Uint8Array[]) => Promise<readonly Fact[]>;
  /** Returns a promise if the transaction should wait for its turn at this key. */
  readonly queue: (key: Uint8Array, isUpdate: boolean) => Promise<void> | undefined;
}

const LOADED: Promise<void> = Promise.resolve();

/**
 * The reads and changes of one attempt of a transaction. What the attempt has read or assumed
 * becomes the tests of its commit.
 */
export class Workspace {
  /** Operations on other keys than those of the cells, such as new jobs. */
  readonly operations: Operation[] = [];
  readonly #components: WorkspaceComponents;
  readonly #cells = new Map<string, Cell>();
  readonly #known: ReadonlyMap<string, Fact> | undefined;
  /** The cells that are read in the next request. */
  #batch: { readonly cells: Cell[]; readonly loaded: Promise<void> } | undefined;

  /** `known`: keys that were read just before, by `latin1`. They replace reads and assumptions. */
  constructor(components: WorkspaceComponents, known: ReadonlyMap<string, Fact> | undefined) {
    this.#components = components;
    this.#known = known;
  }

  cell(key: Uint8Array): Cell {
    const name = latin1(key);
    let cell = this.#cells.get(name);
    if (cell === undefined) {
      cell = new Cell(key);
      cell.fact = this.#known?.get(name);
      this.#cells.set(name, cell);
    }
    return cell;
  }

  /** Resolves when `cell` can be read. `isUpdate`: the attempt is going to change it. */
  load(cell: Cell, isUpdate: boolean = false): Promise<void> {
    if (cell.fact !== undefined || cell.isChanged) return LOADED;
    if (cell.loading === undefined) {
      const turn = this.#components.queue(cell.key, isUpdate);
      cell.loading = turn === undefined ? this.#read(cell) : turn.then(() => this.#read(cell));
      // The step that needs the cell may begin later, and then reports the error.
      cell.loading.catch(() => {});
    }
    return cell.loading;
  }

  /**
   * Saves a read whose result is all but certain. If the commit finds the assumption wrong, the
   * next attempt knows better.
   */
  assume(cell: Cell, fact: Fact): Cell {
    if (cell.fact !== undefined) return cell;
    cell.fact = fact;
    cell.isAssumed = true;
    return cell;
  }

  get limits(): CallLimits {
    return this.#components.limits;
  }

  tested(): Cell[] {
    const tested: Cell[] = [];
    for (const cell of this.#cells.values()) if (cell.isTested) tested.push(cell);
    return tested;
  }

  changes(): Operation[] {
    const changes: Operation[] = [];
    /** These take the lifetime of another key, so they follow its change. */
    const last: Operation[] = [];
    for (const { isChanged, key, next: value, lifetime } of this.#cells.values()) {
      if (!isChanged) continue;
      if (value === undefined) changes.push({ type: 'delete', key });
      else {
        const { checksum } = newPut(key, value);
        const list = typeof lifetime === 'object' ? last : changes;
        list.push({ type: 'put', key, value, checksum, lifetime });
      }
    }
    return changes.concat(last, this.operations);
  }

  /** Reads all cells that are asked for without a wait in between in one request. */
  #read(cell: Cell): Promise<void> {
    if (this.#batch === undefined) {
      const cells: Cell[] = [];
      const loaded = LOADED.then(async () => {
        this.#batch = undefined;
        const facts = await this.#components.read(cells.map(({ key }) => key));
        for (let at = 0; at < cells.length; at++) cells[at]!.fact ??= facts[at];
      });
      this.#batch = { cells, loaded };
    }
    this.#batch.cells.push(cell);
    return this.#batch.loaded;
  }
}

export function testOf({ key, fact }: Cell): Condition {
  const { revision, value } = fact!;
  if (revision === ANY_REVISION) return { type: 'value', key, value: value! };
  return { type: 'revision', key, revision };
}
