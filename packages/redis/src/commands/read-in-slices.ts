import type { Protocol, Step } from '../backend.js';
import type { Keyspace } from '../keyspace.js';
import { Refusal } from '../protocol/errors.js';
import { RespWriter } from '../protocol/resp-writer.js';
import { thresholds } from '../thresholds.js';
import { hasArity } from './command.js';
import { KEY_COMMANDS } from './run-step.js';
import type { Slices } from './slices.js';

/**
 * Runs a single command that reads many members, and yields the same reply as `runStep` in pieces
 * of about 64 KiB. It keeps only a few pages in memory, whatever the size of the reply. An empty
 * piece only lets the caller pause. Returns undefined for all other steps.
 *
 * The keyspace is not used before the first piece is requested, and must not change from then until
 * the last one. The generator throws the errors of the keyspace.
 */
export function readInSlices(
  step: Step,
  keyspace: Keyspace,
  protocol: Protocol,
): Generator<Uint8Array> | undefined {
  if (step.isTransaction || step.isWoken) return undefined;
  const words = step.commands[0]!;
  const found = KEY_COMMANDS.find(words[0]!);
  const slices = found?.slices;
  if (slices === undefined || !hasArity(found!, words)) return undefined;
  const writer = new RespWriter(protocol, true);
  return encode(writer, () => {
    keyspace.database = step.database ?? 0;
    return slices(words, keyspace, writer);
  });
}

function* encode(writer: RespWriter, begin: () => Slices): Generator<Uint8Array> {
  try {
    for (const _ of begin()) yield* piecesOf(writer.take());
    if (writer.length > 0) yield* piecesOf(writer.take());
  } catch (thrown) {
    if (!(thrown instanceof Refusal)) throw thrown;
    yield thrown.reply;
  }
}

function* piecesOf(slice: Uint8Array): Generator<Uint8Array> {
  let at = 0;
  for (; slice.length - at >= 2 * thresholds.sliceBytes; at += thresholds.sliceBytes) {
    yield slice.subarray(at, at + thresholds.sliceBytes);
  }
  yield at === 0 ? slice : slice.subarray(at);
}
