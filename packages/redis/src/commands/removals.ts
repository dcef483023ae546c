import { latin1 } from '@dle/common/internal';
import type { Command, Cover, Step } from '../backend.js';
import type { Collection } from '../collections/collection.js';
import type { Adding, RemovalLog, StoredString } from '../keyspace.js';
import type { StepMessages } from '../protocol/messages.js';
import { stringsIn } from '../protocol/split-array.js';
import { isWord } from '../protocol/words.js';
import { covers } from './cover.js';
import { addBack, isPopCommand } from './give-back.js';
import { memberOf } from './sets/member-keys.js';
import { memberIn, scoreIn } from './sorted-sets/members.js';
import { CommandTable } from './table.js';

/** The commands that remove elements without returning them. */
const REMOVING = new CommandTable(
  ['del', 'unlink', 'lrem', 'ltrim', 'srem', 'zrem']
    .concat('zremrangebylex', 'zremrangebyrank', 'zremrangebyscore')
    .map((name) => ({ name })),
);

function isRemoval([name]: Command): boolean {
  return isPopCommand(name!) || REMOVING.find(name!) !== undefined;
}

function isScript([name]: Command): boolean {
  return isWord(name!, 'evalsha') || isWord(name!, 'eval');
}

/** Whether the step is a script or transaction that can turn out to be a pop. See `Removals`. */
export function mayPop({ commands, isTransaction }: Step): boolean {
  return commands.some(isScript) || (isTransaction && commands.some(isRemoval));
}

/** The keys on which a step runs. */
export interface RemovedFrom {
  readonly database: number;
  /** Unlike a read of the client, this needs no permission, and counts in no statistics. */
  peek(key: Uint8Array): Pick<StoredString, 'collection' | 'expiresAt'> | undefined;
}

/** Elements that have left a key one after the other, and that one command can add back. */
interface Run {
  readonly database: number;
  readonly key: Uint8Array;
  readonly adding: Adding;
  readonly expiresAt: number | undefined;
  readonly elements: string[];
  /** For a sorted set, the score of each element. */
  readonly scores: number[];
}

/**
 * Records what the commands of a script or transaction remove. Such a step counts as a pop if its
 * only writes remove elements from covered lists, sets and sorted sets, and if its
 * reply holds all of those elements.
 */
export class Removals implements RemovalLog {
  readonly #keyspace: RemovedFrom;
  readonly #cover: Cover;
  /** Undefined once the step cannot be a pop. */
  #runs: Run[] | undefined = [];
  /** The size of what the commands of the step have returned, less that of the removed ranges. */
  #readBytes = 0;

  constructor(keyspace: RemovedFrom, cover: Cover) {
    this.#keyspace = keyspace;
    this.#cover = cover;
  }

  begin(words: Command, isWrite: boolean): void {
    if (this.#runs === undefined || !isWrite || isRemoval(words) || isScript(words)) return;
    // A message changes no key.
    if (!isWord(words[0]!, 'publish') && !isWord(words[0]!, 'spublish')) this.#runs = undefined;
  }

  end(replyBytes: number): void {
    this.#readBytes += replyBytes;
  }

  element(key: Uint8Array, adding: Adding, element: string, score?: number): void {
    const run = this.#runOf(key, adding);
    run?.elements.push(element);
    if (score !== undefined) run?.scores.push(score);
  }

  /**
   * Unless the command returns the elements, the reply of the step can hold them only if an earlier
   * command has returned them. That bounds the work for a large range.
   */
  range(
    key: Uint8Array,
    { type, items }: Collection,
    start: number,
    count: number,
    isReturned: boolean,
    isTail = false,
  ): void {
    if (count <= 0 || this.#runs === undefined) return;
    const at = type === 'set' ? items.first() : items.seekRank(isTail ? start + count - 1 : start);
    for (let left = count; left > 0 && this.#runs !== undefined; left--) {
      const element = type === 'list' ? at.value : (type === 'set' ? memberOf : memberIn)(at.key);
      if (type === 'zset') this.element(key, 'zadd', element, scoreIn(at.key));
      else this.element(key, type === 'set' ? 'sadd' : isTail ? 'rpush' : 'lpush', element);
      if (!isReturned) this.#readBytes -= element.length + 1;
      if (this.#readBytes < 0) this.#runs = undefined;
      if (left > 1) isTail ? at.previous() : at.next();
    }
  }

  whole(key: Uint8Array): void {
    const stored = this.#runs && this.#keyspace.peek(key);
    if (stored === undefined) return;
    const { collection } = stored;
    if (collection === undefined || collection.type === 'hash' || collection.type === 'stream')
      this.#runs = undefined;
    else this.range(key, collection, 0, collection.items.size, false);
  }

  /** Returns the step that undoes the removals, or undefined if they are not a pop. */
  undo(reply: Uint8Array): { readonly step: Step; readonly elements: number } | undefined {
    const runs = this.#runs;
    if (runs === undefined || runs.length === 0) return undefined;
    const held = new Set(stringsIn(reply).map(latin1));
    if (!runs.every(({ elements }) => elements.every((one) => held.has(one)))) return undefined;
    const { database } = runs.at(-1)!;
    const commands: Command[] = [];
    let [selected, elements] = [database, 0];
    for (const run of runs.toReversed()) {
      if (run.database !== selected) commands.push(['select', `${run.database}`].map(wordOf));
      selected = run.database;
      elements += run.elements.length;
      commands.push(commandOf(run));
    }
    const isTransaction = commands.length > 1;
    return { step: { commands, isTransaction, watches: [], database }, elements };
  }

  /** Notes the keys from which a step with an `undo` has taken elements. */
  noteKeys(messages: StepMessages): void {
    for (const { key } of this.#runs!) messages.addReceipt(key);
    // A port that covers only prefixes may be too old for this note, and has no use for it.
    if (this.#cover.atMostOnce && this.#runs!.some(({ adding }) => adding === 'zadd'))
      messages.addScheduled();
  }

  #runOf(key: Uint8Array, adding: Adding): Run | undefined {
    const keyspace = this.#keyspace;
    const { database } = keyspace;
    const last = this.#runs?.at(-1);
    if (last?.adding === adding && last.database === database) {
      if (last.key === key || Buffer.compare(last.key, key) === 0) return last;
    }
    if (!covers(this.#cover, key, adding)) this.#runs = undefined;
    if (this.#runs === undefined) return undefined;
    const { expiresAt } = keyspace.peek(key)!;
    // The words of a script may be reused after its command.
    const run = { database, key: new Uint8Array(key), adding, expiresAt, elements: [], scores: [] };
    this.#runs.push(run);
    return run;
  }
}

function wordOf(text: string): Uint8Array {
  return Buffer.from(text, 'latin1');
}

function commandOf({ key, adding, expiresAt, elements, scores }: Run): Command {
  const items = elements.flatMap((element, at) =>
    adding === 'zadd' ? [element, `${scores[at]}`.replace('Infinity', 'inf')] : element,
  );
  const expiry = expiresAt === undefined ? undefined : wordOf(`${BigInt(Math.ceil(expiresAt))}`);
  return addBack(key, adding, items.map(wordOf), expiry);
}
