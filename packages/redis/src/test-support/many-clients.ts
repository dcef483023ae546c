import { latin1 } from '@dle/common/internal';
import type { Command, Endpoint } from '../backend.js';
import { splitArray } from '../protocol/split-array.js';
import { areEqual, type Difference, nameOf, show } from '../testing/comparison.js';
import type { Scenario } from '../testing/random-commands.js';
import { commandOf, RawClient } from '../testing/raw-client.js';

const [MULTI, EXEC] = [commandOf('MULTI'), commandOf('EXEC')];
const DRAW = commandOf('INCR', 'the-order');
/**
 * These commands are left out, because they would end the transaction, or show or delete the
 * counter that orders the batches.
 */
const LEFT_OUT = /^(multi|exec|discard|watch|unwatch|select|flushall|flushdb|keys|scan)$/;

/**
 * Lets `clients` connections to the nodes `actual` send the batches of a scenario concurrently.
 * Each batch is a transaction that also increments a counter. The server `expected` then gets the
 * batches one after the other, in the order of the counter, and has to give the same replies.
 * Deletes all keys first.
 */
export async function compareAtOnce(
  expected: Endpoint,
  actual: readonly Endpoint[],
  { protocol, batches }: Scenario,
  clients: number,
): Promise<Difference | undefined> {
  const nodes = Array.from({ length: clients }, (_, at) => actual[at % actual.length]!);
  const all = await Promise.all([expected, ...nodes].map(RawClient.connect));
  const [judge, ...senders] = all as [RawClient, ...RawClient[]];
  try {
    await Promise.all(all.map((client) => client.send([commandOf('HELLO', `${protocol}`)])));
    for (const client of all.slice(0, 2)) await client.send([commandOf('FLUSHALL')]);
    const waiting = batches.map(({ commands }) => [
      DRAW,
      ...commands.filter((words) => !LEFT_OUT.test(nameOf(words))),
    ]);
    const done: { number: number; commands: Command[]; replies: Uint8Array[] }[] = [];
    const send = async (client: RawClient): Promise<void> => {
      for (let commands = waiting.pop(); commands !== undefined; commands = waiting.pop()) {
        const replies = await transact(client, commands);
        if (replies === undefined) continue;
        done.push({ number: Number(latin1(replies[0]!).slice(1)), commands, replies });
      }
    };
    await Promise.all(senders.map(send));
    if (done.length < batches.length / 2) throw new Error('most transactions were refused');
    for (const { commands, replies } of done.sort((one, other) => one.number - other.number)) {
      const wanted = (await transact(judge, commands))!;
      const at = commands.findIndex((words, at) => !areEqual(words, wanted[at]!, replies[at]!));
      if (at < 0) continue;
      return {
        commands: commands.slice(0, at + 1).map((words) => words.map(show).join(' ')),
        expected: show(wanted[at]!),
        actual: show(replies[at]!),
      };
    }
    return undefined;
  } finally {
    for (const client of all) client.close();
  }
}

/**
 * Runs the commands as a transaction and returns their replies. Returns undefined if the
 * transaction was aborted, because a command is unknown or has the wrong number of arguments.
 */
async function transact(
  client: RawClient,
  commands: readonly Command[],
): Promise<Uint8Array[] | undefined> {
  const reply = (await client.send([MULTI, ...commands, EXEC])).at(-1)!;
  if (latin1(reply).startsWith('-EXECABORT')) return undefined;
  const replies = splitArray(reply);
  if (replies instanceof Uint8Array) throw new Error(latin1(reply));
  return [...replies];
}
