import { DleError } from '@dle/common';
import { EMPTY_BYTES, isBytes } from '@dle/common/internal';
import type { Control } from '@dle/net';
import type { Floor } from '@dle/storage';
import type { SnapshotChunk } from '@dle/storage/internal';

/*
 * Requests of the lane `snapshot`, from the leader to a follower (FORMAT.md, Snapshots):
 *
 *   begin   term, index, entryTerm, bytes, storedBytes raw: the state of the floor
 *           answer: after (if records have arrived), complete
 *   chunk   term, index, after, next (not in the last) raw: records
 *   finish  term, index
 *           answer: index of the installed snapshot
 */

/**
 * Identifies a transfer. There is one leader per term, and it sends one snapshot at a time to a
 * member.
 */
export interface TransferId {
  /** Term of the leader that sends. */
  readonly term: number;
  /** Index of the last entry in the snapshot. */
  readonly index: number;
}

export interface BeginRequest extends TransferId {
  readonly op: 'snapshotBegin';
  readonly floor: Floor;
  /** Approximate size of all records in the chunks. */
  readonly bytes: number;
  /** Their size on the disk of the sender. Default: `bytes`. */
  readonly storedBytes?: number | undefined;
}

export interface ChunkRequest extends TransferId {
  readonly op: 'snapshotChunk';
  readonly chunk: SnapshotChunk;
}

interface FinishRequest extends TransferId {
  readonly op: 'snapshotFinish';
}

export type SnapshotRequest = BeginRequest | ChunkRequest | FinishRequest;

/**
 * Why a receiver refuses a request:
 *
 * - `stale`: it knows a newer leader.
 * - `notWanted`: it has these entries already, or its log contains them.
 * - `elsewhere`: the transfer is at another position. The sender starts again with `begin`.
 */
export type SnapshotRefusal = 'stale' | 'notWanted' | 'elsewhere';

/** Returns the error with which a receiver refuses a request. `commit` is its commit index. */
export function snapshotRefused(
  reason: SnapshotRefusal,
  message: string,
  { commit, cause }: { readonly commit?: number; readonly cause?: unknown } = {},
): DleError {
  return new DleError('DLE_SNAPSHOT_REFUSED', message, {
    retryable: reason === 'elsewhere',
    details: { reason, ...(commit !== undefined && { commit }) },
    cause,
  });
}

/** How much of a snapshot the receiver has. */
export interface Progress {
  /** The last key that has arrived. Undefined if none has. */
  readonly after: Uint8Array | undefined;
  readonly complete: boolean;
}

/** The inverse of `parseSnapshotRequest`. */
export function encodeSnapshotRequest(request: SnapshotRequest): readonly [Control, Uint8Array] {
  const { op, term, index } = request;
  switch (op) {
    case 'snapshotBegin': {
      const { floor, bytes, storedBytes = bytes } = request;
      return [{ op, term, index, entryTerm: floor.term, bytes, storedBytes }, floor.state];
    }
    case 'snapshotChunk': {
      const { after, records, next } = request.chunk;
      return [{ op, term, index, after, next }, records];
    }
    case 'snapshotFinish':
      return [{ op, term, index }, EMPTY_BYTES];
  }
}

/** @throws DleError `DLE_FORMAT` */
export function parseSnapshotRequest(control: Control, raw: Uint8Array): SnapshotRequest {
  const { op } = control;
  const id = { term: integerField(control, 'term'), index: integerField(control, 'index') };
  switch (op) {
    case 'snapshotBegin': {
      const floor = { index: id.index, term: integerField(control, 'entryTerm'), state: raw };
      const bytes = integerField(control, 'bytes');
      const storedBytes = integerField({ storedBytes: bytes, ...control }, 'storedBytes');
      return { op, ...id, floor, bytes, storedBytes };
    }
    case 'snapshotChunk': {
      const [after, next] = [key(control, 'after'), key(control, 'next')];
      return { op, ...id, chunk: { after, records: raw, next } };
    }
    case 'snapshotFinish':
      return { op, ...id };
    default:
      throw new DleError('DLE_FORMAT', `'${String(op)}' is not a request of the lane 'snapshot'`);
  }
}

/** @throws DleError `DLE_FORMAT` */
export function parseProgress(control: Control): Progress {
  const { complete } = control;
  if (typeof complete !== 'boolean') throw invalid('complete must be true or false');
  return { after: key(control, 'after'), complete };
}

function integerField(control: Control, name: string): number {
  const value = control[name];
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 0) return value;
  throw invalid(`${name} must be a whole number`);
}

function key(control: Control, name: string): Uint8Array | undefined {
  const value = control[name];
  if (value === undefined || value === null) return undefined;
  if (isBytes(value)) return value;
  throw invalid(`${name} must be bytes`);
}

function invalid(message: string): DleError {
  return new DleError('DLE_FORMAT', `invalid snapshot message: ${message}`);
}
