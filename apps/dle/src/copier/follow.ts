import { setTimeout as sleep } from 'node:timers/promises';
import type { DleError } from '@dle/common';
import type { Connection, Server } from './connection.js';
import type { Copy } from './copy.js';
import type { Batch } from './entry.js';
import { RemoteClock } from './expiry.js';
import { RdbReader } from './rdb-reader.js';
import { Replay } from './replay.js';
import { Replication } from './replication.js';
import type { Report } from './report.js';
import { RunningSource } from './running-source.js';
import type { Scope } from './scope.js';
import type { Source } from './source.js';
import { type GroupOptions, SourceGroup, stateOf } from './source-group.js';
import { type Facts, factsOf, refusal, SourceChanged, survey } from './survey.js';

const PAUSE_MS = 50;
/** The copy ends only after the source has had no writes for this many milliseconds. */
const QUIET_MS = 500;
const LAST_STEPS = 4;
/** The copy fails if it loses the source this many times without catching up in between. */
const MAX_LOSSES = 10;
/**
 * After this many snapshots that did not lead to a catch-up, the copy goes on without replication,
 * because each one costs the source a fork.
 */
const MAX_SNAPSHOTS = 2;

export interface FollowParts extends GroupOptions {
  readonly address: Server;
  /** Two connections to the source. The second one is for replication or tracking. */
  readonly source: Connection;
  readonly second: Connection;
  readonly reader: Source;
  readonly copy: Copy;
  readonly scope: Scope;
  readonly report: Report;
}

/**
 * Keeps a target up to date with a source, through replication or `CLIENT TRACKING`, also across
 * failovers.
 */
export class Follower {
  readonly #parts: FollowParts;
  readonly #group: SourceGroup;
  readonly #link: Replication;
  readonly #clock = new RemoteClock();
  /**
   * The way in which changes are followed. Undefined until the target has a complete copy to start
   * from.
   */
  #way: Replay | RunningSource | undefined;
  #hasCopied = false;
  #vainSnapshots = 0;
  #hasSaidInStep = false;

  constructor(parts: FollowParts) {
    this.#parts = parts;
    this.#group = new SourceGroup(parts.address, parts);
    this.#link = new Replication(parts.second);
  }

  /**
   * Follows the source until the signal `finish`, and then until the source has no more writes.
   * @throws DleError
   */
  async run(): Promise<void> {
    const watching = this.#group.watch((facts, source) => this.#link.spare(facts, source));
    try {
      await this.#follow();
    } finally {
      this.#group.close();
      this.#link.close();
      await watching;
    }
  }

  async #follow(): Promise<void> {
    const { finish, report, say } = this.#parts;
    for (; !finish.aborted; await sleep(PAUSE_MS)) {
      await this.#step(false);
      if (this.#hasSaidInStep || finish.aborted || performance.now() - report.inStepAt! > 1_000)
        continue;
      say('in step with the source: stop its writers, and then end this with Ctrl-C or SIGTERM');
      this.#hasSaidInStep = true;
    }
    await this.#step(false);
    for (let left = LAST_STEPS; left > 0; left--) {
      await sleep(QUIET_MS);
      if (await this.#step(true)) return;
    }
    report.problems.add(
      'The source is still being written: stop all its writers, and run this again',
    );
  }

  /**
   * Copies to the target all that was written to the source before the call. Returns whether there
   * were no writes. Deletes do not count as writes, because keys also expire.
   */
  async #step(isLast: boolean): Promise<boolean> {
    const { source, second, report, say } = this.#parts;
    let loss: DleError | undefined;
    for (let losses = 0; ; losses++) {
      try {
        if (loss !== undefined) await this.#reconnect(loss, losses);
        const begunAt = performance.now();
        const isQuiet = await this.#catchUp(isLast);
        report.inStepAt = begunAt;
        this.#vainSnapshots = 0;
        return isQuiet && loss === undefined;
      } catch (thrown) {
        const isTransient =
          thrown instanceof SourceChanged || source.isLostBy(thrown) || second.isLostBy(thrown);
        if (!isTransient || losses === MAX_LOSSES) throw thrown;
        loss = thrown as DleError;
        say(`${loss.message}; connecting again`);
        this.#hasSaidInStep = false;
      }
    }
  }

  async #catchUp(isLast: boolean): Promise<boolean> {
    const { source, copy } = this.#parts;
    this.#way ??= await this.#copyAll();
    const facts = await this.#look();
    const way = this.#way;
    const writes = await (way instanceof Replay
      ? way.step(facts, isLast)
      : this.#track(way, isLast));
    if (isLast) await copy.checkTarget();
    if (copy.hasLostKeys) {
      this.#link.forget();
      throw new SourceChanged(`${copy.server.name} has restarted, and may have lost keys`);
    }
    return writes === 0 && !(isLast && (await this.#group.waitForOneMaster(source)));
  }

  async #look(): Promise<Facts> {
    const sentAt = performance.now();
    const facts = await stateOf(this.#parts.source);
    this.#group.check(this.#parts.source, facts);
    const microseconds = facts.get('server_time_usec');
    if (microseconds !== undefined) this.#clock.observe(Number(microseconds) / 1_000, sentAt);
    return facts;
  }

  async #reconnect(loss: DleError, losses: number): Promise<void> {
    const { source, second, say } = this.#parts;
    second.drop(loss);
    if (!(this.#way instanceof Replay)) this.#way = undefined;
    await sleep(losses * PAUSE_MS);
    await this.#group.find(loss);
    await source.open(this.#group.server);
    await second.open(this.#group.server);
    if (this.#way === undefined) return;
    const facts = await this.#look();
    if (await this.#link.resume(facts)) say(`going on with ${source.name}`);
    else this.#way = undefined;
  }

  async #copyAll(): Promise<Replay | RunningSource> {
    const { source, second, reader, copy, scope, report, say } = this.#parts;
    if (this.#hasCopied) {
      say(`copying all keys of ${source.name} again`);
      report.restart();
      report.notes.add('All keys were copied again after an interruption');
    }
    this.#hasCopied = true;
    copy.hasLostKeys = false;
    reader.nativeKeys = 0;
    await this.#look();
    const facts = await factsOf(source);
    const begunAt = performance.now();
    const way = facts.has('dle_version') ? undefined : await this.#copySnapshot(facts);
    if (way !== undefined) {
      report.inStepAt = begunAt;
      return way;
    }
    survey(facts, scope, report, true);
    const running = new RunningSource(source, second, reader, scope);
    await running.listen();
    if (!running.isTracking) {
      throw refusal(
        `${source.name} refuses CLIENT TRACKING: name a replica of it, or stop its writers and ` +
          'copy without --follow',
      );
    }
    await copy.all(running.all());
    report.nativeKeys = reader.nativeKeys;
    report.inStepAt = begunAt;
    return running;
  }

  /**
   * Copies a snapshot from the replication link, and returns the replay that follows it. Returns
   * undefined if replication cannot be used.
   */
  async #copySnapshot(facts: Facts): Promise<Replay | undefined> {
    const { source, second, copy, scope, report, say } = this.#parts;
    const link = this.#link;
    const isFutile = this.#vainSnapshots++ >= MAX_SNAPSHOTS;
    const obstacle = isFutile ? 'breaks off its replication' : await link.begin(facts);
    if (obstacle !== undefined) {
      say(
        `${source.name} ${obstacle}. Instead of replication, each key that changes is copied again ` +
          'as a whole, so large keys add to the lag, and all streams are copied at the end',
      );
      link.forget();
      await second.open();
      return undefined;
    }
    survey(facts, scope, report, false);
    const replay = new Replay({ ...this.#parts, link, clock: this.#clock });
    const file = new RdbReader(`the snapshot of ${source.name}`, scope, report);
    file.clock = this.#clock;
    await copy.all(replay.snapshot(file));
    return replay;
  }

  /** Copies each key again that tracking has reported as changed. Returns the number of writes. */
  async #track(source: RunningSource, isLast: boolean): Promise<number> {
    const { copy, report } = this.#parts;
    const { written, read } = await source.takeChanged(isLast);
    if (written.length + read.length === 0) return 0;
    let writes = 0;
    async function* counted(batches: AsyncIterable<Batch>): AsyncGenerator<Batch> {
      for await (const batch of batches) {
        writes += batch.entries.filter(({ value }) => value !== undefined).length;
        yield batch;
      }
    }
    if (written === 'all') await copy.all(counted(source.all()), true);
    else {
      const databases = await copy.databases();
      await copy.again(counted(source.some(written, databases)));
      await copy.again(source.some(read, databases));
    }
    report.changes += writes;
    return writes;
  }
}
