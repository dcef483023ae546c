import { VERSION as DLE_VERSION } from '@dle/common/internal';
import type { Command } from '../../backend.js';
import { lastSave } from '../../commands/info.js';
import { CommandTable } from '../../commands/table.js';
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../../protocol/errors.js';
import { parseInteger } from '../../protocol/integers.js';
import {
  arrayReply,
  EMPTY_ARRAY,
  errorMessage,
  integerReply,
  mapReply,
  OK,
  statusReply,
  textReply,
  verbatimReply,
} from '../../protocol/replies.js';
import { isWord } from '../../protocol/words.js';
import { nameIn } from '../catalog/command-list.js';
import type { PortClient } from '../client.js';
import { waitForDisks, waitForReplicas } from '../keys/replica-wait.js';
import { type PortCommand, portCommand } from '../port-command.js';
import { info } from './port-info.js';

/** This error has no advice, because programs match its whole text to detect a single server. */
const NO_CLUSTER = errorMessage('ERR This instance has cluster support disabled');
const CLUSTER_HELP = errorMessage(
  'ERR dle has no cluster mode: each node takes all keys. Connect to one, or use them as sentinels',
);
const NO_REPLICA = errorMessage(
  'ERR dle is no replica of a Redis: copy the data with dle import-redis, or use dle member add',
);
const NO_MIGRATE = errorMessage('ERR dle does not connect to other servers: use DUMP and RESTORE');
const SAVING = statusReply('Background saving started');
const REWRITING = statusReply('Background append only file rewriting started');
const NO_EVENTS = 'dle records no latency events. See SLOWLOG GET, and the metrics of the node.\n';
const MASTER = 'master';

/** The commands with which clients ask about the server and its cluster. */
export const SERVER_COMMANDS: readonly PortCommand[] = [
  portCommand('info', -1, info),
  portCommand('wait', 3, waitForReplicas),
  portCommand('waitaof', 4, waitForDisks),
  portCommand('lastsave', 1, () => integerReply(lastSave())),
  // These commands have nothing to do: every acknowledged write is on disk, and compaction is
  // automatic.
  portCommand('save', 1, () => OK),
  portCommand('bgsave', -1, saveInBackground),
  portCommand('bgrewriteaof', 1, () => REWRITING),
  portCommand('replicaof', 3, follow),
  portCommand('slaveof', 3, follow),
  portCommand('migrate', -6, () => NO_MIGRATE),
  portCommand('lolwut', -1, showVersion),
  portCommand('role', 1, () => arrayReply([textReply(MASTER), integerReply(0), EMPTY_ARRAY])),
  portCommand('cluster', -2, (words) => (isWord(words[1]!, 'help') ? CLUSTER_HELP : NO_CLUSTER)),
  portCommand('asking', 1, () => NO_CLUSTER),
  portCommand('readonly', 1, () => NO_CLUSTER),
  portCommand('readwrite', 1, () => NO_CLUSTER),
  // GUI tools call these commands. dle has no modules and no latency monitor.
  {
    ...portCommand('module', -2, () => SYNTAX_ERROR),
    subcommands: new CommandTable([portCommand('list', 2, () => EMPTY_ARRAY)]),
  },
  {
    ...portCommand('latency', -2, () => SYNTAX_ERROR),
    subcommands: new CommandTable([
      portCommand('latest', 2, () => EMPTY_ARRAY),
      portCommand('doctor', 2, (_words, { protocol }) => verbatimReply(NO_EVENTS, protocol)),
      portCommand('graph', 3, () => errorMessage(`ERR No samples available: ${NO_EVENTS.trim()}`)),
      portCommand('histogram', -2, (words, client) => () => histograms(words, client)),
      portCommand('history', 3, () => EMPTY_ARRAY),
      portCommand('reset', -2, () => integerReply(0)),
    ]),
  },
  {
    ...portCommand('function', -2, () => SYNTAX_ERROR),
    // dle has no Redis functions. The test suite of Redis begins with `FUNCTION FLUSH`.
    subcommands: new CommandTable([
      portCommand('flush', -2, () => OK),
      portCommand('list', -2, () => EMPTY_ARRAY),
    ]),
  },
];

/** Answers `LATENCY HISTOGRAM`. Each bucket counts the calls up to its bound in microseconds. */
function histograms(words: Command, { port, protocol }: PortClient): Uint8Array {
  const asked = new Set(words.slice(2).map(nameIn));
  const items = [...port.totals.byCommand].flatMap(([name, { calls, buckets }]) => {
    const isAsked = asked.size === 0 || asked.has(name) || asked.has(name.split('|')[0]!);
    if (calls === 0 || !isAsked) return [];
    let sum = 0;
    const pairs = [...buckets].flatMap((count, bits) => {
      sum += count;
      return count === 0 ? [] : [2 ** bits, sum].map(integerReply);
    });
    const fields = [textReply('calls'), integerReply(calls), textReply('histogram_usec')];
    return [textReply(name), mapReply([...fields, mapReply(pairs, protocol)], protocol)];
  });
  return mapReply(items, protocol);
}

function saveInBackground(words: Command): Uint8Array {
  const isKnown = words.length === 1 || (words.length === 2 && isWord(words[1]!, 'schedule'));
  return isKnown ? SAVING : SYNTAX_ERROR;
}

function follow(words: Command): Uint8Array {
  return isWord(words[1]!, 'no') && isWord(words[2]!, 'one') ? OK : NO_REPLICA;
}

/** Answers `LOLWUT` with the version only, as Redis does for a version without artwork. */
function showVersion(words: Command, { protocol, port }: PortClient): Uint8Array {
  const { redisVersion } = port.backend;
  const hasVersion = words.length > 2 && isWord(words[1]!, 'version');
  if (hasVersion && Number.isNaN(parseInteger(words[2]!))) return NOT_AN_INTEGER;
  return verbatimReply(`dle ${DLE_VERSION}, as Redis ver. ${redisVersion}\n`, protocol);
}
