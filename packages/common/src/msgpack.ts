import { type Codec, hiddenContentOf } from './codecs.js';

/** `Packr` of msgpackr. This package has no dependencies, so its users pass the class. */
type PackrClass = new (
  options: object,
) => {
  pack(value: unknown): Uint8Array;
  unpack(bytes: Uint8Array): unknown;
};

/** How msgpackr writes an object without fields. */
const EMPTY_OBJECT = 0x80;
/** Types that have no enumerable fields, and that msgpackr still stores correctly. */
const STORED_WHOLE: ReadonlySet<string> = new Set(['ArrayBuffer', 'Date', 'Error', 'RegExp']);

/** Returns the codec behind `msgpack()` of the store and of the client. */
export function msgpackCodec(Packr: PackrClass): Codec<unknown> {
  const options = {
    useRecords: false,
    skipValues: [undefined],
    encodeUndefinedAsNil: true,
    onInvalidDate: () => null,
  };
  const packr = new Packr(options);
  return {
    encode: (value) => {
      const packed = packr.pack(value);
      // Hidden content shows as an empty map, so only such bytes need the slower second pass.
      if (packed.includes(EMPTY_OBJECT)) refuseHiddenContent(value);
      return packed;
    },
    decode: (value) => {
      // msgpackr reads the numbers of `value` through this property. It adds one if none is there.
      const dataView = new NumberView(value.buffer, value.byteOffset, value.length);
      return packr.unpack(Object.assign(value, { dataView }));
    },
  };
}

/** Throws for an object that has content, but would be stored as an empty one. */
function refuseHiddenContent(value: unknown): void {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return;
  if ('toJSON' in value) return;
  const isCollection = value instanceof Map || value instanceof Set;
  const type = isCollection ? undefined : hiddenContentOf(value);
  if (type !== undefined && !STORED_WHOLE.has(type)) {
    throw new TypeError(
      `MessagePack would store the ${type} as {}: convert it, or give it a toJSON`,
    );
  }
  for (const inner of isCollection ? value.values() : Object.values(value))
    refuseHiddenContent(inner);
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
