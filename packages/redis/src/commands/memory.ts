import { residentBytes } from '@dle/common/internal';
import type { Command } from '../backend.js';
import type { Keyspace } from '../keyspace.js';
import { printDouble } from '../protocol/doubles.js';
import { BAD_INTEGER, BAD_SYNTAX } from '../protocol/errors.js';
import { parseInteger } from '../protocol/integers.js';
import { REPLIED, type Receiver, type Replied } from '../protocol/receiver.js';
import { isWord } from '../protocol/words.js';
import { compiled } from '../scripts/compiled.js';
import { storedSize } from '../stored-size.js';
import { type KeyCommand, NO_KEYS, read } from './command.js';
import { memoryOfProcess } from './info.js';
import { SECOND_WORD, withSubcommands } from './subcommands.js';

/** The work of asking the operating system for the memory, as a number of copied bytes. */
export const SYSTEM_CALL_WORK: number = 64 * 1024;

const STARTUP_BYTES = residentBytes();
/** The fields of `MEMORY STATS` that are always 0, because dle keeps its data on disk. */
const UNUSED =
  'replication.backlog clients.slaves cluster.links aof.buffer functions.caches dataset.bytes ' +
  'keys.bytes-per-key allocator-rss.bytes fragmentation.bytes';

const NO_REPORT = 'dle keeps its data on disk. See dle status, and the metrics of the node.\n';
const HELP = [
  'USAGE <key> [SAMPLES <count>]',
  '    About the size of the key and its value on disk, in bytes.',
  'STATS',
  '    The resident memory of the node, now and at its peak.',
  'DOCTOR, MALLOC-STATS, PURGE',
  '    Accepted, without effect.',
  'HELP',
  '    This text.',
];

const report: KeyCommand['run'] = (_words, _keyspace, to) => to.verbatim(NO_REPORT, 'txt');

const SUBCOMMANDS = [
  read('usage', -3, SECOND_WORD, usage),
  read('stats', 2, NO_KEYS, stats),
  read('doctor', 2, NO_KEYS, report),
  read('malloc-stats', 2, NO_KEYS, report),
  read('purge', 2, NO_KEYS, (_words, _keyspace, to) => to.ok()),
];

export const MEMORY_COMMAND: KeyCommand = withSubcommands(read, 'memory', SUBCOMMANDS, HELP);

function usage(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  for (let at = 3; at < words.length; at += 2) {
    if (!isWord(words[at]!, 'samples') || at + 1 === words.length) throw BAD_SYNTAX;
    const samples = parseInteger(words[at + 1]!);
    if (!(samples >= 0)) throw samples < 0 ? BAD_SYNTAX : BAD_INTEGER;
  }
  const key = words[2]!;
  const found = keyspace.get(key);
  return found === undefined ? to.null() : to.integer(memoryUsageOf(key, found));
}

/** Returns the bytes that a key takes in the store. It reads no page. */
function memoryUsageOf(
  key: Uint8Array,
  found: Pick<NonNullable<ReturnType<Keyspace['get']>>, 'value' | 'collection' | 'paged'>,
): number {
  const { collection, paged } = found;
  const bytes = paged?.storedBytes ?? found.value.length + (collection?.bytes ?? 0);
  const pageCount = (paged ?? collection)?.pageCount ?? 0;
  return storedSize(key.length + bytes, pageCount);
}

function stats(_words: Command, keyspace: Keyspace, to: Receiver): Replied {
  keyspace.spend(SYSTEM_CALL_WORK);
  return giveMemoryStats(to);
}

/** Replies to `MEMORY STATS`. The `allocator` fields describe the JavaScript heap. */
export function giveMemoryStats(to: Receiver, more: Record<string, number> = {}): Replied {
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
  to.map(Object.keys(integers).length + Object.keys(ratios).length);
  for (const [name, value] of Object.entries(integers)) {
    to.text(name);
    to.integer(value);
  }
  for (const [name, value] of Object.entries(ratios)) {
    to.text(name);
    to.double(printDouble(value));
  }
  return REPLIED;
}
