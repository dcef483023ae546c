import { DleError } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import type { Command } from '../backend.js';
import type { Keyspace } from '../keyspace.js';
import {
  BAD_INTEGER,
  Refusal,
  refusal,
  unknownSubcommand,
  wrongArity,
} from '../protocol/errors.js';
import { parseInteger } from '../protocol/integers.js';
import { giveLines, REPLIED, type Receiver, type Replied } from '../protocol/receiver.js';
import { isWord } from '../protocol/words.js';
import { compiled } from '../scripts/compiled.js';
import { compileScript, runScript, type Script } from '../scripts/interpreter.js';
import { sha1, sha1Work } from '../scripts/sha1.js';
import { hasArity, type KeyCommand, NO_KEYS, read, refusing, write } from './command.js';
import { inDatabase } from './databases.js';
import { NOT_IN_SCRIPT, ScriptCalls } from './script-calls.js';
import { CommandTable } from './table.js';

const SHA_LENGTH = 40;
const NO_SCRIPT = new Refusal('NOSCRIPT No matching script. Please use EVAL.');
const TOO_MANY_KEYS = refusal("Number of keys can't be greater than number of args");
const NEGATIVE_KEYS = refusal("Number of keys can't be negative");
const WRITES = refusal('Can not execute a script with write flag using *_ro command.');
const WRONG_FLUSH = refusal('SCRIPT FLUSH only support SYNC|ASYNC option');
const NO_DEBUGGER = refusal('dle has no debugger for scripts: use redis.log');
export const NOT_BUSY: Refusal = new Refusal('NOTBUSY No scripts in execution right now.');

/** Finds the script for an argument, which is its source or its SHA-1. @throws Refusal */
type Find = (word: Uint8Array, keyspace: Keyspace) => Script;

/** Returns `EVAL` and its variants. `commands` returns the commands on keys, which scripts call. */
export function scriptCommands(commands: () => CommandTable<KeyCommand>): readonly KeyCommand[] {
  const evaluate =
    (find: Find, isReadOnly: boolean) =>
    (words: Command, keyspace: Keyspace, to: Receiver): Replied => {
      const count = parseInteger(words[2]!);
      if (Number.isNaN(count)) throw BAD_INTEGER;
      if (count > words.length - 3) throw TOO_MANY_KEYS;
      if (count < 0) throw NEGATIVE_KEYS;
      const script = find(words[1]!, keyspace);
      if (isReadOnly && script.writes === true) throw WRITES;
      const host = new ScriptCalls(commands(), keyspace, script.writes ?? !isReadOnly);
      const [keys, args] = [words.slice(3, 3 + count), words.slice(3 + count)];
      keyspace.beginScript();
      try {
        // A `SELECT` in the script lasts only until the script ends.
        return inDatabase(keyspace, keyspace.database, () =>
          runScript(script, { keys, args, host, keyspace, to }),
        );
      } finally {
        keyspace.endScript();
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

/** Stores the source of a script. Returns whether the keyspace has the script now. */
function store(keyspace: Keyspace, sha: string, source: Uint8Array, isLoaded: boolean): boolean {
  const isStored = keyspace.script(sha) !== undefined;
  return keyspace.putScript(sha, source, isLoaded, isStored);
}

/**
 * Returns the compiled script, from the cache if possible. @throws Refusal if it does not compile
 */
function compile(source: Uint8Array, keyspace: Keyspace, knownSha?: string): Script {
  if (knownSha === undefined) keyspace.spend(sha1Work(source.length));
  const sha = knownSha ?? sha1(source);
  const cached = compiled.get(sha, keyspace.now);
  if (cached !== undefined && cached.redisVersion === keyspace.redisVersion) return cached;
  const script = compileScript(sha, source, keyspace);
  compiled.set(sha, script, 1_024 + script.bytes, keyspace.now);
  return script;
}

/** Compiles and stores the script of an `EVAL`. It runs even if the keyspace has no room for it. */
function bySource(source: Uint8Array, keyspace: Keyspace): Script {
  const script = compile(source, keyspace);
  store(keyspace, script.sha, source, false);
  return script;
}

function bySha(word: Uint8Array, keyspace: Keyspace): Script {
  const sha = shaIn(word);
  if (sha === undefined) throw NO_SCRIPT;
  const source = keyspace.script(sha);
  if (source === undefined) throw NO_SCRIPT;
  keyspace.putScript(sha, source, false, true);
  return compile(source, keyspace, sha);
}

function shaIn(word: Uint8Array): string | undefined {
  const sha = word.length === SHA_LENGTH ? latin1(word).toLowerCase() : '';
  return /^[0-9a-f]+$/.test(sha) ? sha : undefined;
}

const SUBCOMMANDS: CommandTable<KeyCommand> = new CommandTable([
  read('debug', 3, NO_KEYS, debug),
  read('exists', -3, NO_KEYS, exists),
  write('flush', -2, NO_KEYS, flush),
  // This runs only inside a transaction, while no script can be running. Otherwise the port
  // answers.
  read('kill', 2, NO_KEYS, refusing(NOT_BUSY)),
  write('load', 3, NO_KEYS, load),
  read('help', 2, NO_KEYS, help),
]);

function runSubcommand(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const found = SUBCOMMANDS.find(words[1]!);
  if (found === undefined) throw unknownSubcommand('script', words[1]!);
  if (!hasArity(found, words)) throw wrongArity(`script|${found.name}`);
  return found.run(words, keyspace, to);
}

function exists(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  to.array(words.length - 2);
  for (const word of words.slice(2)) {
    const sha = shaIn(word);
    to.integer(sha !== undefined && keyspace.script(sha) !== undefined ? 1 : 0);
  }
  return REPLIED;
}

function debug(words: Command, _keyspace: Keyspace, to: Receiver): Replied {
  if (!isWord(words[2]!, 'no')) throw NO_DEBUGGER;
  return to.ok();
}

function flush(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const mode = words[2];
  const isKnown = mode === undefined || isWord(mode, 'sync') || isWord(mode, 'async');
  if (!isKnown || words.length > 3) throw WRONG_FLUSH;
  keyspace.clearScripts();
  return to.ok();
}

function load(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const { sha } = compile(words[2]!, keyspace);
  if (store(keyspace, sha, words[2]!, true)) return to.text(sha);
  const message =
    'the script is too long, or there are too many scripts: run it with EVAL, or SCRIPT FLUSH first';
  throw new DleError('DLE_LIMIT', message);
}

function help(_words: Command, _keyspace: Keyspace, to: Receiver): Replied {
  const names = SUBCOMMANDS.rows.map(({ name }) => name.toUpperCase());
  return giveLines(to, ['SCRIPT <subcommand> [<arg> ...]. Subcommands are:', ...names]);
}
