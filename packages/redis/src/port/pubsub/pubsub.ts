import { EMPTY_BYTES, latin1 } from '@dle/common/internal';
import type { Command } from '../../backend.js';
import { GlobMatch, matchInSlices } from '../../commands/glob.js';
import { CommandTable } from '../../commands/table.js';
import { isServerChannel } from '../../protocol/channels.js';
import { wrongArity } from '../../protocol/errors.js';
import {
  arrayReply,
  bulkReply,
  errorMessage,
  integerReply,
  joinReplies,
  nullReply,
  pushReply,
  statusReply,
  textReply,
} from '../../protocol/replies.js';
import { type Answer, Message, type PortWork, waitFor } from '../answers.js';
import { NAMES_AT_ONCE, type PortClient } from '../client.js';
import { bytesOf, numberIn, peerRequest } from '../peer-request-words.js';
import { askAll } from '../peer-requests.js';
import { NOT_IN_TRANSACTION, type PortCommand, portCommand } from '../port-command.js';
import { refusePublishing, refuseTopics } from './channel-access.js';
import { unpackTopics } from './packed-topics.js';
import { hasEvents, type Kind, MAX_BYTES, refuseLong } from './subscriptions.js';

const EVERYTHING = Buffer.from('*');
const PACKED = Buffer.from('packed');
const PONG = statusReply('PONG');

export const PUBSUB_COMMANDS: readonly PortCommand[] = [
  portCommand('ping', -1, ping),
  portCommand('subscribe', -2, subscribeTo('channels', 'subscribe'), NOT_IN_TRANSACTION),
  portCommand('psubscribe', -2, subscribeTo('patterns', 'psubscribe'), NOT_IN_TRANSACTION),
  portCommand('unsubscribe', -1, unsubscribeFrom('channels', 'unsubscribe'), NOT_IN_TRANSACTION),
  portCommand('punsubscribe', -1, unsubscribeFrom('patterns', 'punsubscribe'), NOT_IN_TRANSACTION),
  portCommand('ssubscribe', -2, subscribeTo('shardChannels', 'ssubscribe'), NOT_IN_TRANSACTION),
  portCommand(
    'sunsubscribe',
    -1,
    unsubscribeFrom('shardChannels', 'sunsubscribe'),
    NOT_IN_TRANSACTION,
  ),
  publishCommand('publish', false),
  publishCommand('spublish', true),
  {
    ...portCommand('pubsub', -2, listOf('channels')),
    subcommands: new CommandTable([
      portCommand('channels', -2, listOf('channels')),
      portCommand('numsub', -2, countOf('subscribers')),
      portCommand('shardchannels', -2, listOf('shardChannels')),
      portCommand('shardnumsub', -2, countOf('shardSubscribers')),
      portCommand('numpat', 2, countPatterns),
    ]),
  },
];

function ping(words: Command, client: PortClient): Answer {
  if (words.length > 2) return wrongArity('ping').reply;
  const text = words[1];
  // A RESP2 subscriber gets an array, because its client expects replies shaped like messages.
  if (client.protocol === 2 && client.subscriptionCount > 0) {
    return arrayReply([textReply('pong'), bulkReply(text ?? Buffer.alloc(0))]);
  }
  const replyFor = (problem: string | undefined): Uint8Array => {
    if (problem !== undefined) return errorMessage(`LOADING this node cannot serve: ${problem}`);
    return text === undefined ? PONG : bulkReply(text);
  };
  const problem = client.port.backend.problem(client.link.hasSentInline);
  return problem instanceof Promise ? () => problem.then(replyFor) : replyFor(problem);
}

function subscribeTo(kind: Kind, name: string): PortCommand['run'] {
  function* subscribe(topics: Command, client: PortClient): PortWork {
    const { backend, subscriptions } = client.port;
    if (!subscriptions.eventsAfter.has(client) && topics.some((one) => hasEvents(kind, one))) {
      // The subscriber gets only the events after the current revision, and not those of old writes
      // that a lagging node has yet to apply.
      const revision = backend.catchUp();
      subscriptions.startEvents(client, revision);
      // A failure closes the connection, because libraries resubscribe after a disconnect but not
      // after an error. If the node has hung up meanwhile, no confirmation is sent either.
      client.link.delayOutput(revision.then(() => client.isLeaving && Promise.reject()));
    }
    return yield* confirmEach(client, topics, (word) => {
      const topic = latin1(word);
      if (!client[kind].has(topic)) backend.countSubscriber(kind, topic, 1);
      client[kind].add(topic);
      subscriptions.add(kind, topic, client);
      return subscriptionReply(name, kind, bulkReply(word), client);
    });
  }
  return (words, client) => {
    const topics = words.slice(1);
    return (
      refuseLong(kind, topics) ?? refuseTopics(client, kind, topics) ?? subscribe(topics, client)
    );
  };
}

function unsubscribeFrom(kind: Kind, name: string): PortCommand['run'] {
  function* unsubscribe(words: Command, client: PortClient): PortWork {
    if (words.length === 1 && client[kind].size === 0) {
      return confirm(subscriptionReply(name, kind, nullReply(client.protocol), client), client);
    }
    const topics = words.length > 1 ? words.slice(1) : client[kind];
    return yield* confirmEach<Uint8Array | string>(client, topics, (word) => {
      const topic = typeof word === 'string' ? word : latin1(word);
      client.unsubscribe(kind, topic);
      return subscriptionReply(name, kind, bulkReply(bytesOf(topic)), client);
    });
  }
  return (words, client) => unsubscribe(words, client);
}

/**
 * Changes subscriptions at once, because some clients do not wait for the confirmations. The
 * confirmations are sent once the leader has counted the changes for scripts, and messages follow
 * the confirmations.
 */
function* confirmEach<T>(
  client: PortClient,
  topics: Iterable<T>,
  change: (topic: T) => Uint8Array,
): PortWork {
  const part: T[] = [];
  const changePart = (): Uint8Array => {
    const replies = part.splice(0).map(change);
    const counted = client.port.backend.whenCounted();
    if (counted !== undefined) client.link.delayOutput(counted);
    return joinReplies(replies);
  };
  for (const topic of topics) {
    if (part.length === NAMES_AT_ONCE) {
      client.push(changePart());
      yield;
    }
    part.push(topic);
  }
  return confirm(changePart(), client);
}

/** Confirmations are sent like messages, also after `CLIENT REPLY OFF`. */
function confirm(confirmations: Uint8Array, client: PortClient): Uint8Array {
  if (client.replyMode === 'on') return confirmations;
  client.push(confirmations);
  return EMPTY_BYTES;
}

function subscriptionReply(
  name: string,
  kind: Kind,
  topic: Uint8Array,
  client: PortClient,
): Uint8Array {
  const sharded = client.shardChannels.size;
  const count = integerReply(
    kind === 'shardChannels' ? sharded : client.subscriptionCount - sharded,
  );
  return pushReply([textReply(name), topic, count], client.protocol);
}

function publishCommand(name: string, isSharded: boolean): PortCommand {
  const refusal: PortCommand['refusal'] = (words, client) => refusePublishing(client, words[1]!);
  const run: PortCommand['run'] = (words, client) =>
    refusal(words, client) ?? publish(words, client, isSharded);
  return { ...portCommand(name, 3, run), refusal };
}

function publish(words: Command, client: PortClient, isSharded: boolean): Answer {
  const [channel, message] = [words[1]!, words[2]!];
  if (channel.length > MAX_BYTES.channels) return refuseLong('channels', [channel])!;
  const send = async (): Promise<Uint8Array> =>
    integerReply(await client.outbox.send([{ channel, message, isSharded }]));
  if (client.subscriptionCount === 0) return new Message(send);
  return () => {
    // A client gets its own message after the reply.
    client.link.holdMessages();
    return send();
  };
}

/**
 * Replies with the channels or patterns of all nodes that match `pattern`, each once. It leaves out
 * the channels that the client may not read. Patterns are only counted.
 */
function* listTopics(
  client: PortClient,
  kind: Kind,
  pattern: Uint8Array,
  reply: (topics: readonly Uint8Array[]) => Uint8Array,
): PortWork {
  const seen = new Set<string>();
  const found: Uint8Array[] = [];
  const match = new GlobMatch();
  for (const answer of yield* waitFor(askAll(client.port, peerRequest(kind, [PACKED])))) {
    for (const topic of unpackTopics(answer)) {
      yield;
      const name = latin1(topic);
      if (seen.has(name)) continue;
      seen.add(name);
      if (kind !== 'patterns' && !client.mayHear(topic) && !isServerChannel(topic)) continue;
      if (yield* matchInSlices(match, pattern, topic)) found.push(bulkReply(topic));
    }
  }
  return reply(found);
}

function listOf(kind: Kind): PortCommand['run'] {
  return (words, client) => {
    const pattern = words[2] ?? EVERYTHING;
    const refusal = refuseLong('patterns', [pattern]);
    return refusal ?? listTopics(client, kind, pattern, arrayReply);
  };
}

function countPatterns(_words: Command, client: PortClient): Answer {
  return listTopics(client, 'patterns', EVERYTHING, (all) => integerReply(all.length));
}

function countOf(request: 'subscribers' | 'shardSubscribers'): PortCommand['run'] {
  return (words, client) => async () => {
    const channels = words.slice(2);
    const refusal = refuseTopics(client, 'channels', channels);
    if (refusal !== undefined) return refusal;
    const all = await askAll(client.port, peerRequest(request, channels));
    const counts = channels.map((_, at) =>
      all.reduce((sum, answer) => sum + numberIn(answer[at]), 0),
    );
    return arrayReply(channels.flatMap((word, at) => [bulkReply(word), integerReply(counts[at]!)]));
  };
}
