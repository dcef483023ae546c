import { pooledBytes } from '@dle/common/internal';

const HEAD_BYTES = 23;

/** The metadata of a paged string, which a store keeps in the record of its key. */
export interface StringHead {
  readonly length: number;
  /** The size of the base: the plain value that supplies the bytes where there is no page. */
  readonly baseBytes: number;
  readonly pageBytes: number;
  readonly pageCount: number;
  /** The size of the content of all pages. */
  readonly contentBytes: number;
  /** How often the string was written, modulo 2^32. */
  readonly version: number;
  /**
   * Whether the string was ever short enough for a watch to report its value. Its pages then keep
   * the bytes that they replace, so that a watch can rebuild earlier revisions.
   */
  readonly hasHistory: boolean;
}

export function encodeHead(head: StringHead): Uint8Array {
  const bytes = pooledBytes(HEAD_BYTES);
  const view = new DataView(bytes.buffer, bytes.byteOffset, HEAD_BYTES);
  view.setUint32(0, head.length, true);
  view.setUint32(4, head.baseBytes, true);
  view.setUint32(8, head.pageCount, true);
  view.setUint32(12, head.contentBytes, true);
  view.setUint32(16, head.version, true);
  view.setUint16(20, head.pageBytes, true);
  view.setUint8(22, head.hasHistory ? 1 : 0);
  return bytes;
}

export function decodeHead(bytes: Uint8Array): StringHead {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  return {
    length: view.getUint32(0, true),
    baseBytes: view.getUint32(4, true),
    pageCount: view.getUint32(8, true),
    contentBytes: view.getUint32(12, true),
    version: view.getUint32(16, true),
    pageBytes: view.getUint16(20, true),
    hasHistory: view.getUint8(22) === 1,
  };
}
