import type { Command, Protocol } from '../backend.js';
import type { Keyspace } from '../keyspace.js';
import { NOT_AN_INTEGER, SYNTAX_ERROR, unknownSubcommand, wrongArity } from '../protocol/errors.js';
import { parseInteger } from '../protocol/integers.js';
import {
  arrayReply,
  integerReply,
  mapReply,
  nullReply,
  OK,
  statusReply,
  textReply,
  verbatimReply,
} from '../protocol/replies.js';
import { replyOf } from '../protocol/reply-list.js';
import { isWord } from '../protocol/words.js';
import { compiled } from '../scripts/compiled.js';
import { hasArity, type KeyCommand, NO_KEYS, read } from './command.js';
import { memoryOfProcess } from './info.js';
import { scoreText } from './sorted-sets/scores.js';
import { CommandTable } from './table.js';

/** What a record has beside its key and value. */
const RECORD_BYTES = 36;
/** Asking the operating system takes as long as copying so many bytes. */
export const SYSTEM_CALL_WORK: number = 64 * 1024;

const STARTUP_BYTES = process.memoryUsage.rss();
/** The fields of `MEMORY STATS` that are 0. The data is on disk. */
const UNUSED =
  'replication.backlog clients.slaves cluster.links aof.buffer functions.caches dataset.bytes ' +
  'keys.bytes-per-key allocator-rss.bytes fragmentation.bytes';

const NO_REPORT = 'dle keeps its data on disk. See dle status, and the metrics of the node.\n';
const HELP = [
  'MEMORY <subcommand> [<arg> ...]. Subcommands are:',
  'USAGE <key> [SAMPLES <count>]',
  '    About the size of the key and its value on disk, in bytes.',
  'STATS',
  '    The resident memory of the node, now and at its peak.',
  'DOCTOR, MALLOC-STATS, PURGE',
  '    Accepted, without effect.',
  'HELP',
  '    This text.',
];

const report: KeyCommand['run'] = (_words, _keyspace, protocol) =>
  verbatimReply(NO_REPORT, protocol);

const SUBCOMMANDS = new CommandTable([
  read('usage', -3, [2, 2, 1], usage),
  read('stats', 2, NO_KEYS, stats),
  read('doctor', 2, NO_KEYS, report),
  read('malloc-stats', 2, NO_KEYS, report),
  read('purge', 2, NO_KEYS, () => OK),
  read('help', 2, NO_KEYS, () => arrayReply(HELP.map(statusReply))),
]);

export const MEMORY_COMMAND: KeyCommand = {
  ...read(
    'memory',
    -2,
    [2, 2, 1],
    (words, keyspace, protocol) =>
      checkSubcommand(words) ?? SUBCOMMANDS.find(words[1]!)!.run(words, keyspace, protocol),
  ),
  checkSubcommand,
  subcommands: SUBCOMMANDS,
};

function checkSubcommand(words: Command): Uint8Array | undefined {
  const found = SUBCOMMANDS.find(words[1]!);
  if (found === undefined) return unknownSubcommand('memory', words[1]!);
  return hasArity(found, words) ? undefined : wrongArity(`memory|${found.name}`);
}

function usage(words: Command, keyspace: Keyspace, protocol: Protocol): Uint8Array {
  for (let at = 3; at < words.length; at += 2) {
    if (!isWord(words[at]!, 'samples') || at + 1 === words.length) return SYNTAX_ERROR;
    const samples = parseInteger(words[at + 1]!);
    if (!(samples >= 0)) return samples < 0 ? SYNTAX_ERROR : NOT_AN_INTEGER;
  }
  const key = words[2]!;
  const found = keyspace.get(key);
  if (found === undefined) return nullReply(protocol);
  const { value, collection, paged } = found;
  const bytes = paged?.storedBytes ?? value.length + (collection?.bytes ?? 0);
  const pageCount = (paged ?? collection)?.pageCount ?? 0;
  return integerReply((1 + pageCount) * RECORD_BYTES + key.length + bytes);
}

function stats(_words: Command, keyspace: Keyspace, protocol: Protocol): Uint8Array {
  keyspace.spend?.(SYSTEM_CALL_WORK);
  return memoryStats(protocol);
}

/** Returns the reply of `MEMORY STATS`. The allocator is the heap of JavaScript. */
export function memoryStats(protocol: Protocol, more: Record<string, number> = {}): Uint8Array {
  const { used, peak } = memoryOfProcess();
  const { heapUsed, heapTotal } = process.memoryUsage();
  const integers = {
    'peak.allocated': peak,
    'total.allocated': used,
    'startup.allocated': STARTUP_BYTES,
    'overhead.total': used,
    ...Object.fromEntries(UNUSED.split(' ').map((name) => [name, 0])),
    ...more,
    'lua.caches': compiled.size,
    'allocator.allocated': heapUsed,
    'allocator.active': heapTotal,
    'allocator.resident': heapTotal,
    'allocator-fragmentation.bytes': heapTotal - heapUsed,
    'rss-overhead.bytes': used - heapTotal,
  };
  const ratios = {
    'dataset.percentage': 0,
    'peak.percentage': (100 * used) / peak,
    'allocator-fragmentation.ratio': heapTotal / heapUsed,
    'allocator-rss.ratio': 1,
    'rss-overhead.ratio': used / heapTotal,
    fragmentation: 1,
  };
  const items = [
    ...Object.entries(integers).map(([name, value]) => [textReply(name), integerReply(value)]),
    ...Object.entries(ratios).map(([name, value]) => [
      textReply(name),
      replyOf(scoreText(value, protocol)),
    ]),
  ];
  return mapReply(items.flat(), protocol);
}
