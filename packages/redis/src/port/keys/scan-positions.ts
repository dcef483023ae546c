import { EMPTY_BYTES, latin1 } from '@dle/common/internal';
import type { Command } from '../../backend.js';
import { positionOfUnknown, SCAN_START } from '../../commands/scan.js';
import { arrayReply, textReply } from '../../protocol/replies.js';
import { contentOf, splitArray } from '../../protocol/split-array.js';
import type { PortClient } from '../client.js';
import { nodeOf } from '../node-numbers.js';
import { numberWord, peerRequest } from '../peer-request-words.js';

/** A lower cursor is made up, or comes from Redis. The other nodes are not asked for it. */
const FOREIGN_CURSORS = 2 ** 24;

/**
 * Returns the `SCAN` command for the backend, with the client's numeric cursor replaced by the
 * position that it stands for.
 */
export async function withPosition(words: Command, client: PortClient): Promise<Command> {
  const [name, cursor, ...options] = words;
  return [name!, await findPosition(latin1(cursor!), client), ...options];
}

/** Returns the reply for the client, in which a number stands for the position. */
export function withCursor(reply: Uint8Array, { port }: PortClient): Uint8Array {
  const parts = splitArray(reply);
  if (parts instanceof Uint8Array) return reply;
  const position = contentOf(parts[0]!);
  if (position[0] === SCAN_START[0]) return reply;
  const cursor = port.cursors.add(position);
  port.backend.tell(peerRequest('cursor', [numberWord(cursor), position]));
  return arrayReply([textReply(`${cursor}`), parts[1]!]);
}

async function findPosition(text: string, { port }: PortClient): Promise<Uint8Array> {
  const otherwise = positionOfUnknown(text);
  if (otherwise !== SCAN_START) return otherwise;
  const cursor = Number(text);
  const { backend, cursors } = port;
  if (cursor < FOREIGN_CURSORS) return (cursors.owns(cursor) && cursors.find(cursor)) || SCAN_START;
  const known = cursors.find(cursor);
  if (known !== undefined) return known;
  // A client that cuts each cursor to 32 bits gets an error in place of a scan without end.
  if (cursors.isCut(cursor)) return EMPTY_BYTES;
  // The cursor is unknown here, because this node has restarted or forgotten it. Others are asked.
  const request = peerRequest('position', [numberWord(cursor)]);
  const node = nodeOf(cursor);
  const [answer] = cursors.owns(cursor) ? [[]] : await backend.ask(request, node);
  return answer?.[0] ?? (await backend.ask(request)).flat()[0] ?? otherwise;
}
