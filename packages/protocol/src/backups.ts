import { badAnswer, FieldReader } from './field-reader.js';
import { MAX_CURSOR_LENGTH } from './limits.js';
import type { Envelope, Forwardable } from './message.js';

/**
 * Requests one part of the state of a cluster at one log index, including the records of the
 * cluster itself. The node that receives the request answers it.
 */
export interface BackupRequest {
  readonly op: 'backup';
  /** The cursor of an earlier part. Undefined for the first part, which fixes the log index. */
  readonly cursor: string | undefined;
  /** The last key of the previous part. Undefined for the first part. */
  readonly after: Uint8Array | undefined;
  /** Maximum size of the records, 1 to MAX_DUMP_PAGE_BYTES. A larger record is sent alone. */
  readonly maxBytes: number;
  /**
   * The number of parts of this size to leave out after `after`, at most `BackupPart.maxSkip`. With
   * it, a client can request a part before the previous ones have arrived.
   */
  readonly skip?: number | undefined;
}

/** Stores the time of a verified backup, which the metrics of the nodes show. */
export interface NoteBackupRequest extends Forwardable {
  readonly op: 'noteBackup';
  /** Milliseconds since 1970. */
  readonly verifiedAt: number;
}

export interface BackupPart {
  readonly cursor: string;
  readonly cluster: string;
  /** Log index and term of the last entry in the state. */
  readonly index: number;
  readonly term: number;
  /** The cluster version. See `NodeStatus`. */
  readonly level: number;
  /** Whether clients need a token. */
  readonly wantsTokens: boolean;
  /** Approximate size of all records, in bytes. */
  readonly totalBytes: number;
  /** Number of records in this part. */
  readonly count: number;
  /** Records in the format of the segment files, sorted by key. */
  readonly records: Uint8Array;
  /**
   * The last key of this part, with which the next part is requested. Undefined for the last part.
   */
  readonly next: Uint8Array | undefined;
  /** The highest `skip` that the node accepts. Undefined if it does not know that field. */
  readonly maxSkip?: number | undefined;
}

export function backupRequest({
  cursor,
  after,
  maxBytes,
  skip,
}: Omit<BackupRequest, 'op'>): Envelope {
  return { control: { op: 'backup', cursor, after, maxBytes, ...(skip && { skip }) }, raw: [] };
}

export function noteBackupRequest(verifiedAt: number): Envelope {
  return { control: { op: 'noteBackup', verifiedAt }, raw: [] };
}

export function backupResult({ records, ...part }: BackupPart): Envelope {
  return { control: { ...part }, raw: [records] };
}

/** @throws DleError `DLE_FORMAT` */
export function parseBackupPart(control: unknown, raw: Uint8Array): BackupPart {
  const fields = new FieldReader(control, badAnswer);
  return {
    cursor: fields.text('cursor', MAX_CURSOR_LENGTH),
    cluster: fields.text('cluster'),
    index: fields.integer('index'),
    term: fields.integer('term'),
    level: fields.integer('level'),
    wantsTokens: fields.flag('wantsTokens'),
    totalBytes: fields.integer('totalBytes'),
    count: fields.integer('count'),
    records: raw,
    next: fields.optionalBytes('next'),
    maxSkip: fields.optionalInteger('maxSkip'),
  };
}
