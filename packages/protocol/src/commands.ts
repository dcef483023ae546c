import { ByteWriter } from './byte-writer.js';
import { badAnswer, FieldReader } from './field-reader.js';
import type { Envelope, Forwardable } from './message.js';
import { type SessionCall, writeCall } from './transactions.js';

const CALL_BYTES = 26;

/** Commands of a Redis client that a member sends to the leader. `@dle/redis` encodes them. */
export interface CommandsRequest extends Forwardable {
  readonly op: 'commands';
  readonly raw: Uint8Array;
  /** Whether the replies are in version 3 of the Redis protocol, and not in version 2. */
  readonly resp3: boolean;
  /** The slot in which the leader keeps the replies, so that a retry is idempotent. */
  readonly call?: SessionCall | undefined;
  /** Whether this is a retry: an earlier attempt may have arrived. */
  readonly repeated?: boolean | undefined;
  /** The key from which the first command, a `FLUSHALL`, resumes. */
  readonly from?: Uint8Array | undefined;
}

/** What the ports for Redis clients ask each other. `@dle/redis` encodes it. */
export interface QuestionRequest extends Forwardable {
  readonly op: 'question';
  readonly raw: Uint8Array;
}

/** Sets the keyspace notifications that Redis clients get, for the whole cluster. */
export interface EventFlagsRequest extends Forwardable {
  readonly op: 'eventFlags';
  readonly flags: string;
}

export function eventFlagsRequest(flags: string): Envelope {
  return { control: { op: 'eventFlags', flags }, raw: [] };
}

export function commandsRequest(
  raw: readonly Uint8Array[],
  resp3: boolean,
  { call, repeated, from }: Pick<CommandsRequest, 'call' | 'repeated' | 'from'> = {},
): Envelope {
  // Leaders below level 4 refuse the further fields, so they are absent unless they are needed.
  const more = { call: call && callBytes(call), repeated: repeated || undefined, from };
  return { control: { op: 'commands', resp3, ...more }, raw };
}

function callBytes(call: SessionCall): Uint8Array {
  const writer = new ByteWriter(CALL_BYTES);
  writeCall(writer, call);
  return writer.finish();
}

/** `rest`: the key from which a `FLUSHALL` without a reply resumes. */
export function commandsResult(replies: readonly Uint8Array[], rest?: Uint8Array): Envelope {
  return { control: rest === undefined ? {} : { rest }, raw: replies };
}

/** @throws DleError `DLE_FORMAT` */
export function parseCommandsResult(control: unknown): { readonly rest: Uint8Array | undefined } {
  return { rest: new FieldReader(control, badAnswer).optionalBytes('rest') };
}

export function questionRequest(raw: Uint8Array): Envelope {
  return { control: { op: 'question', forwarded: true }, raw: [raw] };
}
