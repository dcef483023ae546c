/** What the page sends and gets. Keys and other bytes travel as hexadecimal text. */
import { DleError } from '@dle/common';
import type { CellView } from '@dle/console/internal';

export type Query = URLSearchParams;

/** How much of a member or a job a list shows. The rest can be downloaded. */
const CELL_BYTES = 1_024;
/** The same for a value or a job that is shown alone. */
export const SHOWN_BYTES = 65_536;

/** @throws DleError `DLE_INVALID_ARGUMENT` */
export function fieldsIn(json: string): Readonly<Record<string, unknown>> {
  try {
    return Object(JSON.parse(json)) as Record<string, unknown>;
  } catch {
    throw invalid('the request body is not JSON');
  }
}

/** @throws DleError `DLE_INVALID_ARGUMENT` */
export function hexIn(query: Query, name: string): Buffer {
  return fromHex(query.get(name) ?? '', name);
}

/** @throws DleError `DLE_INVALID_ARGUMENT` */
export function fromHex(text: string, name: string): Buffer {
  if (/^(?:[0-9a-f]{2})*$/.test(text)) return Buffer.from(text, 'hex');
  throw invalid(`${name} must be hexadecimal`);
}

export function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

export function toHex(bytes: Uint8Array): string {
  return bytes.toHex();
}

export function cellOf(bytes: Uint8Array, most: number = CELL_BYTES): CellView {
  return { start: toHex(bytes.subarray(0, most)), bytes: bytes.length };
}

export function invalid(message: string): DleError {
  return new DleError('DLE_INVALID_ARGUMENT', message);
}
