import type { DleError } from '@dle/common';
import { withResolvers } from '@dle/common/internal';
import type { Connection, Words } from './connection.js';
import type { Batch } from './entry.js';
import type { RdbReader } from './rdb-reader.js';
import { ReplyReader } from './replies.js';
import { Spool } from './spool.js';
import { type Facts, refusal } from './survey.js';

const ACK_MS = 500;
const PIECE_BYTES = 64 * 1024;
/** A transfer without a length has so many random bytes in front and behind. */
const MARK_BYTES = 40;

/** The link of a replica: a snapshot, and then the writes. Places in them are offsets of Redis. */
export class Replication {
  /** The end of the commands that `next` has returned. */
  offset = 0;
  /** What the source hears as done, also for `WAIT`. */
  applied = 0;
  readonly #link: Connection;
  readonly #spool = new Spool();
  readonly #reader = new ReplyReader();
  #timer: NodeJS.Timeout | undefined;
  #loss: DleError | undefined;
  #id = '?';
  #start = 0;
  /** All bytes that went to the spool, and those of them that are the snapshot. */
  #received = 0;
  #snapshotBytes: number | undefined;
  #rest: Buffer = Buffer.alloc(0);
  #commands: Words[] = [];
  #at = 0;

  constructor(link: Connection) {
    this.#link = link;
  }

  /** Returns the error of a source that refuses. */
  async begin(): Promise<string | undefined> {
    // A proxy may close the connection.
    const reply = await this.#ask(-1).catch((error: Error) => `-${error.message}`);
    const [kind, id, offset] = reply.split(' ');
    if (kind !== '+FULLRESYNC') return reply.slice(1, 200);
    this.#id = id!;
    this.#start = Number(offset);
    this.offset = this.#start;
    this.#timer = setInterval(() => {
      if (this.#link.raw) this.#link.write([['REPLCONF', 'ACK', `${this.applied}`]]);
    }, ACK_MS);
    return undefined;
  }

  async *snapshot(reader: RdbReader): AsyncGenerator<Batch> {
    let taken = 0;
    const read = async (most: number): Promise<Buffer> => {
      const bytes = await this.#spool.read(most);
      taken += bytes.length;
      return bytes;
    };
    // Line feeds keep the link alive while the source saves.
    let head = '';
    while (!head.endsWith('\r\n')) head += (await read(1)).toString('latin1');
    const markBytes = head.includes('$EOF:') ? MARK_BYTES : 0;
    let rest = yield* reader.read(read);
    while (rest.length < markBytes) rest = Buffer.concat([rest, await read(PIECE_BYTES)]);
    this.#rest = rest.subarray(markBytes);
    this.#snapshotBytes = taken - this.#rest.length;
    this.applied = this.#start;
  }

  /** Returns the offset in an `INFO` of the source. It counts anew if the source has restarted. */
  offsetIn(facts: Facts): number {
    if (![facts.get('master_replid'), facts.get('master_replid2')].includes(this.#id)) {
      throw refusal(`${this.#link.name} has restarted, or another server has its address`);
    }
    return Number(facts.get('master_repl_offset'));
  }

  /** Waits for the next command. */
  async next(): Promise<Words> {
    while (this.#at === this.#commands.length) {
      const bytes = this.#rest.length > 0 ? this.#rest : await this.#read();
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
    this.#spool.close(refusal('the copy has ended'));
  }

  /** After a lost link, it asks for what follows the bytes that it has. */
  async #read(): Promise<Buffer> {
    for (;;) {
      try {
        return await this.#spool.read(PIECE_BYTES);
      } catch (thrown) {
        if (thrown !== this.#loss) throw thrown;
      }
      const reply = await this.#link.retry(async () => {
        await this.#link.open();
        return await this.#ask(this.#start + this.#received - this.#snapshotBytes! + 1);
      });
      const [kind, id = this.#id] = reply.split(' ');
      if (kind !== '+CONTINUE') {
        const advice = 'it has restarted, or its repl-backlog-size is too small';
        throw refusal(
          `${this.#link.name} was lost, and cannot send the writes since then: ${advice}`,
        );
      }
      this.#id = id;
    }
  }

  /** Returns the first line of the answer to `PSYNC`. What follows it goes to the spool. */
  async #ask(offset: number): Promise<string> {
    await this.#link.send([['REPLCONF', 'capa', 'eof', 'capa', 'psync2']]);
    this.#spool.resume();
    const answered = withResolvers<string>();
    let line: string | undefined = '';
    this.#link.raw = {
      data: (chunk) => {
        let at = 0;
        while (line !== undefined && at < chunk.length) {
          line += String.fromCharCode(chunk[at++]!);
          if (!line.endsWith('\r\n')) continue;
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
    this.#link.write([['PSYNC', this.#id, `${offset}`]]);
    this.#link.expectBytes();
    return await answered.promise;
  }
}
