import { MAX_VALUE_BYTES } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import type { Backend, Command } from '../backend.js';
import { matchesGlob } from '../commands/glob.js';
import { CommandTable } from '../commands/table.js';
import { SYNTAX_ERROR } from '../protocol/errors.js';
import { errorMessage, mapReply, OK, textReply } from '../protocol/replies.js';
import { type Answer, Task, type TaskWork } from './answers.js';
import type { Client } from './client.js';
import { normalizeFlags } from './event-flags.js';
import { type PortCommand, portCommand } from './port-command.js';
import { refuseLong } from './subscriptions.js';

const EVENTS = 'notify-keyspace-events';
const UNKNOWN_FLAG = "Invalid event class character. Use 'Ag$lshzxeKEtmdn'.";

/** `CONFIG` and what follows it. */
export const CONFIG_COMMAND: PortCommand = {
  ...portCommand('config', -2, () => SYNTAX_ERROR),
  subcommands: new CommandTable([
    portCommand('get', -3, getSettings),
    portCommand('set', -4, changeSettings),
    portCommand('resetstat', 2, () => OK),
  ]),
};

/** What tools ask for, in the words of Redis. */
function settingsOf({ eventFlags, limits }: Backend): Readonly<Record<string, string>> {
  return {
    appendfsync: 'always',
    appendonly: 'yes',
    databases: '1',
    ...(limits && { maxclients: `${limits.clients}` }),
    maxmemory: '0',
    ...(limits && { 'maxmemory-clients': `${limits.clientBytes}` }),
    'maxmemory-policy': 'noeviction',
    [EVENTS]: eventFlags,
    'proto-max-bulk-len': `${MAX_VALUE_BYTES}`,
    save: '',
    timeout: '0',
  };
}

function getSettings(words: Command, client: Client): Answer {
  const patterns = words.slice(2);
  return refuseLong('patterns', patterns) ?? new Task(listSettings(patterns, client));
}

function* listSettings(patterns: Command, client: Client): TaskWork {
  const all = Object.entries(settingsOf(client.port.backend));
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

function changeSettings(words: Command, client: Client): Answer {
  if (words.length % 2 !== 0) return SYNTAX_ERROR;
  const { backend } = client.port;
  const settings = settingsOf(backend);
  let flags: string | undefined;
  for (let at = 2; at < words.length; at += 2) {
    const name = latin1(words[at]!).toLowerCase();
    if (settings[name] === undefined) {
      return errorMessage(`ERR Unknown option or number of arguments for CONFIG SET - '${name}'`);
    }
    const value = latin1(words[at + 1]!);
    if (name === EVENTS) {
      const normalized = normalizeFlags(value);
      if (normalized === undefined) return failed(name, UNKNOWN_FLAG);
      flags = normalized;
    } else if (value !== settings[name]) {
      return failed(name, "can't set immutable config");
    }
  }
  return async () => {
    if (flags === undefined) return OK;
    // Another node may have changed them a moment ago.
    await backend.catchUp?.();
    if (flags !== backend.eventFlags) await backend.setEventFlags(flags, client.caller!);
    return OK;
  };
}

function failed(name: string, reason: string): Uint8Array {
  return errorMessage(`ERR CONFIG SET failed (possibly related to argument '${name}') - ${reason}`);
}
