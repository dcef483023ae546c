import { latin1 } from '@dle/common/internal';
import { FrameKind, FrameParser } from '@dle/net/internal';
import type { ClientRequest } from '@dle/protocol';
import type { Message } from '@dle/raft';
import { decodeWords, type PeerRequestName } from '@dle/redis/internal';
import type { VirtualSocket } from '@dle/virtual';

/** Returns the names of a union. The compiler refuses a list that lacks one. */
function allOf<Name extends string>() {
  return <const Names extends readonly Name[]>(
    ...names: Names & ([Name] extends [Names[number]] ? unknown : never)
  ): readonly string[] => names;
}

const OF_RAFT = allOf<Message['type']>()(
  ...(['preVoteRequest', 'preVoteResponse', 'voteRequest', 'voteResponse', 'timeoutNow'] as const),
  ...(['appendRequest', 'appendResponse', 'heartbeat', 'heartbeatResponse'] as const),
  ...(['readIndexRequest', 'readIndexResponse'] as const),
);

const OF_CLIENTS = allOf<ClientRequest['op']>()(
  ...(['put', 'del', 'get', 'read', 'range', 'count', 'dump', 'release', 'keepCursor'] as const),
  ...(['txn', 'wait', 'watch'] as const),
  ...(['lock', 'locks', 'keepAlive', 'time', 'commands', 'question', 'eventFlags'] as const),
  ...(['addMember', 'promoteMember', 'removeMember', 'replaceMember', 'transfer'] as const),
  ...(['status', 'usage', 'finishUpgrade', 'access', 'backup', 'noteBackup'] as const),
);

const QUESTIONS = allOf<PeerRequestName>()(
  ...(['publish', 'spublish', 'subscribers', 'shardSubscribers'] as const),
  ...(['channels', 'shardChannels', 'patterns', 'position', 'cursor', 'invalidate'] as const),
  ...(['clients', 'kill', 'killUser', 'unblock', 'catchUp', 'pause', 'unpause'] as const),
  ...(['slowLog', 'monitor', 'monitored'] as const),
);

/** These have no common type. A test compares the list with the sources of the server. */
const OF_MEMBERS: readonly string[] = [
  ...['identify', 'spare', 'clock', 'lease', 'snapshotBegin', 'snapshotChunk', 'snapshotFinish'],
  ...['putPart', 'getPart', 'running', 'subscribers', 'term', 'renew', 'kill', 'chosen'],
  ...['degraded', 'master', 'gone', 'held', 'delivered'],
];

/** All kinds of messages and requests that a node understands. */
export const MESSAGE_KINDS: readonly string[] = [
  ...OF_RAFT,
  ...OF_CLIENTS,
  ...OF_MEMBERS,
  ...QUESTIONS.map((name) => `question ${name}`),
];

const MAX_BODY_BYTES = 2 ** 30;

/** Adds the kind of each message and request that passes `socket` to `kinds`. */
export function noteKinds(socket: VirtualSocket, kinds: Set<string>): void {
  const [noteSent, noteReceived] = [readerInto(kinds), readerInto(kinds)];
  const [write, receive] = [socket.write.bind(socket), socket.receive.bind(socket)];
  socket.write = (bytes, taken) => {
    noteSent(bytes);
    return write(bytes, taken);
  };
  socket.receive = (bytes) => {
    noteReceived(bytes);
    receive(bytes);
  };
}

function readerInto(kinds: Set<string>): (bytes: Uint8Array) => void {
  const parser = new FrameParser(MAX_BODY_BYTES);
  let isDamaged = false;
  return (bytes) => {
    if (isDamaged) return;
    parser.push(Uint8Array.from(bytes));
    try {
      while (parser.next()) {
        if (parser.kind !== FrameKind.request && parser.kind !== FrameKind.message) continue;
        // Puts have no control part.
        const { op, type } = parser.control();
        kinds.add(`${op ?? type ?? 'put'}`);
        if (op === 'question') kinds.add(`question ${latin1(decodeWords(parser.raw())[0]!)}`);
      }
    } catch {
      // A fault has damaged a packet, which ends the connection.
      isDamaged = true;
    }
  };
}
