import type { Codec } from '@dle/common';
import { msgpackCodec, refuseSchema } from '@dle/common/internal';
import { Packr } from 'msgpackr';

let shared: Codec<unknown> | undefined;

/**
 * Returns the codec that stores values as MessagePack. It is smaller than JSON, and supports bytes,
 * dates and bigints. The codec does not check that a value has the type `Value`.
 *
 * It writes only types that every MessagePack library knows: as in JSON, an undefined field is left
 * out. A bigint is an int 64, and an int 64 is read as a bigint. It refuses what would come back as
 * another type, such as a `Set`, a `Map`, a `Float32Array` or an object of a class.
 *
 * All calls return the same object, so that live maps can share their content.
 */
export function msgpack<Value = unknown>(): Codec<Value>;
export function msgpack(schema?: unknown): Codec<unknown> {
  refuseSchema('msgpack', schema);
  shared ??= msgpackCodec(Packr);
  return shared;
}
