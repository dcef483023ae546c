import type { Codec } from '@dle/common';
import { msgpackCodec, refuseSchema } from '@dle/common/internal';
import { Packr } from 'msgpackr';

/**
 * Returns the codec that stores values as MessagePack. It is smaller than JSON, and supports bytes,
 * dates and bigints. The codec does not check that a value has the type `Value`.
 */
export function msgpack<Value = unknown>(): Codec<Value>;
export function msgpack(schema?: unknown): Codec<unknown> {
  refuseSchema('msgpack', schema);
  return msgpackCodec(Packr);
}
