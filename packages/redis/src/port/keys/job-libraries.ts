import type { Command } from '../../backend.js';
import { isWord } from '../../protocol/words.js';

/** The names of the queues of Huey and RQ begin with these. */
const QUEUES = ['huey.redis.', 'rq:queue:'].map((prefix) => Buffer.from(prefix));
const [ZERO, NINE] = [48, 57];

/**
 * Whether a pop is that of a worker which needs another command before it runs the job, and drops
 * the job if that fails. Celery stores it, Huey asks whether it is revoked, and RQ loads it.
 */
export function needsAnotherCommand(words: Command): boolean {
  return QUEUES.some((prefix) => startsWith(words[1]!, prefix)) || isOfCelery(words);
}

/** Celery names each queue once for each priority: alone, and with a separator and the number. */
function isOfCelery(words: Command): boolean {
  if (words.length < 4 || !isWord(words[0]!, 'brpop')) return false;
  const last = words.at(-2)!;
  if (!(last.at(-1)! >= ZERO && last.at(-1)! <= NINE)) return false;
  return words.slice(1, -2).some((key) => key.length < last.length - 1 && startsWith(last, key));
}

function startsWith(key: Uint8Array, prefix: Uint8Array): boolean {
  return prefix.every((byte, at) => key[at] === byte);
}
