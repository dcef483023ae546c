import { isDleError } from '@dle/common';
import type { LogStore } from '../../src/store/log-store.js';
import { Broken } from './crash-failure.js';
import { describeKey, isSameValue } from './model.js';
import type { World } from './world.js';

/** Initial content of a buffer, which shows whether a read has changed it. */
const UNTOUCHED = 0xa5;

/** Reads single keys with all methods, and compares the results with the model. */
export class Reads {
  /** Set when the store closes, which may abort running reads. */
  closing = false;
  readonly views: HeldViews = new HeldViews();
  readonly #world: World;
  readonly #store: LogStore;
  /** A defect found in the background. `check` throws it. */
  #broken: Broken | undefined;

  constructor(world: World, store: LogStore) {
    this.#world = world;
    this.#store = store;
  }

  /** Reads one key synchronously. */
  readOne(): void {
    const { dice, workload } = this.#world;
    const key = workload.key();
    const bytes = workload.bytesOf(key);
    switch (dice.below(4)) {
      case 0:
        this.#expectNow('getSync', key, this.#store.getSync(bytes));
        break;
      case 1:
        this.#expectNow('getInto', key, this.#readInto(bytes));
        break;
      case 2: {
        const view = this.#store.getView(bytes);
        this.#expectNow('getView', key, view);
        if (view !== undefined) this.views.hold(key, view);
        break;
      }
      default:
        this.#expectPresence(key, this.#store.has(bytes));
    }
  }

  /** Reads one or several keys asynchronously, while writes continue. */
  readLater(): void {
    const { dice, workload, model, history, coverage } = this.#world;
    const from = model.kept;
    if (dice.chance(0.5)) {
      const key = workload.key();
      history.add(`get ${describeKey(key)}`);
      coverage.count('read get');
      const reading = this.#store.get(workload.bytesOf(key));
      this.#expectLater(reading, (value) => this.#expect('get', key, value, from));
      return;
    }
    const keys = Array.from({ length: dice.below(6) }, () => workload.key());
    history.add(`getMany of ${keys.length}`);
    coverage.count('read getMany');
    const reading = this.#store.getMany(keys.map((key) => workload.bytesOf(key)));
    this.#expectLater(reading, (values) => {
      if (values.length !== keys.length) throw new Broken(`getMany: ${values.length} values`);
      for (const [place, key] of keys.entries()) this.#expect('getMany', key, values[place], from);
    });
  }

  /** Throws a defect that was found in the background. */
  check(): void {
    if (this.#broken !== undefined) throw this.#broken;
  }

  #readInto(key: Uint8Array): Uint8Array | undefined {
    const target = Buffer.alloc(this.#world.dice.magnitude(1_000), UNTOUCHED);
    let length: number;
    try {
      length = this.#store.getInto(key, target);
    } catch (thrown) {
      return this.#readIntoLarger(key, target, thrown);
    }
    const from = Math.max(0, length);
    if (target.subarray(from).some((byte) => byte !== UNTOUCHED)) {
      throw new Broken(`getInto has written after the ${length} bytes of the value`);
    }
    return length < 0 ? undefined : target.subarray(0, length);
  }

  /**
   * Checks that a buffer which is too short stays unchanged, and that the error has the right
   * length.
   */
  #readIntoLarger(key: Uint8Array, target: Uint8Array, thrown: unknown): Uint8Array {
    if (!isDleError(thrown, 'DLE_INVALID_ARGUMENT')) throw thrown;
    const length = Number(thrown.details?.valueLength);
    if (!(length > target.length) || target.some((byte) => byte !== UNTOUCHED)) {
      throw new Broken(`getInto a target of ${target.length} bytes: ${thrown.message}`);
    }
    const larger = new Uint8Array(length);
    const read = this.#store.getInto(key, larger);
    if (read !== length) throw new Broken(`getInto returns ${read} bytes instead of ${length}`);
    return larger;
  }

  #expectPresence(key: string, found: boolean): void {
    const { model, history, coverage } = this.#world;
    history.add(`has ${describeKey(key)}: ${found}`);
    coverage.count('read has');
    const count = model.findValue(key, (value) => (value !== undefined) === found);
    if (count === undefined) throw new Broken(`has ${describeKey(key)} is wrong: ${found}`);
    model.seen(count);
  }

  #expectNow(call: 'getSync' | 'getInto' | 'getView', key: string, value?: Uint8Array): void {
    const { model, history, coverage } = this.#world;
    history.add(`${call} ${describeKey(key)}: ${value?.length}`);
    coverage.count(`read ${call}`);
    this.#expect(call, key, value, model.kept);
  }

  #expect(call: string, key: string, value: Uint8Array | undefined, from: number): void {
    const { model } = this.#world;
    const count = model.findValue(key, (possible) => isSameValue(possible, value), from);
    if (count === undefined) {
      const found = value === undefined ? 'nothing' : `${value.length} bytes`;
      const allowed = `after any of ${from} to ${model.count} writes`;
      throw new Broken(
        `${call} ${describeKey(key)} returns ${found} instead of its value ${allowed}`,
      );
    }
    model.seen(count);
  }

  #expectLater<T>(reading: Promise<T>, expect: (value: T) => void): void {
    const { vfs, history } = this.#world;
    reading
      .then((value) => {
        if (vfs.down) return;
        history.add('read');
        expect(value);
      })
      .catch((thrown) => {
        if (vfs.down || (this.closing && isDleError(thrown, 'DLE_CLOSED'))) return;
        const isKnown = thrown instanceof Broken;
        const broken = new Broken(`a read failed: ${thrown}`, { cause: thrown });
        this.#broken ??= isKnown ? thrown : broken;
      });
  }
}

/** All views are compared byte by byte at the end, which limits their number. */
const MAX_VIEWS = 8;

interface HeldView {
  readonly key: string;
  readonly view: Uint8Array;
  readonly copy: Uint8Array;
}

/** Values returned by `getView`. They must not change, even after the store is closed. */
export class HeldViews {
  #views: HeldView[] = [];

  hold(key: string, view: Uint8Array): void {
    if (this.#views.length >= MAX_VIEWS) return;
    this.#views.push({ key, view, copy: Uint8Array.from(view) });
  }

  /** Compares and releases all views. Returns their number. */
  release(): number {
    const views = this.#views;
    this.#views = [];
    for (const { key, view, copy } of views) {
      if (Buffer.compare(view, copy) === 0) continue;
      throw new Broken(`the view of ${describeKey(key)} has changed`);
    }
    return views.length;
  }
}
