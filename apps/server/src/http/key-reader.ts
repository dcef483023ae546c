import type { Client } from '@dle/client';
import { type Clock, DleError, type DleErrorCode, isDleError, toBytes } from '@dle/common';
import type { Backend } from '@dle/redis';
import { finish, withRest } from '@dle/redis/internal';
import type { Caller } from '../access/access.js';
import { bufferOf } from './query.js';

/** How the error replies begin that stand for failures of the cluster. */
const ERRORS: readonly (readonly [start: string, code: DleErrorCode])[] = [
  ['LOADING ', 'DLE_UNAVAILABLE'],
  ['NOAUTH ', 'DLE_UNAUTHENTICATED'],
  ['NOPERM ', 'DLE_FORBIDDEN'],
  ['ERR DLE_UNSUPPORTED ', 'DLE_UNSUPPORTED'],
];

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

/** Runs commands as those of a Redis client are run, with retries. It needs no port for Redis. */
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
        resolve(finish(withRest(result[0], result[1]))),
      );
    });
    for (const reply of some) replies.push(parseReply(bufferOf(reply)));
  }
  return replies;
}

/** Whether a cluster is of a version that has no Redis commands, and so no collections. */
export function lacksCommands(thrown: unknown): boolean {
  return isDleError(thrown, 'DLE_UNSUPPORTED');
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

function errorOf(text: string): DleError {
  const [start, code] = ERRORS.find(([one]) => text.startsWith(one)) ?? ['', 'DLE_LIMIT'];
  return new DleError(code, text.slice(start.length), { retryable: code === 'DLE_UNAVAILABLE' });
}

/** The reply is complete and comes from this program. */
function parseReply(bytes: Buffer): Reply {
  let at = 0;
  const next = (): Reply => {
    const end = bytes.indexOf('\r\n', at);
    const [kind, line] = [String.fromCharCode(bytes[at]!), bytes.subarray(at + 1, end)];
    at = end + 2;
    if (kind === '+') return line;
    if (kind === '-') throw errorOf(line.toString());
    const number = Number(line.toString());
    if (kind === ':') return number;
    if (number < 0) return undefined;
    if (kind === '*') return Array.from({ length: number }, next);
    at += number + 2;
    return bytes.subarray(at - number - 2, at - 2);
  };
  return next();
}
