import type { Command } from '../../backend.js';
import { giveMemoryStats } from '../../commands/memory.js';
import { NOT_BUSY } from '../../commands/scripts.js';
import { OK } from '../../protocol/replies.js';
import { encodeReply } from '../../protocol/resp-writer.js';
import { isWord } from '../../protocol/words.js';
import type { Later } from '../answers.js';
import type { PortClient } from '../client.js';

/** Answers those subcommands of commands on keys that need the port. */
export function answerAtPort(name: string, words: Command, client: PortClient): Later | undefined {
  if (words.length !== 2) return undefined;
  const { backend } = client.port;
  // `SCRIPT KILL` is no step, because a step would wait behind the script that it should end.
  if (name === 'script' && isWord(words[1]!, 'kill')) {
    return async () => {
      backend.requireAdmin(client.caller!);
      return (await backend.killScripts()) ? OK : NOT_BUSY.reply;
    };
  }
  if (name !== 'memory' || !isWord(words[1]!, 'stats') || !client.mayRead()) return undefined;
  return () =>
    encodeReply(client.protocol, (to) =>
      giveMemoryStats(to, {
        'clients.normal': backend.stats?.clientBytes ?? 0,
        'keys.count': backend.keyCount,
      }),
    );
}
