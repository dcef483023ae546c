import { isDeepStrictEqual } from 'node:util';
import type { Client } from '@dle/client';
import { latin1 } from '@dle/common/internal';
import { EXACT } from '../checks/system-records.js';
import type { OwnedType } from '../plan.js';
import { brief, Caller, type Outcome, type RedisRun } from './caller.js';
import { errorIn, type Reply } from './connection.js';
import {
  type Command,
  drawKeyCommand,
  drawMemberCommand,
  type Keys,
  overwrite,
  readAll,
  remove,
  transaction,
} from './owned-commands.js';
import { drawStringCommand, readString } from './owned-strings.js';

/** Each command of unknown outcome multiplies the states. After so many, the owner takes new keys. */
const MOST_UNKNOWN = 3;

interface State {
  readonly keys: Keys;
  /** The commands of unknown outcome that have not taken effect. */
  readonly pending: readonly Command[];
}

/** All states that two keys of one client can have, after the replies so far. */
class KeyModel {
  readonly names: readonly [string, string];
  /** Number of commands of unknown outcome. */
  unknown = 0;
  /** Each key with each text that it may have had. */
  readonly texts = new Set<string>();
  #states: readonly State[] = [{ keys: {}, pending: [] }];

  constructor(prefix: string) {
    this.names = [`${prefix}a`, `${prefix}b`];
  }

  get likely(): Keys {
    return this.#states[0]!.keys;
  }

  /** Returns a problem if no state explains the reply. */
  note(command: Command, outcome: Outcome): string | undefined {
    if (outcome.kind !== 'done') {
      if (outcome.kind === 'refused' || command.isRead) return undefined;
      this.unknown++;
      this.#states = this.#states.map((one) => ({ ...one, pending: [...one.pending, command] }));
      return undefined;
    }
    const reply = withShortErrors(withSortedFields(command.sent, outcome.reply));
    const states = this.#reachable().flatMap(({ keys, pending }) => {
      const [expected, after] = command.run(keys);
      return isDeepStrictEqual(expected, reply) ? [{ keys: after, pending }] : [];
    });
    if (states.length > 0) {
      this.#states = states;
      return undefined;
    }
    const [expected] = command.run(this.likely);
    return `${brief(command.sent)} got ${brief(outcome.reply)}, and not ${brief(expected)}`;
  }

  /** Adds the states after pending commands and expiries, in any order. */
  #reachable(): State[] {
    const states: State[] = [];
    const visit = (state: State): void => {
      if (states.some((known) => this.#isSame(known, state))) return;
      states.push(state);
      const { keys, pending } = state;
      for (const name of this.names) this.texts.add(`${name} ${keys[name]?.text}`);
      for (const late of pending) {
        visit({ keys: late.run(keys)[1], pending: pending.filter((one) => one !== late) });
      }
      for (const name of this.names) {
        if (keys[name]?.expires) visit({ keys: { ...keys, [name]: undefined }, pending });
      }
    };
    for (const state of this.#states) visit(state);
    return states;
  }

  #isSame(one: State, other: State): boolean {
    return (
      one.pending.length === other.pending.length &&
      one.pending.every((command, at) => command === other.pending[at]) &&
      this.names.every((name) => isDeepStrictEqual(one.keys[name], other.keys[name]))
    );
  }
}

/** A client that has its keys to itself, and compares each reply with a model. */
export class Owner {
  readonly #run: RedisRun;
  readonly #type: OwnedType;
  readonly #database: number;
  readonly #caller: Caller;
  readonly #models: KeyModel[] = [];
  /** Each key with each value that a watch of dle has reported for it. */
  readonly #watched = new Set<string>();
  readonly #stopping = new AbortController();
  #hasFailed = false;

  constructor(run: RedisRun, type: OwnedType, number: number) {
    this.#run = run;
    this.#type = type;
    this.#database = run.dice.pick(type === 'string' ? [0, 0, 0, 0, 1] : [0, 0, 1, 15]);
    this.#caller = new Caller(run, `${type}${number}`, this.#database);
  }

  async work(): Promise<void> {
    if (this.#isReadByDle) void this.#watch();
    while (!this.#run.isCalm && !this.#hasFailed) {
      const model = new KeyModel(`${EXACT}${this.#caller.name}/${this.#models.length}`);
      this.#models.push(model);
      while (!this.#run.isCalm && !this.#hasFailed && model.unknown < MOST_UNKNOWN) {
        await this.#step(model);
        // A watch needs several changes of a string before it can go back to an earlier one.
        await this.#caller.rest(this.#isReadByDle ? 0.2 : 1);
      }
    }
  }

  async audit(): Promise<void> {
    this.#stopping.abort();
    for (const model of this.#hasFailed ? [] : this.#models) {
      for (const key of model.names) {
        const command = this.#readAll(key);
        const reply = await this.#caller.insist(command.sent[0]!);
        this.#note(model, command, { kind: 'done', reply });
        this.#run.cluster.coverage.count('redis: collection compared');
      }
    }
    for (const change of this.#hasFailed ? [] : this.#watched) {
      if (this.#models.some(({ texts }) => texts.has(change))) continue;
      this.#caller.complain(`a watch has reported ${brief(change)}, which never was so`);
    }
    if (this.#isReadByDle) await this.#watchEndedString();
    this.#caller.close();
  }

  /** A late watch skips the new expiry of a deleted string, and rebuilds its changed value. */
  async #watchEndedString(): Promise<void> {
    const caller = this.#caller;
    const [key, text] = [`${EXACT}${caller.name}/ended`, 'v'.repeat(1_100)];
    await caller.withClient(`watch ${key}`, async (client) => {
      const after = (await client.entry(key)).asOf;
      await caller.insist(['SET', key, text]);
      await caller.insist(['EXPIRE', key, 100_000]);
      await caller.insist(['SETRANGE', key, 0, 'w']);
      await caller.insist(['DEL', key]);
      const until = (await client.entry(key)).asOf;
      // A command can have run twice.
      const seen = new Set<string | undefined>();
      for await (const { changes } of client.watch({ key }, { after, until })) {
        for (const { value } of changes) seen.add(value && latin1(value));
      }
      const isRight = isDeepStrictEqual([...seen], [text, `w${text.slice(1)}`, undefined]);
      if (!isRight) caller.complain(`a late watch of ${key} got ${brief([...seen].map(String))}`);
      return null;
    });
  }

  /** Clients of dle see the strings of database 0, which nodes assemble from their pages. */
  get #isReadByDle(): boolean {
    return this.#type === 'string' && this.#database === 0;
  }

  /** Some watches go back to an earlier revision, whose value the node has to rebuild. */
  async #watch(): Promise<void> {
    const { signal } = this.#stopping;
    const { dice, name } = this.#caller;
    const prefix = `${EXACT}${name}/`;
    const revisions = [0];
    while (!signal.aborted) {
      const from = dice.chance(0.7) ? { after: dice.pick(revisions.slice(-5)) } : {};
      await this.#caller.withClient(`watch ${prefix}`, async (client) => {
        for await (const { changes, revision } of client.watch({ prefix }, { signal, ...from })) {
          for (const { key, value } of changes) {
            this.#watched.add(`${latin1(key)} ${value && latin1(value)}`);
            this.#run.cluster.coverage.count('redis: string watched');
          }
          if (revision <= revisions.at(-1)!) continue;
          revisions.push(revision);
          if (dice.chance(0.3)) break;
        }
        return null;
      });
      await this.#caller.rest(4);
    }
  }

  #readAll(key: string): Command {
    return this.#type === 'string' ? readString(key) : readAll(this.#type, key);
  }

  async #step(model: KeyModel): Promise<void> {
    const caller = this.#caller;
    const { dice } = caller;
    if (this.#database === 0 && dice.chance(0.08)) {
      const key = dice.pick(model.names);
      const put = (client: Client): Promise<Reply> => client.put(key, 'text').then(() => 'OK');
      this.#note(model, overwrite(key), await caller.withClient(`put ${key}`, put));
      return;
    }
    if (this.#isReadByDle && dice.chance(0.15)) {
      const [key, read] = [dice.pick(model.names), dice.pick([byGet, byRange])];
      const outcome = await caller.withClient(`read ${key}`, (client) => read(client, key));
      this.#note(model, readString(key), outcome);
      return;
    }
    let keys = model.likely;
    const commands = Array.from({ length: dice.pick([1, 1, 2, 5]) }, () => {
      const command = this.#draw(keys, model.names);
      keys = command.run(keys)[1];
      return command;
    });
    const command = commands.length === 1 ? commands[0]! : transaction(commands);
    this.#note(model, command, await caller.send(command.sent));
  }

  #draw(keys: Keys, [first, second]: KeyModel['names']): Command {
    const { dice } = this.#caller;
    const [key, other] = dice.chance(0.5) ? [first, second] : [second, first];
    const value = keys[key];
    const type = this.#type;
    if (type !== 'string' && value?.text !== undefined && dice.chance(0.7)) return remove(key);
    if (dice.chance(0.1)) return this.#readAll(key);
    if (dice.chance(value === undefined ? 0.05 : 0.4)) return drawKeyCommand(dice, key, other);
    if (type === 'string') return drawStringCommand(this.#caller, key, value?.text);
    return drawMemberCommand(this.#caller, type, key, value?.items ?? []);
  }

  #note(model: KeyModel, command: Command, outcome: Outcome): void {
    const problem = model.note(command, outcome);
    if (problem === undefined) return;
    this.#hasFailed = true;
    this.#caller.complain(problem);
  }
}

async function byGet(client: Client, key: string): Promise<Reply> {
  const value = await client.get(key);
  return value === undefined ? null : latin1(value);
}

async function byRange(client: Client, key: string): Promise<Reply> {
  for await (const { value } of client.range({ prefix: key })) return latin1(value!);
  return null;
}

/** The model sorts the fields of a hash. A small hash has them in the order of their insertion. */
function withSortedFields(sent: Command['sent'], reply: Reply): Reply {
  if (!Array.isArray(reply)) return reply;
  const name = sent[0]?.[0];
  if (name === 'MULTI') return reply.map((one, at) => withSortedFields(sent.slice(at + 1), one));
  if (name !== 'HGETALL') return reply;
  const pairs = reply.flatMap((_, at) => (at % 2 === 0 ? [reply.slice(at, at + 2)] : []));
  return pairs.sort(([one], [other]) => (String(one) < String(other) ? -1 : 1)).flat();
}

/** Keeps only the first word of each error. */
function withShortErrors(reply: Reply): Reply {
  if (Array.isArray(reply)) return reply.map(withShortErrors);
  const error = errorIn(reply)?.split(' ', 1)[0];
  return error === undefined ? reply : { error };
}
