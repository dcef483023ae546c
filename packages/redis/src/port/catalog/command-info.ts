import type { Command, Protocol } from '../../backend.js';
import { type CommandFacts, NO_KEYS } from '../../commands/command.js';
import { hasMovableKeys } from '../../commands/command-keys.js';
import {
  arrayReply,
  integerReply,
  mapReply,
  setReply,
  statusReply,
  textReply,
} from '../../protocol/replies.js';
import { BEFORE_KEYS } from '../port-command.js';
import type { Listed } from './command-list.js';
import { flagsOfKey } from './key-flags.js';

/** How a client of a Redis Cluster sends a command, and how it joins the replies. */
const POLICIES: readonly (readonly [RegExp, string, string?])[] = [
  [/^dbsize$/, 'all_shards', 'agg_sum'],
  [/^(flushall|flushdb|ping)$/, 'all_shards', 'all_succeeded'],
  [/^(info|randomkey)$/, 'all_shards', 'special'],
  [/^keys$/, 'all_shards'],
  [/^(del|exists|touch|unlink)$/, 'multi_shard', 'agg_sum'],
  [/^mget$/, 'multi_shard'],
  [/^mset$/, 'multi_shard', 'all_succeeded'],
  [/^script\|(flush|load)$/, 'all_nodes', 'all_succeeded'],
];

/** Returns what `COMMAND INFO` says of one command. */
export function infoOf(command: Listed, protocol: Protocol): Uint8Array {
  const { name, facts, categories, subcommands } = command;
  const flags = subcommands.length > 0 ? [] : facts.flags.filter((flag) => flag !== BEFORE_KEYS);
  if (categories.includes('pubsub')) flags.push('pubsub');
  if (hasMovableKeys(facts)) flags.push('movablekeys');
  const [, request, response] = POLICIES.find(([names]) => names.test(name)) ?? [];
  const tips = [request && `request_policy:${request}`, response && `response_policy:${response}`];
  const set = (items: readonly Uint8Array[]): Uint8Array => setReply(items, protocol);
  return arrayReply([
    textReply(name),
    integerReply(facts.arity),
    set(flags.map(statusReply)),
    ...facts.keys.map(integerReply),
    set(categories.map((category) => statusReply(`@${category}`))),
    set(tips.filter((tip) => tip !== undefined).map(textReply)),
    set(subcommands.length > 0 ? [] : keySpecsOf(command, protocol)),
    arrayReply(subcommands.map((subcommand) => infoOf(subcommand, protocol))),
  ]);
}

/** For keys without fixed positions, `unknown` makes a client ask with `COMMAND GETKEYS`. */
function keySpecsOf({ name, facts }: Listed, protocol: Protocol): readonly Uint8Array[] {
  const isMovable = hasMovableKeys(facts);
  if (!isMovable && facts.keys === NO_KEYS) return [];
  const map = (fields: Readonly<Record<string, Uint8Array | number>>): Uint8Array => {
    const items = Object.entries(fields).flatMap(([field, value]) => [
      textReply(field),
      typeof value === 'number' ? integerReply(value) : value,
    ]);
    return mapReply(items, protocol);
  };
  const way = (type: string, spec: Readonly<Record<string, number>>): Uint8Array =>
    map({ type: textReply(isMovable ? 'unknown' : type), spec: map(isMovable ? {} : spec) });
  const [first, last, keystep] = facts.keys;
  const words: Command = name.split('|').map((word) => Buffer.from(word));
  const whole: CommandFacts = { ...facts, name: name.split('|')[0]! };
  // The two keys of a command such as `LMOVE` have different flags.
  const isPair = !isMovable && last === first + 1;
  return (isPair ? [0, 1] : [0]).map((at) =>
    map({
      flags: setReply(flagsOfKey(whole, words, at).map(statusReply), protocol),
      begin_search: way('index', { index: first + at }),
      find_keys: way('range', { lastkey: Math.min(last, 0), keystep, limit: 0 }),
    }),
  );
}
