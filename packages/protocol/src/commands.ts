import type { ByteReader } from './byte-reader.js';
import { ByteWriter } from './byte-writer.js';
import { badAnswer, FieldReader } from './field-reader.js';
import type { Envelope, Forwardable } from './message.js';
import { encodeCall, type SessionCall } from './session-calls.js';

const AFTER_BYTES = 20;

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
  /** The id of the chunked transfer that holds the commands, if they are too large for `raw`. */
  readonly parcel?: number | undefined;
  /** Whether the leader has to run large reads too, because the member cannot read its data. */
  readonly readsWhole?: boolean | undefined;
  /**
   * Whether group commit has merged the commands of several clients, which must not wait for each
   * other.
   */
  readonly isGroup?: boolean | undefined;
  /** The previous call of the same connection, if the member has no answer to it yet. */
  readonly after?: EarlierCall | undefined;
}

/** A call in the same session. */
export interface EarlierCall extends Pick<SessionCall, 'slot' | 'sequence'> {
  /** The number of steps in the earlier call. All of them must have run. */
  readonly steps: number;
  /** How many calls of the connection have no answer yet, including this one. */
  readonly open: number;
}

/** A question from the Redis port of one member to that of another. `@dle/redis` encodes it. */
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
  fields: Omit<Partial<CommandsRequest>, 'raw'> = {},
): Envelope {
  const { call, repeated, from, parcel, readsWhole, isGroup, after } = fields;
  // Leaders below level 4 refuse the further fields, so they are absent unless they are needed.
  const more = { call: call && encodeCall(call), repeated: repeated || undefined, from };
  const control = { op: 'commands', resp3, ...more };
  if (after) return { control: { ...control, parcel, readsWhole, after: afterBytes(after) }, raw };
  if (isGroup) return { control: { ...control, parcel, readsWhole, isGroup }, raw };
  return { control: parcel || readsWhole ? { ...control, parcel, readsWhole } : control, raw };
}

function afterBytes({ slot, sequence, steps, open }: EarlierCall): Uint8Array {
  const writer = new ByteWriter(AFTER_BYTES);
  writer.uint32(slot);
  writer.uint64(sequence);
  writer.uint32(steps);
  writer.uint32(open);
  return writer.finish();
}

export function readEarlierCall(reader: ByteReader): EarlierCall {
  const [slot, sequence] = [reader.uint32(), reader.uint64()];
  return { slot, sequence, steps: reader.uint32(), open: reader.uint32() };
}

/** The fields that the answer to `commands` has in addition to the replies. */
export interface CommandsResult {
  /** The key from which a `FLUSHALL` without a reply resumes. */
  readonly rest?: Uint8Array | undefined;
  /** Whether the first command is a large read, which the member has to run itself. */
  readonly isLargeRead?: boolean | undefined;
  /** The chunked transfer at the leader that holds the replies, if they are large. */
  readonly parcel?: { readonly id: number; readonly bytes: number } | undefined;
}

export function commandsResult(
  replies: readonly Uint8Array[],
  rest?: Uint8Array,
  { isLargeRead, parcel }: Omit<CommandsResult, 'rest'> = {},
): Envelope {
  const isPlain = rest === undefined && !isLargeRead && parcel === undefined;
  return { control: isPlain ? {} : { rest, isLargeRead, parcel }, raw: replies };
}

/** @throws DleError `DLE_FORMAT` */
export function parseCommandsResult(control: unknown): CommandsResult {
  const fields = new FieldReader(control, badAnswer);
  const parcel = fields.has('parcel') ? fields.map('parcel') : undefined;
  return {
    rest: fields.optionalBytes('rest'),
    isLargeRead: fields.optionalFlag('isLargeRead'),
    parcel: parcel && { id: parcel.integer('id'), bytes: parcel.integer('bytes') },
  };
}

export function questionRequest(raw: Uint8Array): Envelope {
  return { control: { op: 'question', forwarded: true }, raw: [raw] };
}
