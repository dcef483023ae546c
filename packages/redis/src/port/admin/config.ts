import { latin1 } from '@dle/common/internal';
import { type Command, DATABASES } from '../../backend.js';
import { matchesGlob } from '../../commands/glob.js';
import { CommandTable } from '../../commands/table.js';
import { adviceFor } from '../../protocol/advice.js';
import { SYNTAX_ERROR } from '../../protocol/errors.js';
import { parseInteger } from '../../protocol/integers.js';
import { errorMessage, mapReply, OK, textReply } from '../../protocol/replies.js';
import { MAX_STRING_BYTES } from '../../strings/content.js';
import type { Answer, PortWork } from '../answers.js';
import type { PortClient, PortState } from '../client.js';
import { peerRequest } from '../peer-request-words.js';
import { type PortCommand, portCommand } from '../port-command.js';
import { normalizeFlags, shownFlags } from '../pubsub/event-flags.js';
import { refuseLong } from '../pubsub/subscriptions.js';

const EVENTS = 'notify-keyspace-events';
const SLOWER_THAN = 'slowlog-log-slower-than';
const SLOW_CALLS = 'slowlog-max-len';
const TRACKED_KEYS = 'tracking-table-max-keys';
/** The settings with a number that take effect, with their lowest values. */
const LOWEST: Readonly<Record<string, number>> = {
  [SLOWER_THAN]: -1,
  [SLOW_CALLS]: 0,
  [TRACKED_KEYS]: 0,
};
/** In Redis, this time stops no script. So a value up to the node's limit needs no change. */
const SCRIPT_TIMES = ['busy-reply-threshold', 'lua-time-limit'];
const NO_FILE = errorMessage('ERR The server is running without a config file');
const NO_INTEGER = "argument couldn't be parsed into an integer";
const UNKNOWN_FLAG = "Invalid event class character. Use 'Ag$lshzxeKEtmdn'.";

/** Lowering the limit of the tracking table evicts this many keys. Later reads evict the rest. */
const EVICTED_AT_ONCE = 1_000;

const CATCH_UP = peerRequest('catchUp', []);

/** Redis has these settings for its encodings. Tools set them, and here they change nothing. */
const ENCODINGS: Readonly<Record<string, string>> = {
  'hash-max-listpack-entries': '512',
  'hash-max-listpack-value': '64',
  'hll-sparse-max-bytes': '3000',
  'list-compress-depth': '0',
  'list-max-listpack-size': '-2',
  'set-max-intset-entries': '512',
  'set-max-listpack-entries': '128',
  'set-max-listpack-value': '64',
  'stream-node-max-bytes': '4096',
  'stream-node-max-entries': '100',
  'zset-max-listpack-entries': '128',
  'zset-max-listpack-value': '64',
};

/** The command `CONFIG` with its subcommands. */
export const CONFIG_COMMAND: PortCommand = {
  ...portCommand('config', -2, () => SYNTAX_ERROR),
  subcommands: new CommandTable([
    portCommand('get', -3, getSettings),
    portCommand('set', -4, changeSettings),
    portCommand('resetstat', 2, resetStats),
    portCommand('rewrite', 2, () => NO_FILE),
  ]),
};

/** Returns the settings that tools ask for, under their Redis names. */
function settingsOf({
  backend,
  encodings,
  slowLog,
  tracking,
}: PortState): Readonly<Record<string, string>> {
  const { eventFlags, limits, stepTimeoutMs } = backend;
  const ofScripts = stepTimeoutMs === undefined ? [] : SCRIPT_TIMES;
  const ofEncodings = Object.entries(ENCODINGS).flatMap(([name, first]) =>
    [name, name.replace(/^(hash|list|zset)-max-listpack/, '$1-max-ziplist')].map((alias) => [
      alias,
      encodings.get(name) ?? first,
    ]),
  );
  return {
    ...Object.fromEntries(ofEncodings),
    ...Object.fromEntries(ofScripts.map((name) => [name, `${stepTimeoutMs}`])),
    appendfsync: 'always',
    appendonly: 'yes',
    'cluster-enabled': 'no',
    databases: `${DATABASES}`,
    hz: '10',
    'latency-monitor-threshold': '0',
    ...(limits && { maxclients: `${limits.clients}` }),
    maxmemory: '0',
    ...(limits && { 'maxmemory-clients': `${limits.clientBytes}` }),
    'maxmemory-policy': 'noeviction',
    [EVENTS]: shownFlags(eventFlags),
    port: `${backend.endpoints().own.port}`,
    'proto-max-bulk-len': `${MAX_STRING_BYTES}`,
    replicaof: '',
    save: '',
    slaveof: '',
    [SLOWER_THAN]: `${slowLog.thresholdMicros}`,
    [SLOW_CALLS]: `${slowLog.maxLength}`,
    timeout: '0',
    [TRACKED_KEYS]: `${tracking.maxKeys}`,
  };
}

function getSettings(words: Command, client: PortClient): Answer {
  const patterns = words.slice(2);
  return refuseLong('patterns', patterns) ?? listSettings(patterns, client);
}

function* listSettings(patterns: Command, client: PortClient): PortWork {
  const all = Object.entries(settingsOf(client.port));
  const names = all.map(([name]) => Buffer.from(name));
  const found = new Set<number>();
  for (const word of patterns) {
    const pattern = Buffer.from(latin1(word).toLowerCase(), 'latin1');
    for (const [at, name] of names.entries()) if (matchesGlob(pattern, name)) found.add(at);
    yield;
  }
  const items = all.filter((_, at) => found.has(at)).flat();
  return mapReply(items.map(textReply), client.protocol);
}

function changeSettings(words: Command, client: PortClient): Answer {
  if (words.length % 2 !== 0) return SYNTAX_ERROR;
  const { backend, encodings } = client.port;
  const settings = settingsOf(client.port);
  const changed = new Map<string, string>();
  const numbers = new Map<string, number>();
  const named = new Set<string>();
  let flags: string | undefined;
  for (let at = 2; at < words.length; at += 2) {
    const name = latin1(words[at]!).toLowerCase();
    if (!Object.hasOwn(settings, name)) {
      return errorMessage(
        advised(`ERR Unknown option or number of arguments for CONFIG SET - '${name}'`, name),
      );
    }
    const value = latin1(words[at + 1]!);
    const encoding = name.replace('ziplist', 'listpack');
    if (named.has(name)) return failed(name, 'duplicate parameter');
    named.add(name);
    if (Object.hasOwn(ENCODINGS, encoding)) {
      if (Number.isNaN(parseInteger(words[at + 1]!))) return failed(name, NO_INTEGER);
      changed.set(encoding, value);
    } else if (Object.hasOwn(LOWEST, name)) {
      const number = parseInteger(words[at + 1]!);
      if (Number.isNaN(number)) return failed(name, NO_INTEGER);
      if (number < LOWEST[name]!) return failed(name, `argument must be at least ${LOWEST[name]}`);
      numbers.set(name, number);
    } else if (SCRIPT_TIMES.includes(name)) {
      const ms = parseInteger(words[at + 1]!);
      if (Number.isNaN(ms)) return failed(name, NO_INTEGER);
      if (ms < 0 || ms > backend.stepTimeoutMs!) {
        return failed(
          name,
          `argument must be between 0 and ${settings[name]} inclusive. For more, raise --step-timeout-ms`,
        );
      }
    } else if (name === EVENTS) {
      const normalized = normalizeFlags(value);
      if (normalized === undefined) return failed(name, UNKNOWN_FLAG);
      flags = normalized;
    } else if (value !== settings[name]) {
      return failed(name, advised("can't set immutable config", name));
    }
  }
  return async () => {
    if (numbers.size > 0) await setNumbers(numbers, client);
    for (const [name, value] of changed) encodings.set(name, value);
    if (flags === undefined) return OK;
    // The node catches up first, because another node may have just changed the flags.
    await backend.catchUp();
    if (flags === backend.eventFlags) return OK;
    // All nodes catch up before the change, so that earlier events follow the old flags, and again
    // after it, so that the new flags apply at once.
    await backend.ask(CATCH_UP);
    await backend.setEventFlags(flags, client.caller!);
    await Promise.all([backend.catchUp(), backend.ask(CATCH_UP)]);
    return OK;
  };
}

/** Applies the settings of the slow log at all running nodes, and that of tracking at this node. */
async function setNumbers(numbers: ReadonlyMap<string, number>, client: PortClient): Promise<void> {
  const { backend, slowLog, tracking } = client.port;
  backend.requireAdmin(client.caller!);
  tracking.maxKeys = numbers.get(TRACKED_KEYS) ?? tracking.maxKeys;
  tracking.evict(EVICTED_AT_ONCE);
  const request = { thresholdMicros: numbers.get(SLOWER_THAN), maxLength: numbers.get(SLOW_CALLS) };
  await slowLog.askAll(request, (words) => backend.ask(words));
}

function resetStats(_words: Command, { port }: PortClient): Answer {
  return () => {
    port.totals.reset();
    port.backend.resetStats();
    return OK;
  };
}

function advised(error: string, setting: string): string {
  return `${error} ${adviceFor(`config|${setting}`)}`.trimEnd();
}

function failed(name: string, reason: string): Uint8Array {
  return errorMessage(`ERR CONFIG SET failed (possibly related to argument '${name}') - ${reason}`);
}
