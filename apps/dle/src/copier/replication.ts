import type { DleError } from '@dle/common';
import type { Connection, Words } from './connection.js';
import type { Batch } from './entry.js';
import type { RdbReader } from './rdb-reader.js';
import { ReplyReader } from './replies.js';
import { isMaster, replicasIn } from './source-group.js';
import { Spool } from './spool.js';
import { type Facts, refusal, SourceChanged } from './survey.js';

const ACK_MS = 500;
/**
 * The acknowledgement that the copier sends as a replica. Redis drops a replica that acknowledges
 * nothing, but `WAIT` and `FAILOVER` would trust one that acknowledges a write. So it always sends
 * the offset 1, at which no command ends.
 */
const ACK: Words = ['REPLCONF', 'ACK', '1'];
const PIECE_BYTES = 64 * 1024;
/** A snapshot that is sent without a length is enclosed in a mark of this many random bytes. */
const MARK_BYTES = 40;

/** A source that gives one of these errors may replicate a moment later. */
const NOT_YET = /^-(?:LOADING|NOMASTERLINK|BUSY|MASTERDOWN)/;
const COUNTS_REPLICAS = 'would count the copier for min-replicas-to-write';

/**
 * The replication link to a source: it delivers a snapshot, and then the writes. Positions in it
 * are replication offsets of Redis.
 */
export class Replication {
  /** The offset after the last command that `next` has returned. */
  offset = 0;
  readonly #link: Connection;
  #spool = new Spool();
  #reader = new ReplyReader();
  readonly #timer: NodeJS.Timeout;
  /** `offered`: a snapshot is on its way. `following`: it has been read. */
  #state: 'none' | 'offered' | 'reading' | 'following' = 'none';
  #loss: DleError | undefined;
  #id = '?';
  #start = 0;
  /**
   * `#received` counts all bytes that went to the spool, and `#snapshotBytes` those of the
   * snapshot.
   */
  #received = 0;
  #snapshotBytes = 0;
  #rest: Buffer = Buffer.alloc(0);
  #commands: Words[] = [];
  #at = 0;
  #hasSentinels = false;
  #hadReplicas = true;

  constructor(link: Connection) {
    this.#link = link;
    this.#timer = setInterval(() => link.raw && link.write([ACK]), ACK_MS).unref();
  }

  /**
   * Asks for a snapshot, unless one is on its way. Returns undefined on success, and otherwise the
   * reason why there will be none.
   */
  async begin(facts: Facts): Promise<string | undefined> {
    if (countsReplicas(facts)) return COUNTS_REPLICAS;
    if (this.#state === 'offered' && this.#link.raw) return undefined;
    const reply = await this.#ask('?', -1);
    return reply.startsWith('+FULLRESYNC') ? undefined : `refuses PSYNC (${reply.slice(1, 200)})`;
  }

  /**
   * Asks on a new connection for a partial resynchronization, from the bytes that it already has.
   * Returns whether the source has agreed.
   */
  async resume(facts: Facts): Promise<boolean> {
    if (this.#state !== 'following' || countsReplicas(facts)) return false;
    const next = this.#start + this.#received - this.#snapshotBytes + 1;
    const [kind, id = this.#id] = (await this.#ask(this.#id, next)).split(' ');
    if (kind === '+CONTINUE') this.#id = id;
    // Reconnect after a refusal, because `begin` needs a connection that parses replies.
    else if (kind !== '+FULLRESYNC') await this.#link.open();
    return kind === '+CONTINUE';
  }

  /**
   * Discards the writes that have arrived. After that, the link can continue only with a new
   * snapshot.
   */
  forget(): void {
    this.#state = 'none';
    this.#spool.close(refusal('the copy has ended'));
  }

  /**
   * Keeps the link from harming the source, given its newest facts: it aborts a failover that waits
   * for the copier, and drops the link if it would delay a shutdown or count as a replica.
   */
  async spare(facts: Facts, source: Connection): Promise<void> {
    const hasReplicas = replicasIn(facts).length > 0;
    const isFailingOver = facts.get('master_failover_state') === 'waiting-for-sync';
    if (!isFailingOver) this.#hadReplicas = hasReplicas;
    if (!this.#link.raw) return;
    // Redis would have refused `FAILOVER` without a replica. Because of the copier it has accepted
    // it, and would block all writes for ever.
    if (isFailingOver && !hasReplicas && !this.#hadReplicas)
      await source.send([['FAILOVER', 'ABORT']]);
    // Redis delays its shutdown by ten seconds while a replica has not acknowledged all writes.
    const harm = facts.has('shutdown_in_milliseconds')
      ? 'is shutting down'
      : countsReplicas(facts) && COUNTS_REPLICAS;
    if (harm) this.#link.drop(new SourceChanged(`${source.name} ${harm}`));
  }

  async *snapshot(reader: RdbReader): AsyncGenerator<Batch> {
    this.#state = 'reading';
    let taken = 0;
    const read = async (most: number): Promise<Buffer> => {
      const bytes = await this.#spool.read(most);
      taken += bytes.length;
      return bytes;
    };
    // The source sends line feeds as keep-alives while it saves the snapshot.
    let head = '';
    while (!head.endsWith('\r\n')) head += (await read(1)).toString('latin1');
    if (!head.includes('$')) throw new SourceChanged(`${this.#link.name} refuses: ${head.trim()}`);
    const markBytes = head.includes('$EOF:') ? MARK_BYTES : 0;
    let rest = yield* reader.read(read);
    while (rest.length < markBytes) rest = Buffer.concat([rest, await read(PIECE_BYTES)]);
    this.#rest = rest.subarray(markBytes);
    this.#snapshotBytes = taken - this.#rest.length;
    this.#state = 'following';
  }

  /**
   * Returns the replication offset in an `INFO` of the source.
   *
   * @throws DleError if the link cannot reach that offset
   */
  offsetIn(facts: Facts): number {
    if (this.#loss !== undefined) throw this.#loss;
    if (facts.get('master_replid') !== this.#id) {
      throw new SourceChanged(`${this.#link.name} has restarted or failed over`);
    }
    return Number(facts.get('master_repl_offset'));
  }

  /** Waits for the next command. */
  async next(): Promise<Words> {
    while (this.#at === this.#commands.length) {
      const bytes = this.#rest.length > 0 ? this.#rest : await this.#spool.read(PIECE_BYTES);
      this.#rest = Buffer.alloc(0);
      const commands = this.#reader.read(bytes);
      if (!commands?.every(Array.isArray))
        throw refusal(`${this.#link.name} sends what is no command`);
      this.#commands = commands as Words[];
      this.#at = 0;
    }
    this.offset = this.#start + this.#reader.ends[this.#at]!;
    return this.#commands[this.#at++]!;
  }

  close(): void {
    clearInterval(this.#timer);
    this.forget();
  }

  #restart(id: string, offset: number): void {
    this.forget();
    this.#state = 'offered';
    this.#spool = new Spool();
    this.#reader = new ReplyReader();
    this.#id = id;
    this.#start = offset;
    this.offset = offset;
    this.#received = 0;
    this.#commands = [];
    this.#at = 0;
  }

  /** Returns the first line of the answer to `PSYNC`. What follows it goes to the spool. */
  async #ask(id: string, offset: number): Promise<string> {
    const [, listeners] = await this.#link.send([
      ['REPLCONF', 'capa', 'eof', 'capa', 'psync2'],
      ['PUBSUB', 'NUMSUB', '__sentinel__:hello'],
    ]);
    this.#hasSentinels ||= Array.isArray(listeners) && listeners[1] > 0;
    // Announce the port -1 only if there are sentinels, which would list a replica with port 0 for
    // ever. Other readers of `INFO` expect a valid port.
    if (this.#hasSentinels) await this.#link.send([['REPLCONF', 'listening-port', '-1']]);
    this.#spool.resume();
    this.#loss = undefined;
    const answered = Promise.withResolvers<string>();
    let line: string | undefined = '';
    this.#link.raw = {
      data: (chunk) => {
        let at = 0;
        while (line !== undefined && at < chunk.length) {
          line += String.fromCharCode(chunk[at++]!);
          if (!line.endsWith('\r\n')) continue;
          const [kind, newId, start] = line.trim().split(' ');
          if (kind === '+FULLRESYNC') this.#restart(newId!, Number(start));
          answered.resolve(line.trim());
          line = undefined;
        }
        this.#received += chunk.length - at;
        this.#spool.append(chunk.subarray(at));
      },
      end: (reason) => {
        answered.reject(reason);
        this.#loss = reason;
        this.#spool.end(reason);
      },
    };
    this.#link.write([['PSYNC', id, `${offset}`]]);
    this.#link.expectBytes();
    const reply = await answered.promise;
    if (NOT_YET.test(reply))
      throw new SourceChanged(`${this.#link.name} refuses: ${reply.slice(1)}`);
    if (reply.startsWith('+')) this.#link.write([ACK]);
    return reply;
  }
}

/**
 * Whether the source has `min-replicas-to-write`. It then counts each connected replica, also the
 * copier, whatever that has acknowledged.
 */
function countsReplicas(facts: Facts): boolean {
  return isMaster(facts) && facts.has('min_slaves_good_slaves');
}
