import { latin1 } from '@dle/common/internal';
import type { Command } from '../../backend.js';
import { isWord } from '../../protocol/words.js';

const REDACTED = '(redacted)';
/** The settings of Redis that hold a secret. dle refuses them, but a client may still send one. */
const SECRET_SETTING = /pass|auth|masteruser/i;

/**
 * Returns a command as operators see it: without secrets, and with at most `maxWords` words of
 * `maxBytes` bytes. The words are Latin-1 text.
 */
export function shownWords(words: Command, maxWords: number, maxBytes: number): string[] {
  const count = words.length > maxWords ? maxWords - 1 : words.length;
  const shown = words.slice(0, count).map((word, at) => {
    if (isSecret(words, at)) return REDACTED;
    const more = word.length > maxBytes ? `... (${word.length - maxBytes} more bytes)` : '';
    return latin1(word.subarray(0, maxBytes)) + more;
  });
  return count === words.length
    ? shown
    : [...shown, `... (${words.length - count} more arguments)`];
}

function isSecret(words: Command, at: number): boolean {
  if (at === 0) return false;
  const name = words[0]!;
  if (isWord(name, 'auth') || isWord(name, 'migrate')) return true;
  if (isWord(name, 'acl')) return at > 1;
  if (isWord(name, 'config')) return SECRET_SETTING.test(latin1(words[at - 1]!.subarray(0, 64)));
  if (!isWord(name, 'hello')) return false;
  return words.slice(Math.max(0, at - 2), at).some((word) => isWord(word, 'auth'));
}
