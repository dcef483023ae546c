import { type Clock, DleError, isDleError, type StoredBytes } from '@dle/common';
import { sleep, storedView } from '@dle/common/internal';
import type { FoundEntry } from '@dle/protocol';
import type { CallOptions } from '../base/client-options.js';
import { Notifier } from '../base/notifier.js';
import type { KvCalls } from '../kv-calls.js';
import type { Change } from '../watch/watch.js';
import { Thrown } from './applier.js';
import {
  type Commands,
  type Difference,
  type Place,
  parseDifference,
  parseReport,
  revisionOf,
  START,
} from './layout.js';
import type { MachineLog } from './machine-log.js';

/**
 * A replica collects the answers of its commands for this many milliseconds before it reports them.
 */
const REPORT_MS = 50;
/**
 * Within this many milliseconds, the sender of a group has reported its answers, or has stored that
 * they differ from those of another replica.
 */
const SETTLE_MS = 150;
const RETRY_MS = 1_000;
/** A report ends with the group that brings its list of thrown commands to this length. */
const REPORTED_COMMANDS = 10_000;
/** A replica remembers which commands have thrown for at least this many groups. */
const REMEMBERED_GROUPS = 10_000;

export interface AnswerCheckComponents {
  readonly client: KvCalls;
  readonly clock: Clock;
  readonly log: MachineLog;
  /** Aborts when the replica ends. */
  readonly signal: AbortSignal;
  readonly report: (error: unknown) => void;
}

/**
 * Detects a command that has succeeded in one replica and thrown in another. The replica that has
 * sent a group of commands makes sure that a report in the cluster says which of them have thrown.
 * Every replica compares the reports with its own answers, and stores the first difference.
 */
export class AnswerCheck {
  readonly #components: AnswerCheckComponents;
  readonly #hurry: Notifier;
  /** This replica knows its own answers for the groups after `#since`, up to `#place`. */
  #since: Place = START;
  #place: Place = START;
  /** The commands that have thrown in this replica, in the order of the log. */
  #thrown: Commands[] = [];
  /**
   * `#own` is the last group that this replica has sent, and `#covered` the last one that a report
   * covers.
   */
  #own: Place = START;
  #covered: Place = START;
  #foreignGroupAt = Number.NEGATIVE_INFINITY;
  #isClosing = false;
  #reporting: Promise<void> | undefined;
  #objecting: Promise<void> | undefined;
  #difference: Difference | undefined;

  constructor(components: AnswerCheckComponents) {
    this.#components = components;
    this.#hurry = new Notifier(components.clock);
  }

  /** Whether replicas differ, and no operator has resolved that. */
  get isDisputed(): boolean {
    return this.#difference !== undefined;
  }

  /** Records the answers of an applied group. See `ApplierComponents.observe`. */
  observe(place: Place, answers: readonly unknown[] | undefined, isOwn: boolean): void {
    this.#place = place;
    if (answers === undefined) {
      this.#since = place;
      this.#thrown = [];
      return;
    }
    if (answers.some(isThrown)) {
      this.#thrown.push([place, answers.flatMap((one, at) => (isThrown(one) ? at + 1 : []))]);
      if (this.#thrown.length >= 2 * REMEMBERED_GROUPS) {
        this.#since = this.#thrown.splice(0, REMEMBERED_GROUPS).at(-1)![0];
      }
    }
    if (isOwn) {
      this.#own = place;
      this.#reporting ??= this.#reportAll();
    } else this.#foreignGroupAt = this.#components.clock.now();
  }

  /**
   * Handles a change of a report or of the key `differs`. The watch has already delivered all
   * groups before that change.
   */
  hear({ key, value }: Change): void {
    const { answers, differs } = this.#components.log.keys;
    const name = String(key);
    if (name === differs) this.#adopt(parseDifference(value));
    else if (value !== undefined && name.startsWith(answers)) this.#compare(name, value);
  }

  /** Compares the stored reports with the groups that the replica has applied without a watch. */
  async catchUp(stored: Difference | undefined, limits: CallOptions): Promise<void> {
    const { client, log } = this.#components;
    const { answers } = log.keys;
    this.#adopt(stored);
    if (this.#place <= this.#since) return;
    const range = { gte: `${answers}${this.#since}\0`, lt: `${answers}${this.#place}\0` };
    for await (const { key, value } of client.range(range, limits)) {
      this.#compare(String(key), value!);
    }
  }

  /**
   * Returns a function that waits until any difference in the groups applied so far has had time to
   * be stored in the cluster.
   */
  settling(): () => Promise<void> {
    const { clock, signal } = this.#components;
    const settledAt = this.#foreignGroupAt + SETTLE_MS;
    return async () => {
      if (settledAt > clock.now()) await sleep(clock, Math.ceil(settledAt - clock.now()), signal);
      await this.#objecting;
    };
  }

  /**
   * Stores the pending report and any difference without delay. Call it when the replica closes.
   */
  async flush(): Promise<void> {
    this.#isClosing = true;
    this.#hurry.notify();
    await this.#reporting;
    await this.#objecting;
  }

  async #reportAll(): Promise<void> {
    const { signal } = this.#components;
    try {
      do {
        await (this.#isClosing ? undefined : this.#hurry.wait(REPORT_MS, signal));
        if (this.#own > this.#unreported) await this.#report();
      } while (this.#own > this.#unreported);
    } catch {
      // Ignore the error: other calls tell the application about problems of the cluster, and the
      // next report covers these groups too.
    }
    this.#reporting = undefined;
  }

  /** The place after which the next report begins. */
  get #unreported(): Place {
    return later(this.#covered, this.#since);
  }

  async #report(): Promise<void> {
    const { client, log, signal } = this.#components;
    const from = this.#unreported;
    const all = this.#thrownIn(from, this.#place);
    let count = 0;
    const thrown = all.filter(([, { length }]) => {
      count += length;
      return count - length < REPORTED_COMMANDS;
    });
    const to = thrown.length < all.length ? thrown.at(-1)![0] : this.#place;
    const key = log.keys.answers + to;
    const txn = {
      if: [log.isSame, { key, absent: true } as const],
      do: [{ put: key, value: JSON.stringify({ from, thrown }) }],
      else: [{ get: key }],
    };
    const other = (await client.txn(txn, { signal })).results[0] as FoundEntry | undefined;
    if (other?.value !== undefined) this.#compare(key, storedView(other.value));
    this.#covered = later(this.#covered, to);
  }

  #compare(key: string, value: StoredBytes): void {
    const to = key.slice(this.#components.log.keys.answers.length);
    if (to > this.#place) return;
    this.#covered = later(this.#covered, to);
    if (this.isDisputed) return;
    const report = parseReport(value);
    const from = later(report.from, this.#since);
    const theirs = report.thrown.filter(([place]) => place > from);
    const difference = firstDifference(this.#thrownIn(from, to), theirs);
    if (difference === undefined) return;
    this.#adopt(difference);
    this.#objecting = this.#object(difference).finally(() => {
      this.#objecting = undefined;
    });
  }

  /** Returns the commands that have thrown after `from`, up to `to`. */
  #thrownIn(from: Place, to: Place): Commands[] {
    return this.#thrown.slice(countUpTo(this.#thrown, from), countUpTo(this.#thrown, to));
  }

  #adopt(difference: Difference | undefined): void {
    // This replica is still storing a difference that it has found, so the stored value is
    // outdated.
    if (this.#objecting !== undefined) return;
    const isNew = difference !== undefined && !this.isDisputed;
    this.#difference = difference;
    if (!isNew) return;
    const { revision, command } = difference;
    const message =
      `the replicas differ: command ${command} of revision ${revision} has succeeded in one and ` +
      'thrown in another. No command is deleted until you have replaced the wrong replicas and ' +
      'run "dle machine resolve"';
    const details = { revision, command };
    this.#components.report(new DleError('DLE_COPIES_DIFFER', message, { details }));
  }

  async #object(difference: Difference): Promise<void> {
    const { client, clock, log, signal } = this.#components;
    const key = log.keys.differs;
    const txn = {
      if: [log.isSame, { key, absent: true } as const],
      do: [{ put: key, value: JSON.stringify(difference) }],
    };
    while (!signal.aborted) {
      try {
        await client.txn(txn, { signal });
        return;
      } catch (thrown) {
        // A read-only replica cannot store the difference, so it only calls `onError`.
        if (isDleError(thrown, 'DLE_FORBIDDEN')) return;
        await sleep(clock, RETRY_MS, signal);
      }
    }
  }
}

function isThrown(answer: unknown): boolean {
  return answer instanceof Thrown;
}

function later(one: Place, other: Place): Place {
  return one > other ? one : other;
}

function countUpTo(all: readonly Commands[], place: Place): number {
  let [low, high] = [0, all.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (all[middle]![0] <= place) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Returns the first command that only one of the lists has. */
function firstDifference(
  ours: readonly Commands[],
  theirs: readonly Commands[],
): Difference | undefined {
  const [one, other] = [new Map(ours), new Map(theirs)];
  for (const place of [...new Set([...one.keys(), ...other.keys()])].sort()) {
    const [here, there] = [one.get(place) ?? [], other.get(place) ?? []];
    for (let at = 0; at < Math.max(here.length, there.length); at++) {
      if (here[at] === there[at]) continue;
      const command = Math.min(here[at] ?? Infinity, there[at] ?? Infinity);
      return { revision: revisionOf(place), command };
    }
  }
  return undefined;
}
