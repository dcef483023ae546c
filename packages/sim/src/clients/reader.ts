import {
  DleError,
  type DleErrorCode,
  equalBytes,
  isDleError,
  silentLogger,
  toBytes,
} from '@dle/common';
import { EMPTY_BYTES, latin1 } from '@dle/common/internal';
import { Dice } from '@dle/common/testing';
import { PROTOCOL_RANGE, type Reply, TcpClient } from '@dle/net';
import {
  type BackupPart,
  backupRequest,
  dumpRequest,
  type Envelope,
  getRequest,
  locksRequest,
  noteBackupRequest,
  parseBackupPart,
  parseDumpPage,
  parseGetResult,
  parseLocksResult,
  type ReadLevel,
  releaseRequest,
} from '@dle/protocol';
import type { History } from '@dle/server/testing';
import { RecordView } from '@dle/storage/internal';
import type { Life } from '@dle/virtual';
import { hasHadDeadline } from '../checks/deadlines.js';
import { DumpPages } from '../checks/dump-pages.js';
import { nameOf } from '../checks/ledger.js';
import { presentStrings } from '../checks/paged-strings.js';
import { nameIn, systemKey } from '../checks/system-records.js';
import type { Machine } from '../cluster/machine.js';
import type { SimCluster } from '../cluster/sim-cluster.js';
import { presentPages } from '../redis/page-problems.js';
import { EXPECTED_CODES } from './call-log.js';

const LEVELS: readonly ReadLevel[] = ['linearizable', 'lease', 'follower', 'stale'];
const TIMEOUT_MS = 1_000;
const BACKUP_PART_BYTES = [300, 1_024, 8_192];
/** Longest pause between two reads, and between two pages of a dump, in election timeouts. */
const REST_TIMEOUTS = 12;
const PAGE_REST_TIMEOUTS = 3;
/** Probability of a compaction between two pages. */
const COMPACTS = 0.5;
/** Probability that a client stops a dump after a page. */
const LET_GO = 0.1;
/** Errors that a dump may get. */
const CODES: readonly DleErrorCode[] = [...EXPECTED_CODES, 'DLE_CURSOR_LOST'];

/** The kinds of records that can hold values which are deleted. */
const OF_THE_PAST = [
  'slot',
  'receipt',
  'events',
  'dropped',
  'endedString',
  'page',
  'stringPage',
] as const;

/** A node and the connection to it. */
interface Source {
  readonly machine: Machine;
  readonly client: TcpClient;
}

/**
 * A client that reads single keys or dumps from one node after the other, and compares the answers
 * with the committed state. It pauses between the pages of a dump, while nodes restart, transfer
 * leadership and compact their files.
 */
export class Reader {
  readonly problems: string[] = [];
  readonly #cluster: SimCluster;
  readonly #history: History;
  readonly #dice: Dice;
  readonly #life: Life;
  readonly #host: number;
  /** Largest size of a page. */
  readonly #maxBytes: number;
  #stopped = false;
  #working = true;
  #wake: () => void = () => {};

  constructor(cluster: SimCluster, history: History, host: number, maxBytes: number) {
    this.#cluster = cluster;
    this.#history = history;
    this.#host = host;
    this.#maxBytes = maxBytes;
    this.#dice = new Dice(cluster.dice.random.nextUint32(), 0);
    this.#life = cluster.makeLife();
    void this.#work();
  }

  get isWorking(): boolean {
    return this.#working;
  }

  /** Finishes the running read without pauses, and begins no new one. */
  stop(): void {
    this.#stopped = true;
    this.#wake();
  }

  /** Makes a backup and a dump at `machine` now. */
  async export(machine: Machine): Promise<void> {
    await this.#read(machine, (source) => this.#backUp(source));
    await this.#read(machine, (source) => this.#dump(source));
  }

  async #work(): Promise<void> {
    for (;;) {
      await this.#rest(REST_TIMEOUTS);
      if (this.#stopped) break;
      await this.#read(this.#dice.pick(this.#cluster.machines), (source) => this.#readFrom(source));
    }
    this.#working = false;
  }

  async #read(machine: Machine, read: (source: Source) => Promise<string>): Promise<void> {
    const { clock } = this.#life;
    const sockets = this.#cluster.network.socketsOf(this.#life, this.#host);
    const client = new TcpClient(
      { clock, random: this.#dice.random, logger: silentLogger, sockets },
      {
        addresses: [machine.address],
        hello: () => ({ protocol: PROTOCOL_RANGE, role: 'client', lane: 'client' }),
      },
    );
    const source = { machine, client };
    const outcome = await read(source).catch((thrown: unknown) => {
      const error = DleError.from(thrown);
      if (!isDleError(error, ...CODES)) this.#complain(`it got: ${error}`);
      return `${error}`;
    });
    this.#cluster.say(`reader at ${machine.id}`, outcome);
    await client.close();
  }

  /** Returns a description of the result. */
  #readFrom(source: Source): Promise<string> {
    const lot = this.#dice.between(0, 19);
    if (lot < 6) return this.#get(source);
    if (lot < 8) return this.#listLocks(source);
    return lot < 11 ? this.#backUp(source) : this.#dump(source);
  }

  async #listLocks(source: Source): Promise<string> {
    const { ledger } = this.#cluster.invariants;
    const { control, raw } = await this.#ask(
      source,
      locksRequest({ gte: EMPTY_BYTES, lt: undefined }),
    );
    const { locks } = parseLocksResult(control, raw);
    for (const { key, token } of locks) {
      const grant = ledger.entries.find(({ index }) => index === token);
      const name = systemKey('lock', latin1(key));
      if (grant?.records.some((record) => record.key === name && record.value) === true) continue;
      return this.#complain(`entry ${token} has not granted the lock ${latin1(key)}`);
    }
    return `${locks.length} locks`;
  }

  /** A backup has the committed state at its index, and nothing that is deleted or overwritten. */
  async #backUp(source: Source): Promise<string> {
    const { ledger } = this.#cluster.invariants;
    const [maxBytes, least] = [this.#dice.pick(BACKUP_PART_BYTES), this.#acknowledged()];
    let part: BackupPart | undefined;
    let missing: Map<string, Uint8Array> | undefined;
    do {
      const request = backupRequest({ cursor: part?.cursor, after: part?.next, maxBytes });
      const { control, raw } = await this.#ask(source, request);
      part = parseBackupPart(control, raw);
      const { index, records } = part;
      if (index < least) return this.#complain(`a backup at ${index} lacks entry ${least}`);
      missing ??= backupOf(ledger.recordsAt(index));
      const record = new RecordView(records, { name: 'a part of a backup', offset: 0 });
      while (record.end < records.length) {
        record.moveTo(record.end);
        const [key, expected] = [latin1(record.key), missing.get(latin1(record.key))];
        if (expected === undefined || !equalBytes(expected, record.value)) {
          return this.#complain(`a backup at ${index} has a wrong ${JSON.stringify(key)}`);
        }
        missing.delete(key);
      }
      if (part.next !== undefined && (records.length === 0 || !equalBytes(record.key, part.next))) {
        return this.#complain(`a part of a backup at ${index} does not end with its last key`);
      }
      this.#compact(source.machine);
    } while (part.next !== undefined);
    if (missing.size > 0) return this.#complain(`a backup lacks ${missing.size} records`);
    this.#cluster.coverage.count('backup compared');
    await this.#ask(source, releaseRequest(part.cursor));
    await this.#ask(source, noteBackupRequest(part.index));
    return `backup at ${part.index}`;
  }

  async #get(source: Source): Promise<string> {
    const { ledger } = this.#cluster.invariants;
    const { key } = this.#dice.pick([...ledger.writes.slice(-10), { key: 'k1' }]);
    const least = this.#appliedAt(source.machine);
    const value = await this.#valueOrLabel(source, key);
    const name = value && nameOf(key, value);
    const what = `stale get ${key}: ${name}`;
    if (ledger.hasHeld(key, name, least())) return what;
    // The node leaves out a key that has expired by its own clock.
    if (name === undefined && hasHadDeadline(ledger.entries, key, least())) return what;
    return this.#complain(`${what}, which it was not at ${least()} or later`);
  }

  /** The ledger has the label as the value of a collection. A node refuses to return it as one. */
  async #valueOrLabel(source: Source, key: string): Promise<Uint8Array | undefined> {
    try {
      const { control, raw } = await this.#ask(source, getRequest(toBytes(key), 'stale'));
      return parseGetResult(control, raw).value;
    } catch (thrown) {
      if (!isDleError(thrown, 'DLE_WRONG_TYPE')) throw thrown;
      return toBytes(`${thrown.details?.label}`);
    }
  }

  async #dump(source: Source): Promise<string> {
    const level = this.#dice.pick(LEVELS);
    const maxBytes = this.#dice.magnitude(this.#maxBytes);
    const acknowledged = this.#acknowledged();
    const least = level === 'stale' ? this.#appliedAt(source.machine) : () => acknowledged;
    const pages = new DumpPages(this.#cluster.invariants.ledger, {
      least,
      maxBytes,
      isStale: level === 'stale',
    });
    let cursor: string | undefined;
    for (let count = 1; ; count++) {
      const { control, raw } = await this.#ask(source, dumpRequest(maxBytes, level, cursor));
      const page = parseDumpPage(control, raw);
      const problem = pages.add(page);
      if (problem !== undefined)
        return this.#complain(`page ${count} of a ${level} dump: ${problem}`);
      if (page.cursor === undefined) {
        this.#cluster.coverage.count('dump compared');
        return `${level} dump: ${count} pages at ${page.index}`;
      }
      this.#compact(source.machine);
      await this.#rest(PAGE_REST_TIMEOUTS);
      cursor = page.cursor;
      if (!this.#dice.chance(LET_GO)) continue;
      // Stops early and releases the dump at the node.
      await this.#ask(source, releaseRequest(cursor));
      await this.#ask(source, dumpRequest(maxBytes, level, cursor));
      return this.#complain('a dump continues after it was released');
    }
  }

  /** Compacts the files that a dump still needs, which rarely happens on its own. */
  #compact({ store }: Machine): void {
    if (!this.#dice.chance(COMPACTS)) return;
    // The node reports the same error itself.
    store?.compact().catch(() => {});
  }

  async #ask({ client }: Source, { control, raw }: Envelope): Promise<Reply> {
    const rpc = await client.connect({ timeoutMs: TIMEOUT_MS });
    return rpc.request(control, raw, { timeoutMs: TIMEOUT_MS });
  }

  /** Returns the highest index of an acknowledged write. */
  #acknowledged(): number {
    const { operations } = this.#history;
    return operations.reduce((highest, { index = 0 }) => Math.max(highest, index), 0);
  }

  /**
   * Returns a function for the lowest index that the answer of a node may show. It is the applied
   * index now, or 0 if the node restarts or gets other data before it answers.
   */
  #appliedAt(machine: Machine): () => number {
    const { store } = machine;
    const applied = store?.appliedIndex ?? 0;
    return () => (machine.store === store ? applied : 0);
  }

  #complain(problem: string): string {
    this.problems.push(`a reader: ${problem}`);
    return problem;
  }

  #rest(timeouts: number): Promise<void> {
    const mostMs = this.#stopped ? 1 : this.#cluster.timeouts(timeouts);
    return new Promise((resolve) => {
      this.#wake = resolve;
      this.#life.clock.setTimer(resolve, this.#dice.within(0, mostMs));
    });
  }
}

function backupOf(records: ReadonlyMap<string, Uint8Array>): Map<string, Uint8Array> {
  const others = [...records].filter(([key]) =>
    OF_THE_PAST.every((kind) => nameIn(kind, key) === undefined),
  );
  return new Map([...others, ...presentPages(records), ...presentStrings(records)]);
}
