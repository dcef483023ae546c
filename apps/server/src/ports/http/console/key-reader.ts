import type { Client } from '@dle/client';
import { type Clock, DleError, toBytes } from '@dle/common';
import { atOnce } from '@dle/common/internal';
import type { Backend } from '@dle/redis';
import {
  contentOf,
  failureOf,
  isError,
  isNull,
  isRetryableReply,
  splitArray,
  withRest,
} from '@dle/redis/internal';
import { unavailable } from '../../../base/shared/errors.js';
import type { Caller } from '../../../state/access/access.js';
import { bufferOf } from './query.js';

const COLON = 58;

export type Words = readonly (string | Uint8Array)[];
/** A reply in RESP2. */
export type Reply = Buffer | number | undefined | readonly Reply[];

/** How the console reads keys, with the role of its user. */
export interface KeyReader {
  readonly client: Client;
  readonly clock: Clock;
  /** Runs Redis commands that only read. Rejects if one is refused. */
  readonly redis: (commands: readonly Words[]) => Promise<Reply[]>;
  /**
   * Returns the prefixes that the role may read below `prefix`, or undefined if it may read all of
   * it. @throws DleError `DLE_FORBIDDEN` if it may read nothing there
   */
  readonly grantedBelow: (prefix: Uint8Array) => readonly Buffer[] | undefined;
}

/**
 * Runs Redis commands on the same path as those of a Redis client, with retries. The node needs no
 * Redis port for that.
 */
export async function runCommands(
  commands: Pick<Backend, 'run'>,
  caller: Caller,
  all: readonly Words[],
): Promise<Reply[]> {
  const steps = all.map((words) => ({
    commands: [words.map((word) => (typeof word === 'string' ? toBytes(word) : word))],
    isTransaction: false,
    watches: [],
  }));
  const replies: Reply[] = [];
  // Each run takes only as many steps as fit into a turn of the event loop.
  while (replies.length < steps.length) {
    const some = await new Promise<readonly Uint8Array[]>((resolve) => {
      commands.run(steps.slice(replies.length), { protocol: 2, caller }, (...result) =>
        resolve(atOnce(withRest(result[0], result[1]))),
      );
    });
    for (const reply of some) replies.push(toReply(reply));
  }
  return replies;
}

/** See `KeyReader.grantedBelow`. `granted`: all prefixes that the role may read. */
export function grantedBelow(
  granted: readonly Uint8Array[],
  prefix: Uint8Array,
): readonly Buffer[] | undefined {
  if (granted.some((one) => startsWith(prefix, one))) return undefined;
  const below: Buffer[] = [];
  for (const one of granted.map(bufferOf).sort(Buffer.compare)) {
    const isCovered = below.length > 0 && startsWith(one, below.at(-1)!);
    if (startsWith(one, prefix) && !isCovered) below.push(one);
  }
  if (below.length > 0) return below;
  throw new DleError(
    'DLE_FORBIDDEN',
    'the role of this token does not allow it to read these keys',
  );
}

function startsWith(bytes: Uint8Array, start: Uint8Array): boolean {
  return bufferOf(start).equals(bytes.subarray(0, start.length));
}

function toReply(reply: Uint8Array): Reply {
  if (isRetryableReply(reply)) throw unavailable(failureOf(reply)!.message);
  if (isError(reply))
    throw failureOf(reply) ?? new DleError('DLE_LIMIT', `${bufferOf(contentOf(reply))}`);
  if (isNull(reply)) return undefined;
  if (reply[0] === COLON) return Number(`${bufferOf(contentOf(reply))}`);
  const items = splitArray(reply);
  return items instanceof Uint8Array ? bufferOf(contentOf(reply)) : items.map(toReply);
}
