import type { Command } from '../../backend.js';
import { BAD_SYNTAX, type Refusal, refusal } from '../../protocol/errors.js';
import { isWord } from '../../protocol/words.js';
import { checkedTimeout, integerIn } from '../arguments.js';

const BAD_TIMEOUT = refusal('timeout is not an integer or out of range');

/** The parsed arguments of `XREAD` or `XREADGROUP`. */
export interface ReadWords {
  readonly keys: Command;
  /** One id for each key. They are the last words of the command. */
  readonly ids: Command;
  /** The `COUNT`, which applies to each stream separately. */
  readonly count: number | undefined;
  /** Undefined without `BLOCK`. */
  readonly timeoutMs: number | undefined;
  readonly member: readonly [group: Uint8Array, consumer: Uint8Array] | undefined;
  /** Whether delivered entries become pending. */
  readonly needsAck: boolean;
}

/** @throws Refusal */
export function readWordsOf(words: Command, isGroup: boolean): ReadWords {
  let count: number | undefined;
  let timeoutMs: number | undefined;
  let member: ReadWords['member'];
  let needsAck = true;
  for (let at = 1; at < words.length; at++) {
    const word = words[at]!;
    const left = words.length - at - 1;
    if (left > 0 && isWord(word, 'streams')) {
      if (left % 2 === 1) throw unbalanced(isGroup);
      if (isGroup && member === undefined) throw refusal('Missing GROUP option for XREADGROUP');
      const keys = words.slice(at + 1, -left / 2);
      return { keys, ids: words.slice(-left / 2), count, timeoutMs, member, needsAck };
    }
    if (left > 0 && isWord(word, 'block'))
      timeoutMs = checkedTimeout(integerIn(words[++at]!, BAD_TIMEOUT));
    else if (left > 0 && isWord(word, 'count')) {
      count = Math.max(0, integerIn(words[++at]!)) || undefined;
    } else if (left > 1 && isWord(word, 'group')) {
      if (!isGroup) throw onlyForGroups('GROUP');
      member = [words[++at]!, words[++at]!];
    } else if (isWord(word, 'noack')) {
      if (!isGroup) throw onlyForGroups('NOACK');
      needsAck = false;
    } else break;
  }
  throw BAD_SYNTAX;
}

function unbalanced(isGroup: boolean): Refusal {
  const [name, sign] = isGroup ? ['xreadgroup', '>'] : ['xread', '$'];
  return refusal(
    `Unbalanced '${name}' list of streams: for each stream key an ID or '${sign}' must be specified.`,
  );
}

function onlyForGroups(option: string): Refusal {
  return refusal(`The ${option} option is only supported by XREADGROUP. You called XREAD instead.`);
}
