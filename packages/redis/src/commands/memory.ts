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
import { isWord } from '../protocol/words.js';
import { hasArity, type KeyCommand, NO_KEYS, read } from './command.js';
import { memoryOfProcess } from './info.js';
import { CommandTable } from './table.js';

/** What a record has beside its key and value. */
const RECORD_BYTES = 36;
/** Asking the operating system takes as long as copying so many bytes. */
export const SYSTEM_CALL_WORK: number = 64 * 1024;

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
  read('usage', -3, NO_KEYS, usage),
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
  const { used, peak } = memoryOfProcess();
  const items = [
    [textReply('peak.allocated'), integerReply(peak)],
    [textReply('total.allocated'), integerReply(used)],
  ];
  return mapReply(items.flat(), protocol);
}
