import type { Caller } from './caller.js';
import type { Reply, Words } from './connection.js';
import type { Command } from './owned-commands.js';

/** What a command does to a string. It returns no text if it only reads, and null if it deletes. */
type Effect = (text: string | undefined) => readonly [Reply, (string | null)?];

/** A longer string is read or replaced, so that it does not fill the log. */
const MOST_BYTES = 6_000;

export function readString(key: string): Command {
  return read(['GET', key], (text) => [text ?? null]);
}

/** Returns a command on the string `key`, which probably is `known`. */
export function drawStringCommand(caller: Caller, key: string, known: string = ''): Command {
  const { dice } = caller;
  const part = caller.newMember();
  // A small change far behind the start gives a new string pages at once.
  const isNew = known === '' && dice.chance(0.8);
  // Some changes begin behind the end, and leave zeros in between.
  const at = isNew
    ? part.length + dice.between(300, 600)
    : dice.between(0, known.length + dice.pick([0, 0, 200]));
  const last = at + dice.magnitude(500);
  const bit = dice.between(0, 7);
  const whole = [
    write(['GETDEL', key], (text) => [text ?? null, null]),
    replace(key, part.repeat(dice.between(1, 4))),
  ];
  if (known.length > MOST_BYTES) return dice.pick(whole);
  const append = write(['APPEND', key, part], (text = '') => [(text + part).length, text + part]);
  const setRange = write(['SETRANGE', key, at, part], (text = '') => {
    const changed = spliced(text, at, part);
    return [changed.length, changed];
  });
  if (isNew) return setRange;
  return dice.pick([
    dice.pick(whole),
    append,
    append,
    setRange,
    setRange,
    write(['SETBIT', key, 8 * at + bit, 1], (text = '') => {
      const [byte, mask] = [text.charCodeAt(at) || 0, 128 >> bit];
      return [Number((byte & mask) > 0), spliced(text, at, String.fromCharCode(byte | mask))];
    }),
    read(['GETRANGE', key, at, last], (text = '') => [text.slice(at, last + 1)]),
    read(['STRLEN', key], (text = '') => [text.length]),
  ]);
}

/** `SET` with `GET` has a long reply, and ends the expiry. */
function replace(key: string, text: string): Command {
  return {
    sent: [['SET', key, text, 'GET']],
    run: (keys) => [keys[key]?.text ?? null, { ...keys, [key]: { text, expires: false } }],
  };
}

function spliced(text: string, at: number, part: string): string {
  return text.slice(0, at).padEnd(at, '\0') + part + text.slice(at + part.length);
}

function read(words: Words, effect: Effect): Command {
  return { ...write(words, effect), isRead: true };
}

/** The key is the first argument. It is never a collection. */
function write(words: Words, effect: Effect): Command {
  const key = words[1]!;
  const run: Command['run'] = (keys) => {
    const [reply, text] = effect(keys[key]?.text);
    if (text === undefined) return [reply, keys];
    const expires = keys[key]?.expires ?? false;
    return [reply, { ...keys, [key]: text === null ? undefined : { text, expires } }];
  };
  return { sent: [words], run };
}
