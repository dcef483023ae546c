import { type Clock, DleError, isDleError } from '@dle/common';
import { RateLimit, sleep } from '@dle/common/internal';
import { DONE } from '../hint-files/key-merge.js';
import { positionOf } from '../key-index/position.js';
import { fairPause } from '../shared/fair-pause.js';
import type { Vfs } from '../vfs/vfs.js';
import { CandidateBatch, candidateMerge } from './candidate-batch.js';
import type { CompactionHost, CompactionOrder, CompactionOutcome } from './compaction-order.js';
import { JobInputs, SMALL_GROUP_BYTES } from './job-inputs.js';
import { MoveList } from './moves.js';
import { OlderKeys } from './older-keys.js';
import { RunWriter } from './run-writer.js';
import type { SortedWriter } from './sorted-writer.js';

/** Shorter waits for the rate limit are not worth a timer. */
const MIN_WAIT_MS = 5;
/** Longest wait before checking whether the job was stopped. */
const MAX_WAIT_MS = 100;

/** The number of records in one `areLive` call to the host. */
const BATCH = 2_048;
/**
 * The number of `areLive` calls that are pending while a batch is written. The host answers once in
 * each turn of its event loop, so with a single call a job would wait half of the time.
 */
const OPEN_QUESTIONS = 3;

export interface CompactionComponents {
  readonly vfs: Vfs;
  readonly clock: Clock;
  readonly host: CompactionHost;
  /** The wait between two steps. The default is `fairPause`. */
  readonly pause?: () => Promise<void>;
  /** Whether requests wait for each step, which is then smaller. */
  readonly sharesThread?: boolean;
}

/** A batch of records, with the pending answer of the host on which of them are live. */
interface AskedBatch {
  readonly batch: CandidateBatch;
  readonly live: Promise<Uint8Array>;
}

/**
 * Copies the live records of some sealed files into sorted tables with disjoint keys. It runs in
 * the background thread or, in small steps, in the main thread. The host decides which records are
 * live and what happens to the outputs, because writes continue during a job. The job deletes
 * nothing except for its own unfinished output. Throws `DLE_CORRUPT` (naming the damaged input),
 * `DLE_DISK_FULL`, `DLE_IO`; finished outputs stay.
 *
 * Loops over records are in small functions of other files. Inside the long functions here, V8
 * compiled them again and again, which slowed other threads down for half a second in each first
 * job.
 */
export class CompactionJob {
  readonly #clock: Clock;
  readonly #pause: () => Promise<void>;
  readonly #host: CompactionHost;
  readonly #order: CompactionOrder;
  readonly #inputs: JobInputs;
  /** The batch that is being filled. */
  #batch = new CandidateBatch();
  /** The batches that were sent to the host and are not written yet, the oldest first. */
  readonly #asked: AskedBatch[] = [];
  /** Batches for reuse. */
  readonly #spare: CandidateBatch[] = [];
  readonly #older: OlderKeys;
  readonly #limit: RateLimit;
  /** The bytes that were added to `#limit`. */
  #limitedBytes = 0;
  readonly #outputs: RunWriter;
  readonly #moves = new MoveList((piece) => this.#host.copied(this.#slot, piece));
  /** The slot of the output that is being written. */
  #slot = 0;
  /** Flushes the previous output while the next one is written. */
  #finishing: Promise<void> | undefined;
  #kept = 0;
  #bytesWritten = 0;
  #bytesExamined = 0;

  constructor(components: CompactionComponents, order: CompactionOrder) {
    const { vfs, clock, host, pause, sharesThread = false } = components;
    this.#clock = clock;
    this.#pause = pause ?? fairPause(clock);
    this.#host = host;
    this.#order = order;
    this.#inputs = new JobInputs(vfs, order, sharesThread);
    this.#older = new OlderKeys(vfs, order.directory, order.others);
    this.#outputs = new RunWriter(vfs, {
      ...order,
      firstIndex: this.#inputs.firstIndex,
      stepBytes: sharesThread ? SMALL_GROUP_BYTES : undefined,
      pause: this.#pause,
      nextId: () => this.#beginOutput(),
      onWritten: (records, offset) => {
        this.#moves.place(records, positionOf(this.#slot, offset));
        this.#bytesWritten += records.length;
      },
      onFull: (writer) => this.#finishOutput(writer),
    });
    // The limit is an average over the job, because one step can read whole files.
    this.#limit = new RateLimit({ clock }, order.bytesPerSecond, Number.POSITIVE_INFINITY);
  }

  async run(): Promise<CompactionOutcome> {
    try {
      const complete = await this.#merge();
      const { keys, bytesRead } = this.#inputs;
      const dropped = complete ? keys - this.#kept : 0;
      return { complete, dropped, bytesRead, bytesWritten: this.#bytesWritten };
    } finally {
      await this.#finishing?.catch(() => undefined);
      await this.#outputs.discard();
      await this.#inputs.close();
      await this.#older.close();
    }
  }

  /** Merges the inputs into the outputs. Returns false if the job was stopped before its end. */
  async #merge(): Promise<boolean> {
    const inputs = this.#inputs;
    const merge = candidateMerge(inputs.count, this.#order.seed, () => this.#batch);
    for (let place = 0; place < inputs.count; place++) {
      if (this.#host.stopped) return false;
      await inputs.fill(merge, place);
      await this.#keepPace();
    }
    for (let place = merge.run(); place !== DONE; place = merge.run()) {
      await inputs.fill(merge, place);
      if (this.#batch.count < BATCH) continue;
      this.#ask();
      if (this.#asked.length <= OPEN_QUESTIONS) await this.#pause();
      else if (this.#host.stopped) return false;
      else await this.#rewriteOldest();
    }
    this.#ask();
    while (this.#asked.length > 0) {
      if (this.#host.stopped) return false;
      await this.#rewriteOldest();
    }
    await this.#outputs.end();
    await this.#finishing;
    return !this.#host.stopped;
  }

  /** Asks the host which records of the current batch are live, and begins the next batch. */
  #ask(): void {
    const batch = this.#batch;
    if (batch.count === 0) return;
    const live = this.#host.areLive(batch.candidates());
    // If the job fails before it awaits the answer, this prevents an unhandled rejection.
    live.catch(() => undefined);
    this.#asked.push({ batch, live });
    this.#batch = this.#spare.pop() ?? new CandidateBatch();
  }

  /** Writes the live records of the oldest batch. */
  async #rewriteOldest(): Promise<void> {
    const { batch, live: answer } = this.#asked.shift()!;
    batch.takeAnswer(await answer);
    await this.#keepNeededDeletes(batch);
    await this.#rewriteAll(batch, batch.livePlaces());
    this.#bytesExamined += batch.bytes;
    this.#host.progress(this.#bytesExamined);
    batch.clear();
    this.#spare.push(batch);
    await this.#outputs.flushSome();
    await this.#keepPace();
    await this.#pause();
  }

  async #keepPace(): Promise<void> {
    const bytes = this.#inputs.bytesRead + this.#bytesWritten;
    this.#limit.add(bytes - this.#limitedBytes);
    this.#limitedBytes = bytes;
    while (this.#limit.waitMs >= MIN_WAIT_MS && !this.#host.stopped) {
      await sleep(this.#clock, Math.min(this.#limit.waitMs, MAX_WAIT_MS));
    }
  }

  /** Marks the deletes that still hide a record in another file as live. */
  async #keepNeededDeletes(batch: CandidateBatch): Promise<void> {
    const { keepTombstones } = this.#order;
    for (let at = batch.nextDelete(0); at < batch.count; at = batch.nextDelete(at + 1)) {
      let stays = keepTombstones || this.#older.holds(batch.keyAt(at), batch.indexAt(at));
      if (typeof stays !== 'boolean') stays = await stays;
      if (stays) batch.setLive(at);
    }
  }

  /** Writes the records at `places` of the batch, as many at a time as can be read together. */
  async #rewriteAll(batch: CandidateBatch, places: Uint32Array): Promise<void> {
    const inputs = this.#inputs;
    const dictionary = this.#order.keepsEncoding ? inputs.dictionary() : undefined;
    this.#kept += places.length;
    this.#moves.add(batch, places);
    for (let from = 0; from < places.length;) {
      const count = dictionary === undefined ? inputs.readGroup(batch, places, from) : 0;
      if (count > 0) {
        const bytes = batch.bytesOf(places.subarray(from, from + count));
        await this.#outputs.add(inputs.group.subarray(0, bytes));
        from += count;
        if (from < places.length) await this.#pause();
        continue;
      }
      const at = places[from++]!;
      const record = this.#read(batch, at, dictionary !== undefined);
      if (dictionary === undefined) await this.#outputs.add(record);
      else await this.#outputs.copy(record, batch.bytesAt(at), dictionary);
    }
  }

  /** The error for a damaged put names its entry in the key index, which a write can replace. */
  #read(batch: CandidateBatch, at: number, asStored: boolean): Uint8Array {
    const position = batch.positionAt(at);
    try {
      return this.#inputs.read(position, batch.expectedAt(at), asStored);
    } catch (thrown) {
      if (!isDleError(thrown, 'DLE_CORRUPT') || batch.isDelete(at)) throw thrown;
      const details = { ...thrown.details, keyHash: batch.hashAt(at), position };
      throw new DleError('DLE_CORRUPT', thrown.message, { details });
    }
  }

  async #beginOutput(): Promise<number> {
    const { id, slot } = await this.#host.begin();
    this.#slot = slot;
    return id;
  }

  /**
   * Starts to flush and report an output while the job continues. It first waits for the previous
   * output.
   */
  async #finishOutput(writer: SortedWriter): Promise<void> {
    try {
      await this.#finishing;
    } catch (thrown) {
      await writer.discard();
      throw thrown;
    }
    this.#finishing = this.#finish(writer, this.#moves.endOutput());
    // The next `await` of `#finishing` reports the error.
    this.#finishing.catch(() => undefined);
  }

  async #finish(writer: SortedWriter, tombstoneBytes: number): Promise<void> {
    const header = await writer.finish();
    this.#bytesWritten += header.compressed?.dictionaryBytes ?? 0;
    await this.#host.finished({ id: header.segment, header, tombstoneBytes });
  }
}

/** Whether a job has failed because of a damaged input file. */
export function isInputDamage(thrown: unknown): boolean {
  return isDleError(thrown, 'DLE_CORRUPT', 'DLE_FORMAT');
}
