import { crc32Between } from '@dle/common/internal';
import { type Origin, unknownFormat } from '../shared/errors.js';

/** In every format version, the last four bytes of a header are its checksum. */
const SMALLEST_HEADER = 8;
/**
 * Larger than the headers of all versions. It limits a length field whose checksum is not verified
 * yet.
 */
const LARGEST_HEADER = 4_096;

/** Returns the CRC-32 of the header at `offset` without its last four bytes. */
export function headerChecksum(bytes: Uint8Array, offset: number, headerLength: number): number {
  return crc32Between(bytes, offset, offset + headerLength - 4);
}

/**
 * Whether the header at `offset` has a valid checksum, in any format version. An unknown version is
 * a newer format only if the header is valid. Otherwise it is damage.
 */
export function isIntact(
  bytes: Uint8Array,
  view: DataView,
  offset: number,
  headerLength: number,
): boolean {
  if (headerLength < SMALLEST_HEADER || headerLength > LARGEST_HEADER) return false;
  if (offset + headerLength > bytes.length) return false;
  const checksum = view.getUint32(offset + headerLength - 4, true);
  return headerChecksum(bytes, offset, headerLength) === checksum;
}

/*
 *  0       8         9       10             12          40      56          60
 *  ├ magic ┼ version ┼ flags ┼ headerLength ┼ it varies ┼ store ┼ it varies ┼ headerChecksum ┤
 */

/** Size of the header of every segment, sorted table and flush mark. */
export const FILE_HEADER_BYTES = 64;

const STORE_OFFSET = 40;

const STORE_BYTES = 16;

export interface FileHeaderFormat {
  /** The kind of file, for error messages. */
  readonly name: string;
  /** 8 characters. */
  readonly magic: string;
  /** The newest version. All older versions can be read, too. */
  readonly version: number;
  /** Offsets of reserved fields: four zero bytes each. */
  readonly reserved: readonly number[];
}

/**
 * Encodes a header. `fill` writes the fields of this format. `storeId` has 32 hexadecimal digits.
 */
export function encodeFileHeader(
  { magic, version }: Pick<FileHeaderFormat, 'magic' | 'version'>,
  storeId: string,
  fill: (view: DataView) => void,
): Uint8Array {
  const bytes = new Uint8Array(FILE_HEADER_BYTES);
  const view = new DataView(bytes.buffer);
  bytes.set(Buffer.from(magic, 'latin1'));
  view.setUint8(8, version);
  view.setUint16(10, FILE_HEADER_BYTES, true);
  bytes.set(Buffer.from(storeId, 'hex'), STORE_OFFSET);
  fill(view);
  sealFileHeader(bytes, view);
  return bytes;
}

/** Updates the checksum after the fields of a header have changed. */
export function sealFileHeader(bytes: Uint8Array, view: DataView): void {
  view.setUint32(FILE_HEADER_BYTES - 4, headerChecksum(bytes, 0, FILE_HEADER_BYTES), true);
}

/**
 * Reads the header at the beginning of `bytes`. Returns undefined if it is damaged or of another
 * kind. Throws `DLE_FORMAT` for a valid header of an unknown version.
 */
export function readFileHeader(
  format: FileHeaderFormat,
  bytes: Uint8Array,
  origin: Origin,
): { readonly view: DataView; readonly version: number; readonly storeId: string } | undefined {
  if (bytes.length < FILE_HEADER_BYTES) return undefined;
  const head = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (head.toString('latin1', 0, 8) !== format.magic) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const headerLength = view.getUint16(10, true);
  if (!isIntact(bytes, view, 0, headerLength)) return undefined;
  const version = view.getUint8(8);
  if (
    version < 1 ||
    version > format.version ||
    headerLength !== FILE_HEADER_BYTES ||
    view.getUint8(9) !== 0 ||
    format.reserved.some((offset) => view.getUint32(offset, true) !== 0)
  ) {
    throw unknownFormat(origin, 0, `${format.name} version ${version}`);
  }
  const storeId = head.toString('hex', STORE_OFFSET, STORE_OFFSET + STORE_BYTES);
  return { view, version, storeId };
}
