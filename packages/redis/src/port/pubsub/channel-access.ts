import { latin1 } from '@dle/common/internal';
import type { Backend, Caller } from '../../backend.js';
import { globPrefix } from '../../commands/glob.js';
import { isServerChannel, NOT_FOR_CLIENTS } from '../../protocol/channels.js';
import { errorMessage } from '../../protocol/replies.js';
import { hasEvents, type Kind } from './subscriptions.js';

type Access = 'read' | 'write';

/** The parts of a `PortClient` that these checks need. */
interface ChannelUser {
  readonly caller: Caller | undefined;
  readonly port: { readonly backend: Backend };
  unauthenticated(error: Uint8Array): Uint8Array;
}

/** How the channels of the server begin. A pattern that can match one of them is for everyone. */
const SERVER_PREFIXES = ['+', '-', '__redis__:', '__sentinel__:'].map((one) => Buffer.from(one));
/** How many bytes of a channel appear in an error. */
const SHOWN_BYTES = 128;

/** Whether the role of the client covers the channel. */
export function mayUse(client: ChannelUser, access: Access, channel: Uint8Array): boolean {
  for (const prefix of prefixesOf(client, access)) if (begins(channel, prefix)) return true;
  return false;
}

/** Returns an error reply if the client may not publish on the channel. */
export function refusePublishing(client: ChannelUser, channel: Uint8Array): Uint8Array | undefined {
  if (isServerChannel(channel)) return NOT_FOR_CLIENTS.reply;
  return mayUse(client, 'write', channel) ? undefined : forbidden(client, 'write', channel);
}

/**
 * Returns an error reply if the client could never get a message on one of the topics. A pattern
 * may match more than the role covers, because each message is checked when it is delivered.
 */
export function refuseTopics(
  client: ChannelUser,
  kind: Kind,
  topics: readonly Uint8Array[],
): Uint8Array | undefined {
  const granted = prefixesOf(client, 'read');
  if (granted.some(({ length }) => length === 0)) return undefined;
  const isUseful = (topic: Uint8Array): boolean => {
    if (isServerChannel(topic) || hasEvents(kind, topic)) return true;
    const start = kind === 'patterns' ? globPrefix(topic) : topic;
    if (start.length === topic.length) return granted.some((prefix) => begins(topic, prefix));
    const overlaps = (prefix: Uint8Array) => begins(start, prefix) || begins(prefix, start);
    return granted.some(overlaps) || SERVER_PREFIXES.some(overlaps);
  };
  const useless = topics.find((topic) => !isUseful(topic));
  return useless && forbidden(client, 'read', useless);
}

function prefixesOf({ caller, port }: ChannelUser, access: Access): readonly Uint8Array[] {
  return caller === undefined ? [] : port.backend.channelsOf(caller, access);
}

function begins(bytes: Uint8Array, prefix: Uint8Array): boolean {
  for (let at = 0; at < prefix.length; at++) if (bytes[at] !== prefix[at]) return false;
  return true;
}

function forbidden(client: ChannelUser, access: Access, channel: Uint8Array): Uint8Array {
  const shown = latin1(channel.subarray(0, SHOWN_BYTES));
  const text = `NOPERM the role of this token has no prefix to ${access} the channel '${shown}'`;
  return client.unauthenticated(errorMessage(text));
}
