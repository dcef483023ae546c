import { DleError } from '@dle/common';
import { EMPTY_BYTES, latin1, pooledBytes } from '@dle/common/internal';
import { rawLength } from '@dle/net/internal';
import { ByteReader, ByteWriter } from '@dle/protocol';
import { writeUint32 } from '@dle/protocol/internal';
import { decodeSteps, encodeSteps, type Step } from '@dle/redis';
import { copyBytes, decodeWords, encodeWords } from '@dle/redis/internal';
import { KeyWatch, WatchedKey, watchedBy } from './watched-keys.js';

/*
 * How members send each other the steps of Redis clients, and their replies: watched keys first,
 * then what `encodeSteps` returns.
 */

/**
 * Replies up to this size are copied into one buffer, which is cheaper than separate frame parts.
 */
const MAX_JOINED_BYTES = 256;

/** Added to the number of watched keys if receipts follow them. */
const HAS_RECEIPTS = 2 ** 31;
/**
 * Begins the last id if pops have receipts by default. The number of prefixes of `Cover.redeliver`
 * follows it, and the other prefixes are those of `atMostOnce`.
 */
const BY_DEFAULT = '*';

/** Returns the steps as bytes. See `StepsCall.delivered`. */
export function writeSteps(steps: readonly Step[], delivered?: readonly string[]): Uint8Array {
  const writer = new ByteWriter();
  const watches: { place: number; watch: WatchedKey }[] = [];
  for (let place = 0; place < steps.length; place++) {
    for (const watch of watchedBy(steps[place]!)) watches.push({ place, watch });
  }
  writer.uint32(watches.length + (delivered ? HAS_RECEIPTS : 0));
  for (const { place, watch } of watches) {
    writer.uint32(place);
    writer.uint64(watch.revision);
    writer.uint64(watch.seenAt);
    writer.key(watch.key);
  }
  if (delivered) {
    // The id of a script or transaction has a form of its own: a plain id would undo a pop.
    const conditional = steps.flatMap(({ receipt }, at) =>
      receipt?.isConditional ? `${at}=${receipt.id}` : [],
    );
    const ids = steps
      .map(({ receipt }) => (receipt === undefined || receipt.isConditional ? '' : receipt.id))
      .concat(delivered, conditional);
    const { redeliver = [], atMostOnce } = steps.find((one) => one.receipt)?.receipt?.cover ?? {};
    if (atMostOnce !== undefined) ids.push(`${BY_DEFAULT}${redeliver.length}`);
    const words = encodeWords([Buffer.from(ids.join()), ...redeliver, ...(atMostOnce ?? [])]);
    writer.uint32(words.length);
    writer.bytes(words);
  }
  writer.bytes(encodeSteps(steps));
  return writer.finish();
}

/** @throws DleError `DLE_INVALID_ARGUMENT` */
export function readSteps(raw: Uint8Array): { steps: Step[]; delivered: string[] | undefined } {
  const reader = new ByteReader(raw, invalid);
  const watches: { place: number; watch: WatchedKey }[] = [];
  const head = reader.uint32();
  for (let left = head % HAS_RECEIPTS; left > 0; left--) {
    const place = reader.uint32();
    const [revision, seenAt] = [reader.uint64(), reader.uint64()];
    watches.push({ place, watch: new WatchedKey(reader.key(), revision, seenAt) });
  }
  const receipts = head < HAS_RECEIPTS ? undefined : reader.bytes(reader.uint32());
  const steps = decodeSteps(raw.subarray(reader.at));
  const delivered = receipts && attachReceipts(steps, receipts);
  if (watches.length === 0) return { steps, delivered };
  const watching = steps.map((step, at) => ({
    ...step,
    watches: [new KeyWatch(watches.filter(({ place }) => place === at).map(({ watch }) => watch))],
  }));
  return { steps: watching, delivered };
}

/** Gives the steps their receipts, and returns the ids of the delivered ones. */
function attachReceipts(steps: readonly Step[], bytes: Uint8Array): string[] {
  const [list = EMPTY_BYTES, ...prefixes] = decodeWords(bytes);
  const ids = latin1(list).split(',');
  const isByDefault = ids.at(-1)!.startsWith(BY_DEFAULT);
  const atMostOnce = isByDefault ? prefixes.splice(Number(ids.pop()!.slice(1))) : undefined;
  const cover = { redeliver: prefixes, atMostOnce };
  for (const [at, step] of steps.entries()) if (ids[at]) step.receipt = { id: ids[at], cover };
  return ids.slice(steps.length).filter((word) => {
    const [at, id] = word.split('=');
    if (id === undefined) return true;
    const step = steps[Number(at)];
    if (step === undefined) throw invalid(`there is no step ${at} for a receipt`);
    step.receipt = { id, cover, isConditional: true };
    return false;
  });
}

/** Encodes replies, followed by the run time of each step in microseconds. */
export function writeReplies(
  replies: readonly Uint8Array[],
  steps: readonly Step[],
): readonly Uint8Array[] {
  const times = pooledBytes(4 * replies.length);
  for (let at = 0; at < replies.length; at++) {
    writeUint32(times, 4 * at, Math.round((steps[at]?.runMs ?? 0) * 1_000));
  }
  if (replies.every(({ length }) => length <= MAX_JOINED_BYTES))
    return [joinReplies(replies), times];
  const lengths = pooledBytes(4 + 4 * replies.length);
  writeLengths(lengths, replies);
  return [lengths, ...replies, times];
}

/** Like `writeReplies`, but in one array and without run times. */
export function joinReplies(replies: readonly Uint8Array[]): Uint8Array {
  let at = 4 + 4 * replies.length;
  const bytes = pooledBytes(at + rawLength(replies));
  writeLengths(bytes, replies);
  for (const reply of replies) {
    copyBytes(reply, bytes, at);
    at += reply.length;
  }
  return bytes;
}

function writeLengths(bytes: Uint8Array, replies: readonly Uint8Array[]): void {
  writeUint32(bytes, 0, replies.length);
  for (let at = 0; at < replies.length; at++) writeUint32(bytes, 4 + 4 * at, replies[at]!.length);
}

/** Decodes replies, and sets the `runMs` of `steps`. @throws DleError `DLE_INVALID_ARGUMENT` */
export function readReplies(raw: Uint8Array, steps?: readonly Step[]): Uint8Array[] {
  const reader = new ByteReader(raw, invalid);
  const lengths = reader.bytes(4 * reader.uint32());
  const view = new DataView(lengths.buffer, lengths.byteOffset, lengths.length);
  const replies: Uint8Array[] = [];
  for (let at = 0; at < lengths.length; at += 4)
    replies.push(reader.bytes(view.getUint32(at, true)));
  // Only the steps that have run have a time.
  for (let at = 0; at < (steps?.length ?? 0) && reader.at < raw.length; at++) {
    steps![at]!.runMs = reader.uint32() / 1_000;
  }
  return replies;
}

function invalid(reason: string): DleError {
  return new DleError('DLE_INVALID_ARGUMENT', `a member has sent invalid commands: ${reason}`);
}
