import { badAnswer, FieldReader } from './field-reader.js';
import { MAX_CURSOR_LENGTH } from './limits.js';
import type { Envelope } from './message.js';
import { type RangePage, type RangeRequest, rangeRequest } from './ranges.js';

/** What the node has found in one page of a range. */
export interface CountPage extends Pick<RangePage, 'cursor' | 'index'> {
  readonly keys: number;
  /** The size of these keys, and without `keysOnly` also that of their values. */
  readonly bytes: number;
  /** The last of these keys. Empty if there are none. */
  readonly last: Uint8Array;
}

export function countRequest(
  request: Pick<RangeRequest, 'range' | 'cursor' | 'maxBytes' | 'limit' | 'keysOnly' | 'level'>,
): Envelope {
  const { control, raw } = rangeRequest({ ...request, reverse: false });
  return { control: { ...control, op: 'count' }, raw };
}

export function countResult({ last, ...control }: CountPage): Envelope {
  return { control, raw: [last] };
}

/** @throws DleError `DLE_FORMAT` */
export function parseCountPage(control: unknown, last: Uint8Array): CountPage {
  const fields = new FieldReader(control, badAnswer);
  return {
    cursor: fields.optionalText('cursor', MAX_CURSOR_LENGTH),
    index: fields.integer('index'),
    keys: fields.integer('keys'),
    bytes: fields.integer('bytes'),
    last,
  };
}
