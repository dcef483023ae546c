import { type DleError, isDleError } from '@dle/common';
import type { Durability } from '../../src/shared/types.js';
import type { LogStore } from '../../src/store/log-store.js';
import { Broken } from './crash-failure.js';
import type { Faults } from './faults.js';
import { type Change, describeKey } from './model.js';
import type { World } from './world.js';

const MAX_DESCRIBED = 20;

/** The writes of one life of the store, with their results. */
export class Writes {
  /** Pending writes by number. */
  readonly pending: Map<number, Promise<void>> = new Map();
  /** Set when the store closes and refuses writes. */
  closing = false;
  readonly #world: World;
  readonly #store: LogStore;
  readonly #faults: Faults;
  readonly #default: Durability;
  /** A defect found in the background. `check` throws it. */
  #broken: Broken | undefined;

  constructor(world: World, store: LogStore, faults: Faults, durability: Durability) {
    this.#world = world;
    this.#store = store;
    this.#faults = faults;
    this.#default = durability;
  }

  put(change: Change, durability: Durability | undefined): void {
    const { workload, coverage } = this.#world;
    const key = workload.bytesOf(change.key);
    const options = durability === undefined ? undefined : { durability };
    if (change.value === undefined) {
      coverage.count('delete');
      this.#track([change], durability, this.#store.del(key, options));
    } else {
      coverage.count('put');
      this.#track([change], durability, this.#store.put(key, change.value, options));
    }
  }

  batch(changes: readonly Change[], durability: Durability | undefined): void {
    const { workload, coverage } = this.#world;
    coverage.count('batch');
    const operations = changes.map((change) => workload.operationOf(change));
    const options = durability === undefined ? undefined : { durability };
    this.#track(changes, durability, this.#store.batch(operations, options));
  }

  /** Records a call of `clear`, which deletes all `keys` like a batch. */
  clear(keys: readonly string[], cleared: Promise<void>, durability: Durability): void {
    this.#world.coverage.count('clear');
    const changes = keys.map((key) => ({ key, value: undefined }));
    this.#track(changes, durability, cleared);
  }

  /** Requests a flush without waiting for it. */
  flush(): Promise<void> {
    const { model, history, coverage, vfs } = this.#world;
    const covered = model.count;
    history.add(`flush of ${covered}`);
    return this.#store.flush().then(
      () => {
        if (vfs.down) return;
        history.add(`flushed ${covered}`);
        coverage.count('flush acknowledged');
        model.flushed(covered);
      },
      (thrown) => {
        if (vfs.down) return;
        coverage.count('flush failed');
        this.#checkError(thrown, 'flush');
      },
    );
  }

  /** Throws a defect that was found in the background. */
  check(): void {
    if (this.#broken !== undefined) throw this.#broken;
  }

  #track(
    changes: readonly Change[],
    durability: Durability | undefined,
    promise: Promise<void>,
  ): void {
    const { model, history, vfs, versions } = this.#world;
    const durable = (durability ?? this.#default) === 'flush';
    const count = model.add(changes, durable);
    for (const change of changes) versions.note(change);
    history.add(`write ${count}${durable ? '' : ', not durable'}: ${describe(changes)}`);
    const answered = promise.then(
      () => {
        // An acknowledgement after the end of the process reaches no caller.
        if (!vfs.down) this.#acknowledged(count, durable);
      },
      (thrown) => {
        if (!vfs.down) this.#refused(count, thrown);
      },
    );
    this.pending.set(count, answered);
  }

  #acknowledged(count: number, durable: boolean): void {
    const { model, history, coverage } = this.#world;
    this.pending.delete(count);
    history.add(`write ${count} acknowledged`);
    if (durable) model.flushed(count);
    else model.seen(count);
    coverage.count(
      durable ? 'write acknowledged after a flush' : 'write acknowledged without a flush',
    );
  }

  #refused(count: number, thrown: unknown): void {
    const { model, history, coverage } = this.#world;
    this.pending.delete(count);
    const error = this.#checkError(thrown, `write ${count}`);
    if (error === undefined) return;
    history.add(`write ${count} refused: ${error.code}, effect ${error.effect}`);
    if (error.effect === 'none') model.refuse(count);
    if (error.code === 'DLE_DISK_FULL') coverage.count('write refused, disk full');
    else if (error.code === 'DLE_CLOSED') coverage.count('write refused, closed');
    else if (error.code === 'DLE_IO') coverage.count('write refused, I/O error');
    else if (error.effect === 'none') coverage.count('write refused, poisoned');
    else coverage.count('write of unknown outcome, poisoned');
  }

  /** Checks that the faults of this life explain the error. */
  #checkError(thrown: unknown, what: string): DleError | undefined {
    const { full, ioError, mayPoison } = this.#faults;
    const isExpected =
      (isDleError(thrown, 'DLE_DISK_FULL') && full && thrown.effect === 'none') ||
      (isDleError(thrown, 'DLE_IO') && ioError && thrown.effect === 'none') ||
      (isDleError(thrown, 'DLE_STORAGE_POISONED') && mayPoison) ||
      (isDleError(thrown, 'DLE_CLOSED') && this.closing && thrown.effect === 'none');
    if (isExpected) return thrown as DleError;
    this.#broken ??= new Broken(`${what} failed without a reason: ${thrown}`, { cause: thrown });
    return undefined;
  }
}

function describe(changes: readonly Change[]): string {
  const more = changes.length - MAX_DESCRIBED;
  const rest = more > 0 ? `; and ${more} more` : '';
  const described = changes
    .slice(0, MAX_DESCRIBED)
    .map(({ key, value }) => {
      if (value === undefined) return `del ${describeKey(key)}`;
      const begin = Buffer.from(value.buffer, value.byteOffset, Math.min(6, value.length));
      const text = JSON.stringify(begin.toString('latin1'));
      return `put ${describeKey(key)} ${text} (${value.length} bytes)`;
    })
    .join('; ');
  return `${described}${rest}`;
}
