import { Connection, type Server } from './connection.js';
import { Copy, type CopyOptions } from './copy.js';
import { NEVER } from './entry.js';
import { Follower } from './follow.js';
import { KeySet } from './key-set.js';
import { openRdbOutput } from './rdb-output.js';
import { readRdbFile } from './rdb-reader.js';
import { RdbWriter } from './rdb-writer.js';
import type { Report } from './report.js';
import { RunningSource } from './running-source.js';
import { targetOf } from './scope.js';
import { Source } from './source.js';
import {
  carryEvents,
  checkServer,
  evictionOf,
  type Facts,
  factsOf,
  isOneCluster,
  refusal,
  survey,
} from './survey.js';

export { Report } from './report.js';

/**
 * The number of connections to the target. A node sends at most 256 commands of one connection to
 * the leader in one call.
 */
const LANES = 4;
const PATIENCE_MS = 120_000;
/**
 * After a failure, the copy waits this many milliseconds for the target, to fence its last writes.
 */
const LAST_FENCE_MS = 2_000;
const WRITTEN = 'stop the writers and run again with --delete, or use --follow';

export interface RunOptions extends CopyOptions {
  /** A server, or the path of an RDB file. */
  readonly source: Server | string;
  readonly target: Server | string;
  /** The side that must be dle. */
  readonly dle: 'source' | 'target';
  /** If set, the copy follows the writes of the source until this signal aborts. */
  readonly finish?: AbortSignal | undefined;
  /** Whether an exported file must have only what Redis 6 can read. */
  readonly isForRedis6?: boolean;
  /** How long a server may be silent. */
  readonly timeoutMs: number;
  /** How long `--follow` waits for a server that is lost. */
  readonly patienceMs?: number;
  /** Ends the copy at once. */
  readonly abort: AbortSignal;
  /** Tells the user of something while the copy runs. */
  readonly say: (text: string) => void;
}

/** Copies or compares. `report` is accurate even after a failure. @throws DleError */
export async function runCopy(options: RunOptions, report: Report): Promise<void> {
  const run = new CopyRun(options, report);
  const close = (): void => run.close();
  options.abort.addEventListener('abort', close);
  try {
    await run.run();
  } catch (thrown) {
    await run.fenceLostWrites();
    throw thrown;
  } finally {
    options.abort.removeEventListener('abort', close);
    close();
  }
}

class CopyRun {
  readonly #options: RunOptions;
  readonly #report: Report;
  readonly #patienceMs: number;
  readonly #servers: Connection[] = [];
  #copy: Copy | undefined;

  constructor(options: RunOptions, report: Report) {
    this.#options = options;
    this.#report = report;
    this.#patienceMs = options.finish === undefined ? 0 : (options.patienceMs ?? PATIENCE_MS);
  }

  close(): void {
    for (const server of this.#servers) server.close(this.#options.abort.reason);
  }

  /**
   * Raises the fence if a write has lost its reply. If the target cannot be reached, the next run
   * raises it.
   */
  async fenceLostWrites(): Promise<void> {
    if (!this.#copy?.fence.hasLostWrite) return;
    const { fence } = this.#copy;
    const server = new Connection('target', this.#options.target as Server, LAST_FENCE_MS);
    await Promise.allSettled([server.open().then(() => fence.raise(server))]);
    server.close();
  }

  async run(): Promise<void> {
    const { source, target, scope, finish, verifies } = this.#options;
    const report = this.#report;
    if (typeof source === 'string') {
      const [copy] = await this.#openTarget();
      return await copy.all(readRdbFile(source, scope, report, this.#options.stop));
    }
    const [server, facts] = await this.#openChecked('source');
    if (typeof target === 'string') return await this.#toFile(server, facts, target);
    const [copy, targetFacts] = await this.#openTarget();
    const isDle = facts.has('dle_version');
    if (isDle && targetFacts.has('dle_version') && (await isOneCluster(server, copy.server))) {
      if (finish !== undefined || scope.into === undefined || scope.into === scope.databases![0]) {
        throw refusal(
          'the source and the target are the same dle: name another cluster or database',
        );
      }
    }
    if (finish !== undefined && !this.#options.deletes && !(await copy.isEmpty())) {
      throw refusal(
        `${copy.server.name} has keys: --follow needs --delete to overwrite or remove them`,
      );
    }
    // Redis 7.2 is the first that reads all streams of dle.
    const isOld = /^(?:[1-6]\.|7\.0)/.test(targetFacts.get('redis_version') ?? '');
    const reader = new Source(server, {
      isDle,
      match: scope.match,
      isWhole: finish !== undefined || this.#options.dle === 'source',
      isForRedis6: isDle && isOld && !targetFacts.has('dle_version'),
    });
    if (finish === undefined) await this.#once(server, facts, reader, copy);
    else {
      const second = await this.#open('source');
      const parts = { address: source, source: server, second, reader, copy, report };
      await new Follower({
        ...this.#options,
        ...parts,
        finish,
        patienceMs: this.#patienceMs,
      }).run();
    }
    const note = await carryEvents(server, copy.server, !verifies && scope.match === undefined);
    if (note !== undefined) report.notes.add(note);
    if (evictionOf(facts) !== undefined) {
      const policy = `maxmemory-policy ${evictionOf(facts)}`;
      report.notes.add(
        `The source evicts keys (${policy}), and dle does not: give a cache an expiry`,
      );
    }
    if (evictionOf(targetFacts) === undefined) return;
    const evicted = (await factsOf(copy.server)).get('evicted_keys');
    if (evicted === targetFacts.get('evicted_keys')) return;
    report.problems.add(
      'The target has evicted keys meanwhile: raise its maxmemory, and run again',
    );
  }

  async #once(server: Connection, facts: Facts, reader: Source, copy: Copy): Promise<void> {
    const report = this.#report;
    const source = await this.#running(server, facts, reader, await this.#open('source'));
    await copy.all(source.all());
    report.nativeKeys = reader.nativeKeys;
    const { written, read } = await source.takeChanged(true);
    if (written === 'all') report.problems.add(`The source was written meanwhile: ${WRITTEN}`);
    else {
      const batches = source.some([...new Set([...written, ...read])], await copy.databases());
      await copy.check(batches, `changed in the source meanwhile: ${WRITTEN}`);
    }
  }

  async #toFile(server: Connection, facts: Facts, path: string): Promise<void> {
    const { scope, replaces, isForRedis6 = false, stop } = this.#options;
    const report = this.#report;
    const reader = new Source(server, {
      isDle: true,
      match: scope.match,
      isWhole: true,
      isForRedis6,
    });
    const source = await this.#running(server, facts, reader, await this.#open('source'));
    const expiring = new KeySet();
    const output = await openRdbOutput(path, replaces, stop);
    try {
      const file = new RdbWriter(output);
      for await (const { database, entries } of source.all()) {
        stop.throwIfAborted();
        const outcomes = file.put(targetOf(scope, database)!, entries);
        for (const [at, entry] of entries.entries()) {
          report.add(database, entry, outcomes[at]!);
          // All keys are noted under database 0, because invalidations do not name a database.
          if (entry.deadline !== NEVER) expiring.add(0, entry.key);
        }
      }
      report.notes.add(await file.finish());
    } finally {
      output.close();
    }
    report.nativeKeys = reader.nativeKeys;
    // A key that has only expired does not count as written, because it expires in the file too.
    const { written: changed } = await source.takeChanged(true);
    let isWritten = changed === 'all';
    for await (const { entries } of source.some(changed === 'all' ? [] : changed, [0])) {
      isWritten ||= entries.some(({ key, value }) => value !== undefined || !expiring.has(0, key));
    }
    if (isWritten)
      report.problems.add('The source was written meanwhile: stop the writers, and run again');
  }

  async #running(
    server: Connection,
    facts: Facts,
    reader: Source,
    listener: Connection,
  ): Promise<RunningSource> {
    const { scope } = this.#options;
    survey(facts, scope, this.#report, true);
    const source = new RunningSource(server, listener, reader, scope);
    await source.listen();
    return source;
  }

  async #openTarget(): Promise<[Copy, Facts]> {
    const [first, facts] = await this.#openChecked('target');
    const others = await Promise.all(Array.from({ length: LANES - 1 }, () => this.#open('target')));
    const deletes = this.#options.deletes || this.#options.finish !== undefined;
    const options = { ...this.#options, deletes, replaces: deletes || this.#options.replaces };
    const servers = [first, ...others];
    for (const server of servers) server.patienceMs = this.#patienceMs;
    this.#copy = new Copy(servers, facts, options, this.#report);
    // An earlier run may have left a write at a node that hangs.
    if (!options.verifies) await this.#copy.fence.raise(first);
    return [this.#copy, facts];
  }

  async #openChecked(side: 'source' | 'target'): Promise<[Connection, Facts]> {
    const server = await this.#open(side);
    const facts = await factsOf(server);
    if (side === this.#options.dle && !facts.has('dle_version')) {
      throw refusal(
        `${server.name} is not dle: name the --redis-port of a node, and the source first`,
      );
    }
    checkServer(server, facts);
    return [server, facts];
  }

  async #open(side: 'source' | 'target'): Promise<Connection> {
    this.#options.abort.throwIfAborted();
    const server = new Connection(side, this.#options[side] as Server, this.#options.timeoutMs);
    this.#servers.push(server);
    await server.open();
    return server;
  }
}
