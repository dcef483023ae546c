import { DleError } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import type { Command, Protocol } from '../backend.js';
import type { Keyspace } from '../keyspace.js';
import { NOT_AN_INTEGER, unknownSubcommand, wrongArity } from '../protocol/errors.js';
import { parseInteger } from '../protocol/integers.js';
import {
  arrayReply,
  errorMessage,
  integerReply,
  OK,
  statusReply,
  textReply,
} from '../protocol/replies.js';
import { isWord } from '../protocol/words.js';
import { compiled } from '../scripts/compiled.js';
import { compileScript, runScript, type Script } from '../scripts/interpreter.js';
import { sha1, sha1Work } from '../scripts/sha1.js';
import { Refusal, unsupported } from './access.js';
import { hasArity, type KeyCommand, NO_KEYS, read, write } from './command.js';
import { inDatabase } from './databases.js';
import { NOT_IN_SCRIPT, ScriptCalls } from './script-calls.js';
import { CommandTable } from './table.js';

const SHA_LENGTH = 40;
const NO_SCRIPT = new Refusal(errorMessage('NOSCRIPT No matching script. Please use EVAL.'));
const TOO_MANY_KEYS = errorMessage("ERR Number of keys can't be greater than number of args");
const NEGATIVE_KEYS = errorMessage("ERR Number of keys can't be negative");
const WRITES = errorMessage('ERR Can not execute a script with write flag using *_ro command.');
const WRONG_FLUSH = errorMessage('ERR SCRIPT FLUSH only support SYNC|ASYNC option');
const NO_DEBUGGER = errorMessage('ERR dle has no debugger for scripts: use redis.log');
export const NOT_BUSY: Uint8Array = errorMessage('NOTBUSY No scripts in execution right now.');

/** Finds the script that a word stands for. @throws Refusal */
type Find = (word: Uint8Array, keyspace: Keyspace) => Script;

/** Returns `EVAL` and its kind. `commands` returns the commands on keys, which scripts call. */
export function scriptCommands(commands: () => CommandTable<KeyCommand>): readonly KeyCommand[] {
  const evaluate =
    (find: Find, isReadOnly: boolean) =>
    (words: Command, keyspace: Keyspace, protocol: Protocol): Uint8Array => {
      const count = parseInteger(words[2]!);
      if (Number.isNaN(count)) return NOT_AN_INTEGER;
      if (count > words.length - 3) return TOO_MANY_KEYS;
      if (count < 0) return NEGATIVE_KEYS;
      const script = find(words[1]!, keyspace);
      if (isReadOnly && script.writes === true) return WRITES;
      const host = new ScriptCalls(commands(), keyspace, script.writes ?? !isReadOnly);
      const [keys, args] = [words.slice(3, 3 + count), words.slice(3 + count)];
      keyspace.beginScript?.();
      try {
        // A `SELECT` of the script ends with it.
        return inDatabase(keyspace, keyspace.database ?? 0, () =>
          runScript(script, { keys, args, host, keyspace, protocol }),
        );
      } finally {
        keyspace.endScript?.();
      }
    };
  // A script may use keys that it has not declared.
  return [
    write('eval', -3, NO_KEYS, evaluate(bySource, false)),
    write('evalsha', -3, NO_KEYS, evaluate(bySha, false)),
    read('eval_ro', -3, NO_KEYS, evaluate(bySource, true)),
    read('evalsha_ro', -3, NO_KEYS, evaluate(bySha, true)),
    { ...write('script', -2, NO_KEYS, runSubcommand), subcommands: SUBCOMMANDS },
  ].map((row) => ({ ...row, flags: [NOT_IN_SCRIPT, ...(row.isWrite ? [] : row.flags)] }));
}

function stored(keyspace: Keyspace, sha: string): Uint8Array | undefined {
  if (keyspace.script === undefined) throw unsupported('scripts');
  return keyspace.script(sha);
}

/** Returns whether the keyspace has the script now. */
function store(keyspace: Keyspace, sha: string, source: Uint8Array, isLoaded: boolean): boolean {
  const isStored = stored(keyspace, sha) !== undefined;
  return keyspace.putScript?.(sha, source, isLoaded, isStored) ?? isStored;
}

/** @throws Refusal if the source is wrong */
function compile(source: Uint8Array, keyspace: Keyspace, knownSha?: string): Script {
  if (knownSha === undefined) keyspace.spend?.(sha1Work(source.length));
  const sha = knownSha ?? sha1(source);
  const cached = compiled.get(sha, keyspace.now);
  if (cached !== undefined && cached.redisVersion === keyspace.redisVersion) return cached;
  const script = compileScript(sha, source, keyspace);
  if (script instanceof Uint8Array) throw new Refusal(script);
  compiled.set(sha, script, 1_024 + script.bytes, keyspace.now);
  return script;
}

/** A script that finds no room in the keyspace runs all the same. */
function bySource(source: Uint8Array, keyspace: Keyspace): Script {
  const script = compile(source, keyspace);
  store(keyspace, script.sha, source, false);
  return script;
}

function bySha(word: Uint8Array, keyspace: Keyspace): Script {
  const sha = shaIn(word);
  if (sha === undefined) throw NO_SCRIPT;
  const source = stored(keyspace, sha);
  if (source === undefined) throw NO_SCRIPT;
  keyspace.putScript?.(sha, source, false, true);
  return compile(source, keyspace, sha);
}

function shaIn(word: Uint8Array): string | undefined {
  const sha = word.length === SHA_LENGTH ? latin1(word).toLowerCase() : '';
  return /^[0-9a-f]+$/.test(sha) ? sha : undefined;
}

const SUBCOMMANDS: CommandTable<KeyCommand> = new CommandTable([
  read('debug', 3, NO_KEYS, (words) => (isWord(words[2]!, 'no') ? OK : NO_DEBUGGER)),
  read('exists', -3, NO_KEYS, exists),
  write('flush', -2, NO_KEYS, flush),
  // In a transaction, where no script runs at the same time. Otherwise the port answers.
  read('kill', 2, NO_KEYS, () => NOT_BUSY),
  write('load', 3, NO_KEYS, load),
  read('help', 2, NO_KEYS, help),
]);

function runSubcommand(words: Command, keyspace: Keyspace, protocol: Protocol): Uint8Array {
  const found = SUBCOMMANDS.find(words[1]!);
  if (found === undefined) return unknownSubcommand('script', words[1]!);
  if (!hasArity(found, words)) return wrongArity(`script|${found.name}`);
  return found.run(words, keyspace, protocol);
}

function exists(words: Command, keyspace: Keyspace): Uint8Array {
  const found = words.slice(2).map((word) => {
    const sha = shaIn(word);
    return integerReply(sha !== undefined && stored(keyspace, sha) !== undefined ? 1 : 0);
  });
  return arrayReply(found);
}

function flush(words: Command, keyspace: Keyspace): Uint8Array {
  const mode = words[2];
  const isKnown = mode === undefined || isWord(mode, 'sync') || isWord(mode, 'async');
  if (!isKnown || words.length > 3) return WRONG_FLUSH;
  if (keyspace.clearScripts === undefined) throw unsupported('scripts');
  keyspace.clearScripts();
  return OK;
}

function load(words: Command, keyspace: Keyspace): Uint8Array {
  const { sha } = compile(words[2]!, keyspace);
  if (store(keyspace, sha, words[2]!, true)) return textReply(sha);
  const message =
    'the script is too long, or there are too many scripts: run it with EVAL, or SCRIPT FLUSH first';
  throw new DleError('DLE_LIMIT', message);
}

function help(): Uint8Array {
  const names = SUBCOMMANDS.rows.map(({ name }) => name.toUpperCase());
  return arrayReply(
    ['SCRIPT <subcommand> [<arg> ...]. Subcommands are:', ...names].map(statusReply),
  );
}
