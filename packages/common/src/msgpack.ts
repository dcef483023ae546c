import type { Codec } from './codecs.js';
import { checkStorable } from './storable.js';

/** `Packr` of msgpackr. This package does not depend on it, so its users pass the class. */
type PackrClass = new (
  options: object,
) => {
  pack(value: unknown): Uint8Array;
  unpack(bytes: Uint8Array): unknown;
};

/** Returns the codec behind `msgpack()` of the store and of the client. */
export function msgpackCodec(Packr: PackrClass): Codec<unknown> {
  const options = {
    useRecords: false,
    skipValues: [undefined],
    encodeUndefinedAsNil: true,
  };
  const packr = new Packr(options);
  return {
    encode: (value) => {
      const packed = packr.pack(value);
      checkStorable(value, 'MessagePack');
      return packed;
    },
    decode: (value) => {
      // msgpackr reads the numbers of `value` through this property. It adds one if none is there.
      const dataView = new NumberView(value.buffer, value.byteOffset, value.length);
      return packr.unpack(Object.assign(value, { dataView }));
    },
  };
}

/**
 * Reads a uint 64 as a number where that is exact. Other libraries write all integers from 2^32 on
 * in this way, while this codec writes only bigints from 2^63 on.
 */
class NumberView extends DataView<ArrayBufferLike> {
  override getBigUint64(at: number): bigint {
    const value = super.getBigUint64(at);
    return value <= Number.MAX_SAFE_INTEGER ? (Number(value) as unknown as bigint) : value;
  }
}
