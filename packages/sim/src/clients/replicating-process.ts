import { Client, type MachineCopy, type SnapshotContext, type StateMachine } from '@dle/client';
import { isDleError, silentLogger } from '@dle/common';
import { sleep } from '@dle/common/internal';
import { Dice } from '@dle/common/testing';
import type { Life } from '@dle/virtual';
import type { CommandHistory } from '../checks/command-history.js';
import type { SimCluster } from '../cluster/sim-cluster.js';
import { EXPECTED_CODES } from './call-log.js';

/** What a machine on disk has stored. It outlives its process. */
export interface Disk {
  items: readonly string[];
  applied: string | undefined;
}

const SNAPSHOT_AFTER_BYTES = 400;
/** A command that every copy throws at. No copy may take that for a difference. */
const REFUSED = 'refused';
const TIMEOUTS_MS = [200, 2_500, 10_000];

/** A list of all commands. It streams snapshots, and takes its time for them. */
class List implements StateMachine<string, number> {
  items: string[] = [];
  readonly #history: CommandHistory;
  readonly #rest: () => Promise<void>;

  constructor(history: CommandHistory, rest: () => Promise<void>) {
    this.#history = history;
    this.#rest = rest;
  }

  apply(item: string): number {
    if (item === REFUSED) throw REFUSED;
    this.#history.applied(item, this.items.length);
    return this.items.push(item);
  }

  async *snapshot({ resume, revision }: SnapshotContext): AsyncGenerator<string> {
    this.#history.snapshots++;
    const isView = revision % 2 === 0;
    const items = isView ? [...this.items] : this.items;
    if (isView) resume();
    await this.#rest();
    // Numbers keep the snapshot small, so that many are due.
    yield `${items.length}`;
  }

  async restoreChunks(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    await this.#rest();
    for await (const chunk of chunks) this.items = this.#history.restored(Number(chunk));
  }
}

class StoredList extends List {
  readonly applied: string | undefined;
  readonly #disk: Disk;

  constructor(history: CommandHistory, rest: () => Promise<void>, disk: Disk) {
    super(history, rest);
    this.#disk = disk;
    this.items = [...disk.items];
    this.applied = disk.applied;
  }

  transaction(applied: string, run: () => void): void {
    // A restore of an older snapshot would hide that commands are applied again.
    const stored = this.#disk.applied ?? '';
    if (applied < stored) throw new Error(`a copy on disk goes back from ${stored} to ${applied}`);
    run();
    Object.assign(this.#disk, { items: [...this.items], applied });
  }

  isFatal(error: unknown): boolean {
    return error !== REFUSED;
  }
}

export interface ReplicatingOptions {
  /** Differs for each process. */
  readonly name: string;
  readonly host: number;
  /** Undefined for a machine in memory. */
  readonly disk: Disk | undefined;
}

/** The workload `replicate`: a process with a copy of a list, which submits and syncs at random. */
export class ReplicatingProcess {
  readonly life: Life;
  /** The items after a last `sync`. Undefined until the process has finished. */
  last: readonly string[] | undefined;
  readonly #cluster: SimCluster;
  readonly #history: CommandHistory;
  readonly #options: ReplicatingOptions;
  readonly #dice: Dice;
  readonly #client: Client;
  #commands = 0;
  #isStopping = false;

  constructor(cluster: SimCluster, history: CommandHistory, options: ReplicatingOptions) {
    this.#cluster = cluster;
    this.#history = history;
    this.#options = options;
    this.#dice = new Dice(cluster.dice.random.nextUint32(), 0);
    this.life = cluster.makeLife();
    const sockets = cluster.network.socketsOf(this.life, options.host);
    this.#client = new Client(
      { clock: this.life.clock, random: this.#dice.random, logger: silentLogger, sockets },
      { endpoints: cluster.machines.map(({ address }) => address) },
    );
    this.#run().catch((error: unknown) => history.problems.push(`${options.name}: ${error}`));
  }

  kill(): void {
    this.life.end();
    this.#cluster.network.processEnded(this.life);
  }

  /** Submits no more, and syncs a last time. */
  finish(): void {
    this.#isStopping = true;
  }

  async #run(): Promise<void> {
    const { copy, list } = await this.#persist(() => this.#replicate());
    const work = async (): Promise<void> => {
      while (!this.#isStopping) {
        await (this.#dice.chance(0.2) ? this.#sync(copy, list) : this.#submit(copy)).catch(
          this.#expect,
        );
        await this.#rest();
      }
    };
    await Promise.race([copy.closed, Promise.all([work(), work(), work()])]);
    await this.#persist(() => this.#sync(copy, list));
    this.last = list.items;
  }

  async #replicate(): Promise<{ copy: MachineCopy<string, number>; list: List }> {
    const { disk } = this.#options;
    const [history, rest] = [this.#history, () => this.#rest()];
    const list = disk === undefined ? new List(history, rest) : new StoredList(history, rest, disk);
    const check = history.reading();
    const options = { snapshotAfterBytes: SNAPSHOT_AFTER_BYTES, onError: this.#expect };
    const copy = await this.#client.replicate('list', list, options);
    check(list.items);
    return { copy, list };
  }

  async #submit(copy: MachineCopy<string, number>): Promise<void> {
    const { name } = this.#options;
    const number = ++this.#commands;
    if (number % 7 === 0) copy.submit(REFUSED).catch(this.#expect);
    const item = `${name}/${number}`;
    const call = copy.submit(item, { timeoutMs: this.#dice.pick(TIMEOUTS_MS) });
    return this.#history.submitted({ item, sender: name, number }, call);
  }

  async #sync(copy: MachineCopy<string, number>, list: List): Promise<void> {
    const check = this.#history.reading();
    await copy.sync();
    check(list.items);
  }

  async #persist<Result>(call: () => Promise<Result>): Promise<Result> {
    for (;;) {
      try {
        return await call();
      } catch (thrown) {
        this.#expect(thrown);
        await this.#rest();
      }
    }
  }

  #rest(): Promise<void> {
    return sleep(this.life.clock, this.#dice.between(1, this.#cluster.timeouts(0.1)));
  }

  readonly #expect = (error: unknown): void => {
    if (error === REFUSED) return;
    if (isDleError(error, ...EXPECTED_CODES, 'DLE_RESULT_LOST', 'DLE_LOCK_LOST')) return;
    if (isDleError(error, 'DLE_SESSION_ENDED', 'DLE_CORRUPT')) return;
    this.#history.problems.push(`${this.#options.name} got: ${error}`);
  };
}
