import { CODES } from '../../rdb/format.js';
import { idText, int64Text, lengthText, nodeText, stringText } from '../../rdb/output.js';
import { thresholds } from '../../thresholds.js';
import { unpackFields } from '../streams/entries.js';
import { Group } from '../streams/group.js';
import { type Id, MIN_ID } from '../streams/ids.js';
import type { Stream } from '../streams/stream.js';

/** The default limits of a node in Redis. */
const NODE_ENTRIES = 100;
const NODE_BYTES = 4_096;

/**
 * Yields the type code and the RDB encoding of a stream. `isForRedis6` leaves out the counters that
 * Redis 6 lacks.
 */
export function* streamSlices(stream: Stream, isForRedis6: boolean): Generator<string> {
  const code = isForRedis6 ? CODES.stream : oldestCodeOf(stream);
  yield String.fromCharCode(code);
  let nodes = 0;
  for (const _ of nodesOf(stream)) if (++nodes % 16 === 0) yield '';
  let text = lengthText(nodes);
  for (const part of partsOf(stream, code)) {
    text += part;
    if (text.length < thresholds.sliceBytes) continue;
    yield text;
    text = '';
  }
  yield text;
}

/**
 * Returns the oldest encoding that loses nothing. An older one suffices if Redis derives the same
 * counters and times from it that the stream has.
 */
function oldestCodeOf(stream: Stream): number {
  let hasCounts = stream.entriesAdded !== stream.entries.size || stream.maxDeletedId !== MIN_ID;
  for (const group of Group.allOf(stream)) {
    hasCounts ||= group.entriesRead !== stream.addedUpTo(group.lastId);
    for (const { seenAt, activeAt } of group.consumers()) {
      if (activeAt !== seenAt) return CODES.streamWithActivity;
    }
  }
  return hasCounts ? CODES.streamWithCounts : CODES.stream;
}

function* nodesOf({ entries }: Stream): Generator<[id: Id, packed: string][]> {
  for (const at = entries.first(); at.isItem;) {
    const node: [Id, string][] = [];
    for (let bytes = 0; at.isItem && node.length < NODE_ENTRIES && bytes < NODE_BYTES; at.next()) {
      node.push([at.key, at.value]);
      bytes += at.value.length;
    }
    yield node;
  }
}

function* partsOf(stream: Stream, code: number): Generator<string> {
  const hasCounts = code >= CODES.streamWithCounts;
  for (const node of nodesOf(stream)) {
    yield nodeText(node.map(([id, packed]) => [id, unpackFields(packed)]));
  }
  yield lengthText(stream.entries.size) + idText(stream.lastId);
  if (hasCounts) {
    yield idText(stream.firstId) + idText(stream.maxDeletedId) + lengthText(stream.entriesAdded);
  }
  yield lengthText(Group.countOf(stream));
  for (const group of Group.allOf(stream)) {
    yield stringText(group.name) + idText(group.lastId);
    if (hasCounts) yield lengthText(group.entriesRead);
    yield lengthText(group.pendingCount());
    for (const { id, deliveredAt, deliveries } of group.pendingFrom(MIN_ID)) {
      yield id + timeText(deliveredAt) + lengthText(deliveries);
    }
    yield lengthText(group.consumerCount);
    for (const { name, seenAt, activeAt } of group.consumers()) {
      yield stringText(name) + timeText(seenAt);
      if (code >= CODES.streamWithActivity) yield timeText(activeAt);
      yield lengthText(group.pendingCount(name));
      yield* group.idsOf(name);
    }
  }
}

function timeText(time: number): string {
  return int64Text(Math.trunc(time));
}
