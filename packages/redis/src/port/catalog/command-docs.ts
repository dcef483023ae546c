import type { Protocol } from '../../backend.js';
import { VERSION } from '../../protocol/redis-version.js';
import { arrayReply, mapReply, setReply, statusReply, textReply } from '../../protocol/replies.js';
import type { Listed } from './command-list.js';
import { syntaxOf } from './command-syntax.js';

interface Argument {
  readonly name: string;
  readonly type: 'key' | 'string' | 'pure-token' | 'block' | 'oneof';
  readonly flags: string[];
  readonly parts?: readonly Argument[];
}

/** By category: the group in `help` of redis-cli, and what its commands work on. */
const GROUPS: Readonly<Record<string, readonly [group: string, subject: string]>> = {
  keyspace: ['generic', 'keys'],
  bitmap: ['bitmap', 'the bits of strings'],
  connection: ['connection', 'connections'],
  geo: ['geo', 'places in sorted sets'],
  hash: ['hash', 'hashes'],
  hyperloglog: ['hyperloglog', 'HyperLogLog counters'],
  list: ['list', 'lists'],
  pubsub: ['pubsub', 'channels'],
  scripting: ['scripting', 'Lua scripts'],
  set: ['set', 'sets'],
  sortedset: ['sorted-set', 'sorted sets'],
  stream: ['stream', 'streams'],
  string: ['string', 'strings'],
  transaction: ['transactions', 'transactions'],
};
const COMPLEXITY = 'O(log N) for each key or member that it visits, beside copying its bytes';

/** Returns what `COMMAND DOCS` says of one command. redis-cli makes its hints from it. */
export function docsOf({ name, categories, subcommands }: Listed, protocol: Protocol): Uint8Array {
  const topic = name.startsWith('sort') ? 'keyspace' : categories.find((one) => one in GROUPS);
  const [group, subject] = GROUPS[topic ?? ''] ?? ['server', 'the server'];
  const isRead = categories.includes('read');
  const isOnKeys = isRead || categories.includes('write');
  const verb = isRead ? 'Reads' : isOnKeys ? 'Changes' : 'Concerns';
  const fields = ['summary', `${verb} ${subject}.`, 'since', VERSION, 'group', group];
  if (isOnKeys && name !== 'lcs') fields.push('complexity', COMPLEXITY);
  const items = fields.map(textReply);
  const parts = parseSequence(syntaxOf(name).match(/[[\]()|]|\.\.\.|[^[\]()|. ]+/g) ?? []);
  if (parts.length > 0) items.push(textReply('arguments'), argumentsReply(parts, protocol));
  if (subcommands.length > 0) {
    const docs = subcommands.flatMap((one) => [textReply(one.name), docsOf(one, protocol)]);
    items.push(textReply('subcommands'), mapReply(docs, protocol));
  }
  return mapReply(items, protocol);
}

/** Parses the tokens up to the end of one alternative. */
function parseSequence(tokens: string[]): readonly Argument[] {
  const parts: Argument[] = [];
  while (tokens.length > 0 && !'])|'.includes(tokens[0]!)) {
    const token = tokens.shift()!;
    if (token === '...') parts.at(-1)!.flags.push('multiple');
    else parts.push(token === '[' || token === '(' ? parseChoices(tokens) : wordOf(token));
    if (token === '[') parts.at(-1)!.flags.push('optional');
  }
  return parts;
}

/** Parses the alternatives up to and including the closing bracket. */
function parseChoices(tokens: string[]): Argument {
  const choices: Argument[] = [];
  do choices.push(join('block', parseSequence(tokens)));
  while (tokens.shift() === '|');
  return join('oneof', choices);
}

function join(type: Argument['type'], parts: readonly Argument[]): Argument {
  return parts.length === 1 ? parts[0]! : { name: type, type, flags: [], parts };
}

function wordOf(name: string): Argument {
  if (name === name.toUpperCase()) return { name, type: 'pure-token', flags: [] };
  return { name, type: /^(key|source|destination)$/.test(name) ? 'key' : 'string', flags: [] };
}

function argumentsReply(all: readonly Argument[], protocol: Protocol): Uint8Array {
  const replies = all.map(({ name, type, flags, parts }) => {
    const items = ['name', name.toLowerCase(), 'type', type].map(textReply);
    if (type === 'pure-token') items.push(textReply('token'), textReply(name));
    if (flags.length > 0)
      items.push(textReply('flags'), setReply(flags.map(statusReply), protocol));
    if (parts !== undefined) items.push(textReply('arguments'), argumentsReply(parts, protocol));
    return mapReply(items, protocol);
  });
  return arrayReply(replies);
}
