import { VERSION as DLE_VERSION } from '@dle/common/internal';
import type { Command } from '../backend.js';
import { lastSave } from '../commands/info.js';
import { CommandTable } from '../commands/table.js';
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../protocol/errors.js';
import { parseInteger } from '../protocol/integers.js';
import { VERSION } from '../protocol/redis-version.js';
import {
  arrayReply,
  EMPTY_ARRAY,
  errorMessage,
  integerReply,
  OK,
  textReply,
  verbatimReply,
} from '../protocol/replies.js';
import { isWord } from '../protocol/words.js';
import type { PortClient } from './client.js';
import { type PortCommand, portCommand } from './port-command.js';
import { info } from './port-info.js';

const NO_CLUSTER = errorMessage('ERR This instance has cluster support disabled');
const BAD_TIMEOUT = errorMessage('ERR timeout is not an integer or out of range');
const NEGATIVE_TIMEOUT = errorMessage('ERR timeout is negative');
const NOT_0_OR_1 = errorMessage('ERR value is out of range, value must between 0 and 1');
const NOT_POSITIVE = errorMessage('ERR value is out of range, must be positive');
const MASTER = 'master';

/** What clients ask about the server and its cluster. */
export const SERVER_COMMANDS: readonly PortCommand[] = [
  portCommand('info', -1, info),
  portCommand('wait', 3, waitForReplicas),
  portCommand('waitaof', 4, waitForDisks),
  portCommand('lastsave', 1, () => integerReply(lastSave())),
  portCommand('lolwut', -1, showVersion),
  portCommand('role', 1, () => arrayReply([textReply(MASTER), integerReply(0), EMPTY_ARRAY])),
  portCommand('cluster', -2, () => NO_CLUSTER),
  portCommand('asking', 1, () => NO_CLUSTER),
  portCommand('readonly', 1, () => NO_CLUSTER),
  portCommand('readwrite', 1, () => NO_CLUSTER),
  // Tools show these beside the keys. There are no modules, and no latency monitor.
  {
    ...portCommand('module', -2, () => SYNTAX_ERROR),
    subcommands: new CommandTable([portCommand('list', 2, () => EMPTY_ARRAY)]),
  },
  {
    ...portCommand('latency', -2, () => SYNTAX_ERROR),
    subcommands: new CommandTable([
      portCommand('latest', 2, () => EMPTY_ARRAY),
      portCommand('history', 3, () => EMPTY_ARRAY),
      portCommand('reset', -2, () => integerReply(0)),
    ]),
  },
  {
    ...portCommand('function', -2, () => SYNTAX_ERROR),
    // There are none. The tests of Redis begin with it.
    subcommands: new CommandTable([
      portCommand('flush', -2, () => OK),
      portCommand('list', -2, () => EMPTY_ARRAY),
    ]),
  },
];

/** A write has its reply only when a majority has it, so there is nothing to wait for. */
function waitForReplicas(words: Command, { port }: PortClient): Uint8Array {
  if (Number.isNaN(parseInteger(words[1]!))) return NOT_AN_INTEGER;
  return refusalOfTimeout(words[2]!) ?? integerReply(port.backend.replicas ?? 0);
}

/** That majority has also flushed it to disk. */
function waitForDisks(words: Command, { port }: PortClient): Uint8Array {
  const local = parseInteger(words[1]!);
  if (Number.isNaN(local)) return NOT_AN_INTEGER;
  if (local !== 0 && local !== 1) return NOT_0_OR_1;
  if (!(parseInteger(words[2]!) >= 0)) return NOT_POSITIVE;
  const disks = [1, port.backend.replicas ?? 0];
  return refusalOfTimeout(words[3]!) ?? arrayReply(disks.map(integerReply));
}

function refusalOfTimeout(word: Uint8Array): Uint8Array | undefined {
  const timeoutMs = parseInteger(word);
  if (Number.isNaN(timeoutMs)) return BAD_TIMEOUT;
  return timeoutMs < 0 ? NEGATIVE_TIMEOUT : undefined;
}

/** Without the art, as Redis answers for a version that has none. */
function showVersion(words: Command, { protocol }: PortClient): Uint8Array {
  const hasVersion = words.length > 2 && isWord(words[1]!, 'version');
  if (hasVersion && Number.isNaN(parseInteger(words[2]!))) return NOT_AN_INTEGER;
  return verbatimReply(`dle ${DLE_VERSION}, as Redis ver. ${VERSION}\n`, protocol);
}
