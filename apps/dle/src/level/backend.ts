/** What `DleLevel` needs of a store or a cluster, and the options that abstract-level passes on. */
import type { BatchOperation, BytesLike, Snapshot, StoredBytes } from '@dle/storage';
import type { Format } from './formats.js';

export interface Opening {
  readonly createIfMissing?: boolean | undefined;
  readonly errorIfExists?: boolean | undefined;
  readonly compression?: boolean | undefined;
}

/** The options of any call. The bounds are encoded already. */
export interface CallOptions {
  readonly keyEncoding: Format;
  readonly valueEncoding: Format;
  readonly gt?: BytesLike | undefined;
  readonly gte?: BytesLike | undefined;
  readonly lt?: BytesLike | undefined;
  readonly lte?: BytesLike | undefined;
  readonly reverse: boolean;
  /** -1 means no limit. */
  readonly limit: number;
  readonly keys?: boolean;
  readonly values?: boolean;
  readonly signal?: AbortSignal | null;
  readonly snapshot?: { readonly inStore: Snapshot } | null;
  readonly sync?: boolean | null;
}

/** What a cursor returns for each key: key and value, only the key, or only the value. */
export type Shape = 'iterator' | 'keys' | 'values';
export type Found = StoredBytes | [StoredBytes, StoredBytes];

export interface Cursor {
  /** Returns up to `count` results, and none only at the end. */
  nextv(count: number): Promise<Found[]>;
  seek(target: BytesLike): void;
  close(): Promise<void>;
}

export interface Backend {
  open(options: Opening): Promise<void>;
  /** Waits for the writes in progress. */
  close(): Promise<void>;
  get(key: BytesLike, options: CallOptions): Promise<StoredBytes | undefined>;
  getSync(key: BytesLike, options: CallOptions): StoredBytes | undefined;
  getMany(keys: BytesLike[], options: CallOptions): Promise<(StoredBytes | undefined)[]>;
  hasMany(keys: BytesLike[], options: CallOptions): Promise<boolean[]>;
  put(key: BytesLike, value: BytesLike, options: CallOptions): Promise<unknown>;
  del(key: BytesLike, options: CallOptions): Promise<unknown>;
  /** The operations have further fields, such as their encodings. */
  batch(operations: readonly BatchOperation[], options: CallOptions): Promise<unknown>;
  clear(options: CallOptions): Promise<void>;
  compact(): Promise<void>;
  cursor(shape: Shape, options: CallOptions): Cursor;
  snapshot(): Snapshot;
}
