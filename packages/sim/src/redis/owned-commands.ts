import type { Dice } from '@dle/common/testing';
import type { OwnedType } from '../plan.js';
import type { Caller } from './caller.js';
import type { Reply, Words } from './connection.js';

type CollectionType = Exclude<OwnedType, 'string'>;

/** A member with its value or score, in the order of the type. A list has no values. */
type Item = readonly [member: string, value: string];

interface Value {
  /** A collection has items, and a string has a text. */
  readonly items?: readonly Item[];
  readonly text?: string;
  readonly expires: boolean;
}

/** The keys that exist. */
export type Keys = Readonly<Record<string, Value | undefined>>;

/** A command, with what it does to a model of the keys. */
export interface Command {
  /** One command, or those of a transaction. */
  readonly sent: readonly Words[];
  readonly isRead?: boolean;
  /** Errors are given by their first word. */
  readonly run: (keys: Keys) => readonly [Reply, Keys];
}

/** What a command does to the items of a collection. It returns no items if it only reads. */
type Effect = (items: readonly Item[]) => readonly [Reply, (readonly Item[])?];

/** One command adds at most so many members: more pages than one entry frees. */
const MOST_ADDED = 60;
const MAX_TTL_MS = 2_000;

/** Returns the command that reads a whole collection. */
export function readAll(type: CollectionType, key: string): Command {
  if (type === 'list') return read(['LRANGE', key, 0, -1], (items) => [items.map(memberOf)]);
  const words = type === 'hash' ? ['HGETALL', key] : ['ZRANGE', key, 0, -1, 'WITHSCORES'];
  return read(words, (items) => [items.flat()]);
}

/** Returns a command on the members of `key`, which probably has the items `known`. */
export function drawMemberCommand(
  caller: Caller,
  type: CollectionType,
  key: string,
  known: readonly Item[],
): Command {
  const { dice } = caller;
  const count = dice.pick([MOST_ADDED, dice.between(1, MOST_ADDED), dice.between(1, 4)]);
  const anyMember = (): string =>
    known.length > 0 && dice.chance(0.7) ? memberOf(dice.pick(known)) : caller.newMember();
  const isAdding = dice.chance(known.length < MOST_ADDED ? 0.7 : 0.2);
  if (isAdding) {
    const added = Array.from({ length: count }, (): Item => {
      const member = type !== 'list' && dice.chance(0.3) ? anyMember() : caller.newMember();
      return [member, `${dice.between(0, 99)}`];
    });
    return type === 'list' ? push(key, added, dice.chance(0.5)) : add(type, key, added);
  }
  const from = dice.between(0, known.length);
  const draw = { hash: drawOfHash, list: drawOfList, zset: drawOfSortedSet }[type];
  return draw({ dice, key, known, from, count, member: anyMember() });
}

/** Returns a command on `key` as a whole. */
export function drawKeyCommand(dice: Dice, key: string, other: string): Command {
  const ttlMs = dice.magnitude(MAX_TTL_MS);
  const expiring = (keys: Keys, expires: boolean): Keys => ({
    ...keys,
    [key]: keys[key] && { ...keys[key], expires },
  });
  const copy: Command = {
    sent: [['COPY', key, other, 'REPLACE']],
    run: (keys) => (keys[key] ? [1, { ...keys, [other]: keys[key] }] : [0, keys]),
  };
  const rename: Command = {
    sent: [['RENAME', key, other]],
    run: (keys) =>
      keys[key]
        ? ['OK', { ...keys, [key]: undefined, [other]: keys[key] }]
        : [{ error: 'ERR' }, keys],
  };
  const expire: Command = {
    sent: [['PEXPIRE', key, ttlMs]],
    run: (keys) => [keys[key] ? 1 : 0, expiring(keys, true)],
  };
  return dice.pick<Command>([
    copy,
    copy,
    rename,
    rename,
    remove(key),
    remove(key),
    overwrite(key),
    expire,
    expire,
    expire,
    {
      sent: [['PERSIST', key]],
      run: (keys) => [keys[key]?.expires ? 1 : 0, expiring(keys, false)],
    },
  ]);
}

/** The changes of a transaction are one entry, in which a collection may move and end. */
export function transaction(commands: readonly Command[]): Command {
  const run: Command['run'] = (before) => {
    let keys = before;
    const replies = commands.map((command) => {
      const [reply, after] = command.run(keys);
      keys = after;
      return reply;
    });
    return [replies, keys];
  };
  return { sent: [['MULTI'], ...commands.flatMap(({ sent }) => sent), ['EXEC']], run };
}

export function remove(key: string): Command {
  return {
    sent: [['DEL', key]],
    run: (keys) => [keys[key] ? 1 : 0, { ...keys, [key]: undefined }],
  };
}

export function overwrite(key: string): Command {
  const text = { text: 'text', expires: false };
  return { sent: [['SET', key, 'text']], run: (keys) => ['OK', { ...keys, [key]: text }] };
}

interface Choices {
  readonly dice: Dice;
  readonly key: string;
  readonly known: readonly Item[];
  /** A range of ranks. */
  readonly from: number;
  readonly count: number;
  readonly member: string;
}

function drawOfHash({ dice, key, known, from, count, member }: Choices): Command {
  const fields = [member, ...known.slice(from, from + count).map(memberOf)];
  return dice.pick([
    write(['HDEL', key, ...fields], (items) =>
      without(items, (at) => fields.includes(items[at]![0])),
    ),
    read(['HGET', key, member], (items) => [items.find(([one]) => one === member)?.[1] ?? null]),
    read(['HLEN', key], (items) => [items.length]),
  ]);
}

function drawOfList({ dice, key, from, count, member }: Choices): Command {
  return dice.pick([
    write(['LPOP', key, count], (items) => [
      items.length === 0 ? null : items.slice(0, count).map(memberOf),
      items.slice(count),
    ]),
    write(['RPOP', key], (items) => [items.at(-1)?.[0] ?? null, items.slice(0, -1)]),
    write(['LREM', key, 0, member], (items) => without(items, (at) => items[at]![0] === member)),
    write(['LTRIM', key, from, from + count], (items) => [
      'OK',
      items.slice(from, from + count + 1),
    ]),
    read(['LINDEX', key, from], (items) => [items[from]?.[0] ?? null]),
  ]);
}

function drawOfSortedSet({ dice, key, from, count, member }: Choices): Command {
  const last = from + count - 1;
  return dice.pick([
    write(['ZPOPMIN', key, count], (items) => [items.slice(0, count).flat(), items.slice(count)]),
    write(['ZREMRANGEBYRANK', key, from, last], (items) =>
      without(items, (at) => at >= from && at <= last),
    ),
    read(['ZRANK', key, member], (items) => {
      const rank = items.findIndex(([one]) => one === member);
      return [rank < 0 ? null : rank];
    }),
  ]);
}

function push(key: string, added: readonly Item[], isLeft: boolean): Command {
  return write([isLeft ? 'LPUSH' : 'RPUSH', key, ...added.map(memberOf)], (items) => [
    items.length + added.length,
    isLeft ? [...added.toReversed(), ...items] : [...items, ...added],
  ]);
}

function add(type: 'hash' | 'zset', key: string, added: readonly Item[]): Command {
  const isHash = type === 'hash';
  const words = added.flatMap((item) => (isHash ? item : item.toReversed()));
  return write([isHash ? 'HSET' : 'ZADD', key, ...words], (items) => {
    const all = [...new Map([...items, ...added])];
    all.sort((a, b) => (isHash ? 0 : Number(a[1]) - Number(b[1])) || (a[0] < b[0] ? -1 : 1));
    return [all.length - items.length, all];
  });
}

function without(items: readonly Item[], isRemoved: (at: number) => boolean): ReturnType<Effect> {
  const kept = items.filter((_, at) => !isRemoved(at));
  return [items.length - kept.length, kept];
}

function read(words: Words, effect: Effect): Command {
  return { ...write(words, effect), isRead: true };
}

/** The key is the first argument. An empty collection is no key. */
function write(words: Words, effect: Effect): Command {
  const key = words[1]!;
  const run: Command['run'] = (keys) => {
    const { items, expires } = keys[key] ?? { items: [], expires: false };
    if (items === undefined) return [{ error: 'WRONGTYPE' }, keys];
    const [reply, after = items] = effect(items);
    return [reply, { ...keys, [key]: after.length === 0 ? undefined : { items: after, expires } }];
  };
  return { sent: [words], run };
}

function memberOf([member]: Item): string {
  return member;
}
