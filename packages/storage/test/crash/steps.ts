import { isDleError } from '@dle/common';
import { LogStore } from '../../src/store/log-store.js';
import { backUp, restore } from './backup-steps.js';
import { verifyStore } from './check-files.js';
import { Broken } from './crash-failure.js';
import type { Change } from './model.js';
import type { StepParts } from './step-parts.js';
import { compareAll, readSnapshot, stateOf } from './whole-reads.js';
import { DIRECTORY, type World } from './world.js';

const MAX_IN_BURST = 8;
const MAX_IN_BATCH = 12;
const MAX_FLOODED_BYTES = 16_384;
const LOOKALIKE_BYTES = 2_000;
/** Interval in which compaction checks for work. */
const CHECK_MS = 300;
const MAX_CHURNS = 40;
/** Largest number of failures to inject. Compacting the small store takes fewer calls. */
const MAX_FAILURES = 60;
const MAX_FREE_BYTES = 80_000;

/** The steps that may happen to an open store, one after the other. */
export class Steps {
  readonly #world: World;
  readonly #parts: StepParts;
  #rare: readonly (() => Promise<void>)[] = [];
  readonly #choices: readonly (readonly [number, () => void | Promise<void>])[];

  constructor(world: World, parts: StepParts) {
    this.#world = world;
    this.#parts = parts;
    const { compacts, backsUp } = world.workload;
    const often = compacts !== 'seldom';
    this.#choices = [
      [40, () => this.#write()],
      [2, () => this.#flood()],
      [1, () => this.#writeLarge()],
      [25, () => parts.turns.turns(world.dice.magnitude(8))],
      [12, () => this.#waitForWrite()],
      [8, () => this.#waitForAll()],
      [5, () => this.#flush()],
      [12, () => parts.reads.readOne()],
      [6, () => parts.reads.readLater()],
      [6, () => compareAll(world, parts.store)],
      [1, () => readSnapshot(world, parts.store, () => this.#runOtherSteps())],
      [5, () => this.#passTime()],
      [3, () => this.#beIdle()],
      [1, () => parts.faults.fill()],
      [4, () => parts.faults.makeRoom()],
      [1, () => this.#openAgain()],
      [1, () => this.#verify()],
      [compacts === 'by hand' ? 6 : compacts === 'seldom' ? 1 : 0, () => this.#compact()],
      [often ? 10 : 1, () => this.#letCompact()],
      [compacts === 'by hand' ? 3 : 0, () => this.#overtake()],
      [world.workload.hasManyKeys ? 0 : 3, () => this.#clear()],
      [world.workload.hasManyKeys ? 4 : 0, () => this.#writeAll()],
      [often ? 6 : 0, () => this.#overwriteMuch()],
      [backsUp ? 12 : 0, () => backUp(world, parts, () => this.#write())],
      [backsUp ? 5 : 0, () => restore(world, parts)],
      [often ? 2 : 1, () => parts.snapshots.take()],
      [often ? 2 : 1, () => parts.snapshots.read()],
      [often ? 2 : 1, () => parts.snapshots.release()],
    ];
    if (compacts === 'by hand') {
      this.#rare = [() => this.#failCompactions(), () => this.#fillCompactions()];
    } else if (compacts === 'by itself') {
      this.#rare = Array.from({ length: 8 }, () => () => this.#churn());
    }
  }

  async step(): Promise<void> {
    const { dice } = this.#world;
    const { turns, writes, reads, compactions, watch, snapshots, backups } = this.#parts;
    await (this.#rare[dice.below(400)] ?? dice.weighted(this.#choices))();
    turns.checkAlive();
    writes.check();
    reads.check();
    compactions.check();
    backups.check();
    compactions.held = snapshots.size > 0 || backups.underWay;
    // This check is slower than most steps.
    if (dice.chance(0.2)) watch.look(compactions.pending.size > 0, compactions.held);
  }

  /** Writes something and compacts. Ends the process or the machine in the given operation. */
  async endInCompaction(atOperation: number): Promise<boolean> {
    const { dice, history } = this.#world;
    const { faults, turns, compactions } = this.#parts;
    faults.makeRoom();
    await this.#overwriteMuch();
    await this.#waitForAll();
    history.add(`the process will end in operation ${atOperation} of a compaction`);
    if (dice.chance(0.7)) faults.planCrash(atOperation);
    else faults.planKill(atOperation);
    const isDone = await turns.outcomeOf(compactions.start(), 'compaction');
    faults.planNothing();
    return isDone;
  }

  /** Writes several changes in one turn or in several. */
  async #write(): Promise<void> {
    const { dice, workload } = this.#world;
    const { writes, turns, options } = this.#parts;
    for (let left = dice.magnitude(MAX_IN_BURST); left > 0; left--) {
      const durability = options.durabilityOfWrite();
      if (workload.uniform || dice.chance(0.75)) writes.put(this.#change(), durability);
      else {
        const count = dice.magnitude(MAX_IN_BATCH);
        const changes = Array.from({ length: count }, () => this.#change());
        writes.batch(changes, durability);
      }
      if (workload.uniform || dice.chance(0.25)) await turns.turns(1);
    }
  }

  /** Writes more than a segment in one turn, so that several new segments exist before a flush. */
  #flood(): void {
    const { dice, workload, coverage } = this.#world;
    const { writes, options, faults } = this.#parts;
    coverage.count('writes of one turn larger than a segment');
    const length = dice.between(300, 3_000);
    const bytes = dice.between(1, 4) * Math.min(options.store.segmentSize, MAX_FLOODED_BYTES);
    for (let left = bytes / length; left > 0; left--) {
      const changes = [workload.largeChange(length), this.#change()];
      writes.batch(changes.slice(dice.below(2)), options.durabilityOfWrite());
    }
    // A crash now leaves whole segments after the end of the log.
    faults.planEnd(40, 12);
  }

  #writeLarge(): void {
    const { dice, workload, coverage } = this.#world;
    const { writes, options } = this.#parts;
    const { segmentSize } = options.store;
    if (segmentSize > MAX_FLOODED_BYTES) return;
    coverage.count('value larger than a segment');
    const length = segmentSize + dice.below(segmentSize);
    writes.put(workload.largeChange(length), options.durabilityOfWrite());
  }

  #writeAll(): void {
    const { workload } = this.#world;
    const { writes, options } = this.#parts;
    writes.batch(workload.putAll(), options.durabilityOfWrite());
  }

  async #waitForWrite(): Promise<void> {
    const { dice, history } = this.#world;
    const { writes, turns } = this.#parts;
    if (writes.pending.size === 0) return;
    const count = dice.pick([...writes.pending.keys()]);
    history.add(`wait for write ${count}`);
    await turns.outcomeOf(writes.pending.get(count)!, `write ${count}`);
  }

  async #waitForAll(): Promise<void> {
    const { writes, turns } = this.#parts;
    this.#world.history.add(`wait for ${writes.pending.size} writes`);
    await turns.outcomeOf(Promise.all(writes.pending.values()), 'writes');
  }

  async #flush(): Promise<void> {
    const flushing = this.#parts.writes.flush();
    if (this.#world.dice.chance(0.5)) await this.#parts.turns.outcomeOf(flushing, 'flush');
  }

  async #runOtherSteps(): Promise<void> {
    if (this.#world.dice.chance(0.5)) await this.#write();
    await this.#parts.turns.turns(1);
  }

  async #compact(): Promise<void> {
    const { turns, compactions, faults } = this.#parts;
    const fault = this.#world.dice.below(100);
    if (fault < 8) faults.planFlushError(10);
    else if (fault < 12) faults.planWriteError(10);
    else faults.planEndInStep(20);
    const done = compactions.start();
    if (this.#world.dice.chance(0.4)) await turns.outcomeOf(done, 'compaction');
  }

  /** Overwrites keys during their compaction, without a flush. */
  async #overtake(): Promise<void> {
    const { dice, history } = this.#world;
    const { turns, compactions, faults, writes } = this.#parts;
    await this.#waitForAll();
    history.add('compact while overwriting');
    faults.planEndInStep(40);
    const done = compactions.start();
    for (let left = dice.magnitude(100); left > 0 && compactions.pending.size > 0; left--) {
      if (dice.chance(0.2)) writes.put(this.#change(), 'none');
      await turns.turns(1);
    }
    await turns.outcomeOf(done, 'compaction');
    if (dice.chance(0.3)) faults.crash();
  }

  /** Waits for an automatic compaction, which may be the last step. */
  async #letCompact(): Promise<void> {
    const { faults, turns } = this.#parts;
    await this.#passTime(CHECK_MS);
    const { dice } = this.#world;
    if (dice.chance(0.5)) faults.planEnd(10, 100);
    else faults.planEndInStep(20);
    await turns.turns(dice.magnitude(40));
  }

  /** Makes compaction free a little space again and again. */
  async #churn(): Promise<void> {
    const { dice, history } = this.#world;
    const { store, turns } = this.#parts;
    history.add('overwrite, then wait for compaction');
    for (let left = dice.between(5, MAX_CHURNS); left > 0; left--) {
      await this.#overwriteMuch();
      await this.#waitForAll();
      if (store.log.failure !== undefined) return;
      await this.#passTime(CHECK_MS);
      if (dice.chance(0.8)) await turns.quiet();
    }
  }

  /** Writes at least a segment, so that most earlier records are dead. */
  async #overwriteMuch(): Promise<void> {
    const { dice } = this.#world;
    const { writes, options, turns } = this.#parts;
    const bytes = dice.between(1, 4) * Math.min(options.store.segmentSize, MAX_FLOODED_BYTES);
    for (let left = bytes; left > 0;) {
      const change = this.#change();
      writes.put(change, options.durabilityOfWrite());
      left -= 64 + change.key.length + (change.value?.length ?? 0);
      if (dice.chance(0.05)) await turns.turns(1);
    }
  }

  /** Clears all keys or a range. There are few keys, so this is a single write. */
  async #clear(): Promise<void> {
    const { workload, dice, model } = this.#world;
    const { store, writes, turns, options } = this.#parts;
    await this.#waitForAll();
    const [gte, lt] = [workload.key(), workload.key()];
    const [low, high] = dice.chance(0.3) ? ['', undefined] : gte < lt ? [gte, lt] : [lt, gte];
    const state = stateOf(this.#world, store);
    const keys = [...state.keys()].filter(
      (key) => key >= low && (high === undefined || key < high),
    );
    if (keys.length === 0 || store.log.failure !== undefined) return;
    const range = { gte: Buffer.from(low, 'latin1') };
    const until = high === undefined ? {} : { lt: Buffer.from(high, 'latin1') };
    const before = model.count;
    this.#world.isClearing = true;
    try {
      writes.clear(keys, store.clear({ ...range, ...until }), options.store.durability);
      await turns.outcomeOf(writes.pending.get(before + 1)!, 'clear');
    } finally {
      this.#world.isClearing = false;
    }
  }

  /**
   * Fails the calls of a compaction one after the other. The store must continue, unless a call of
   * the log fails.
   */
  async #failCompactions(): Promise<void> {
    const { dice, vfs, coverage, history } = this.#world;
    const { faults, turns, store, compactions } = this.#parts;
    history.add('each call of a compaction will fail once');
    const fault = dice.pick(['failFlush', 'failWrite'] as const);
    for (let call = dice.between(1, 4); call < MAX_FAILURES; call += dice.between(1, 3)) {
      await this.#overwriteMuch();
      await this.#waitForAll();
      const before = vfs.failures.length;
      faults.planFailure(fault, call);
      await turns.outcomeOf(compactions.start(), 'compaction');
      faults.planNothing();
      compactions.check();
      if (store.stats().poisoned) return;
      if (vfs.failures.length > before) continue;
      coverage.count('failures in each operation of a compaction');
      return;
    }
  }

  /** Compacts with more and more free disk space until it is enough. */
  async #fillCompactions(): Promise<void> {
    const { dice, coverage } = this.#world;
    const { faults, turns, compactions, store } = this.#parts;
    for (let room = 0; room < MAX_FREE_BYTES; room += dice.magnitude(8_000)) {
      await this.#overwriteMuch();
      await this.#waitForAll();
      if (store.stats().poisoned) return;
      faults.limit(room);
      const isDone = await turns.outcomeOf(compactions.start(), 'compaction');
      compactions.check();
      await this.#runOtherSteps();
      faults.makeRoom();
      if (!isDone) continue;
      coverage.count('a disk that is full at each step of a compaction');
      return;
    }
  }

  async #passTime(atMost?: number): Promise<void> {
    const { dice, time, history } = this.#world;
    const ms = atMost ?? dice.magnitude(2 * this.#parts.options.store.idleFlushMs);
    history.add(`${ms} ms pass`);
    await time.pass(ms);
  }

  /** After enough idle time, all writes are flushed. */
  async #beIdle(): Promise<void> {
    const { time, model, history, coverage } = this.#world;
    const { store, writes, turns, options } = this.#parts;
    await turns.quiet();
    if (writes.pending.size > 0)
      throw new Broken('the store is idle, but some writes have no answer');
    for (let round = 0; round < 3; round++) {
      await time.pass(options.store.idleFlushMs + 1);
      await turns.quiet();
    }
    if (store.stats().poisoned) return;
    history.add('idle');
    coverage.count('flushed when idle');
    model.flushed(model.count);
  }

  /** Opens the store again, which must fail because the directory is locked. */
  async #openAgain(): Promise<void> {
    const { disk, time, storeRandom, history, coverage } = this.#world;
    const components = { vfs: disk, clock: time.ofProcess, random: storeRandom };
    history.add('open it a second time');
    const opening = LogStore.open(DIRECTORY, {}, components).then(
      () => new Broken('the store was opened twice at once'),
      (thrown: unknown) => thrown,
    );
    const thrown = await this.#parts.turns.outcomeOf(opening, 'a second open');
    if (!isDleError(thrown, 'DLE_LOCKED')) throw thrown;
    coverage.count('second open refused');
  }

  async #verify(): Promise<void> {
    const { store, turns, faults, compactions } = this.#parts;
    if (compactions.pending.size > 0) this.#world.coverage.count('verified during compaction');
    try {
      await verifyStore(this.#world, turns, store);
    } catch (thrown) {
      // The call flushes first, which may be what fails.
      if (!faults.mayPoison || !isDleError(thrown, 'DLE_STORAGE_POISONED')) throw thrown;
    }
  }

  #change(): Change {
    return this.#world.workload.change(() => this.#lookalikeBytes());
  }

  /**
   * Returns bytes of a file of the store, to be used as a value that looks like a record or frame.
   */
  #lookalikeBytes(): Uint8Array | undefined {
    const { vfs, dice } = this.#world;
    const { paths } = vfs;
    if (paths.length === 0) return undefined;
    const content = vfs.contentOf(dice.pick(paths));
    const from = dice.below(content.length + 1);
    return content.slice(from, from + dice.below(LOOKALIKE_BYTES));
  }
}
