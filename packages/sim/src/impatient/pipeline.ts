import type { Dice } from '@dle/common/testing';
import type { Write } from '../checks/ledger.js';
import { OF_REDIS } from '../checks/system-records.js';
import { brief, type Caller } from '../redis/caller.js';
import { type Connection, errorIn, type Reply, type Words } from '../redis/connection.js';

export const CHANNEL = 'impatient';
/** Matches the marks of commands. A mark names the pipeline, and the place in it. */
export const MARKS: RegExp = /<[\w-]+\.\d+>/g;
const SCRIPT = 'return redis.call(ARGV[1], KEYS[1], ARGV[2])';
/** These errors count as those of the command itself, so they stop no pipeline. */
const OWN_ERROR = /^(OOM|ERR DLE_LIMIT) (?!two leaders)/;

const WRITES = ['write', 'script', 'transaction'] as const;
export type Kind = (typeof WRITES)[number] | 'read' | 'publish' | 'interrupt';

/** The kinds of commands of one pipeline. One that is listed more often is more likely. */
export const MIXTURES: readonly (readonly Kind[])[] = [
  ['write'],
  ['write', 'read'],
  ['write', 'write', 'publish'],
  [...WRITES, 'write', 'read', 'publish'],
  [...WRITES, ...WRITES, 'read', 'read', 'publish', 'interrupt'],
];

interface Sent {
  readonly kind: Kind;
  readonly mark: string;
  /** The position of its last reply among those of the connection. */
  readonly replyAt: number;
}

/** What has happened in a run, as far as the check of a pipeline needs it. */
export interface Evidence {
  readonly writes: readonly Write[];
  /** The marks of the messages that a subscriber has got. */
  readonly heard: ReadonlySet<string>;
  /** Whether a write without a reply may have failed with `OOM`. */
  readonly mayBeFull: boolean;
}

/**
 * The commands that one connection sends without waiting for replies. Each write appends its mark
 * to the string of the pipeline, so that string tells what has run, how often, and in which order.
 */
export class Pipeline {
  readonly name: string;
  readonly connection: Connection;
  readonly #client: Caller;
  readonly #key: string;
  readonly #sent: Sent[] = [];
  #commands = 0;

  constructor(client: Caller, connection: Connection, name: string) {
    this.name = name;
    this.connection = connection;
    this.#client = client;
    this.#key = `${OF_REDIS}impatient/${name}`;
    connection.replies = [];
  }

  /** The number of commands that have no reply. */
  get unanswered(): number {
    return this.#commands - this.connection.replies.length;
  }

  /** Sends `count` commands or transactions in one packet. */
  send(mixture: readonly Kind[], count: number): void {
    const { dice } = this.#client;
    const commands: Words[] = [];
    for (let left = count; left > 0; left--) {
      const [kind, mark] = [dice.pick(mixture), `<${this.name}.${this.#sent.length}>`];
      commands.push(...commandsOf(kind, this.#key, mark, dice));
      this.#sent.push({ kind, mark, replyAt: this.#commands + commands.length - 1 });
    }
    this.#commands += commands.length;
    this.connection.write(commands);
  }

  describe(): string {
    const { replies } = this.connection;
    const lines = this.#sent.map(
      ({ kind, replyAt }, at) => `${at} ${kind} ${brief(replies[replyAt] ?? '').slice(0, 60)}`,
    );
    return `pipeline ${this.name}: ${lines.join(', ')}`;
  }

  lastWriteIn(writes: readonly Write[]): Write | undefined {
    return writes.findLast(({ key, isCollection }) => key === this.#key && !isCollection);
  }

  /** Checks that what has run is a beginning of what was sent, and agrees with the replies. */
  problem({ writes, heard, mayBeFull }: Evidence): string | undefined {
    const value = this.lastWriteIn(writes)?.value ?? '';
    let length = 0;
    let missing: string | undefined;
    for (const { kind, mark, replyAt } of this.#sent) {
      const reply = this.connection.replies[replyAt];
      const outcome = this.#client.judge(reply).kind;
      const error = errorIn(reply ?? null);
      const isWrite = WRITES.some((one) => one === kind);
      const isPublished = kind === 'publish' && (heard.has(mark) || outcome === 'done');
      const hasRun = isWrite ? value.startsWith(mark, length) : isPublished;
      const what = `the ${kind} ${mark}`;
      if (hasRun && missing !== undefined) return `${what} has run without ${missing}`;
      if (isWrite && hasRun) length += mark.length;
      if (isWrite && outcome === (hasRun ? 'refused' : 'done'))
        return `${what} has ${hasRun ? '' : 'not '}run, and got ${brief(reply!)}`;
      const isRight = isWrite || kind === 'read' ? lastOf(reply) === length : error === undefined;
      if (outcome === 'done' && !isRight) return `${what} got ${brief(reply!)} at length ${length}`;
      // A script or transaction without a reply may have been refused for its length.
      const mayBeOwn =
        outcome === 'unknown' ? mayBeFull || kind !== 'write' : OWN_ERROR.test(error ?? '');
      if (isWrite && !hasRun && !mayBeOwn) missing ??= what;
    }
    if (length === value.length) return undefined;
    return `${value.slice(length)} has run twice or out of order`;
  }
}

function commandsOf(kind: Kind, key: string, mark: string, dice: Dice): readonly Words[] {
  switch (kind) {
    case 'write':
      return [['APPEND', key, mark]];
    case 'script':
      return [['EVAL', SCRIPT, 1, key, 'APPEND', mark]];
    case 'transaction':
      return [['MULTI'], dice.pick([['PING'], ['STRLEN', key]]), ['APPEND', key, mark], ['EXEC']];
    case 'read':
      return [['STRLEN', key]];
    case 'publish':
      return [['PUBLISH', CHANNEL, mark]];
    case 'interrupt':
      return dice.pick<readonly Words[]>([
        [['WATCH', key], ['UNWATCH']],
        [['SCAN', 0, 'COUNT', 1]],
        [['KEYS', key]],
        // With tiny thresholds, this reply is sent in slices.
        [
          ['RPUSH', `${key}/list`, ...Array<string>(20).fill('x'.repeat(60))],
          ['LRANGE', `${key}/list`, 0, -1],
        ],
        [['BLPOP', `${key}/empty`, 0.001]],
        [['CLIENT', 'INFO']],
      ]);
  }
}

function lastOf(reply: Reply | undefined): Reply | undefined {
  return Array.isArray(reply) ? reply.at(-1) : reply;
}
