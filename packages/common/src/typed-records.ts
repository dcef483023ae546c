import { checkWellFormed, toText } from './bytes.js';
import type { Codec } from './codecs.js';
import { DleError, isError } from './errors.js';

/** Converts the keys and values of a space: keys leave out its prefix, and values have a type. */
export class TypedRecords<Value> {
  readonly prefix: string;
  readonly codec: Codec<Value>;

  /** `call` names the call in errors. @throws DleError `DLE_INVALID_ARGUMENT` */
  constructor(prefix: string, codec: Codec<Value>, call: string = 'space') {
    if (typeof codec?.encode !== 'function' || typeof codec.decode !== 'function') {
      const message = 'the codec must be utf8, bytes, json(), msgpack() or { encode, decode }';
      throw new DleError('DLE_INVALID_ARGUMENT', `${call}: ${message}`);
    }
    if (typeof prefix !== 'string') {
      throw new DleError('DLE_INVALID_ARGUMENT', 'space: the prefix must be a string');
    }
    checkWellFormed(prefix, 'prefix');
    this.prefix = prefix;
    this.codec = codec;
  }

  /** Returns the whole key. @throws DleError `DLE_INVALID_ARGUMENT` */
  readonly keyOf = (key: string): string => {
    if (typeof key === 'string') return this.prefix + key;
    throw new DleError('DLE_INVALID_ARGUMENT', 'the key of a space must be a string');
  };

  /** Returns the key without the prefix. @throws DleError `DLE_FORMAT`: it is not UTF-8 */
  relative(key: Uint8Array): string {
    const text = toText(key);
    if (text !== undefined) return text.slice(this.prefix.length);
    const message = `the space "${this.prefix}" has a key that is not UTF-8: ${key.toHex()}`;
    throw new DleError('DLE_FORMAT', message);
  }

  /** @throws DleError `DLE_INVALID_ARGUMENT`, naming the key */
  encode(key: string, value: Value): Uint8Array | string {
    try {
      const encoded = this.codec.encode(value);
      if (encoded === undefined) throw new Error('the codec has returned nothing');
      return encoded;
    } catch (cause) {
      throw this.#unfit(
        'DLE_INVALID_ARGUMENT',
        `the value for "${key}" cannot be encoded`,
        key,
        cause,
      );
    }
  }

  /** Bytes as `key` are the whole key. @throws DleError `DLE_FORMAT`, naming the key */
  decode(key: string | Uint8Array, value: Uint8Array | undefined): Value | undefined {
    try {
      return value === undefined ? undefined : this.codec.decode(value);
    } catch (cause) {
      const name = typeof key === 'string' ? key : this.relative(key);
      throw this.#unfit('DLE_FORMAT', `the value of "${name}" cannot be decoded`, name, cause);
    }
  }

  #unfit(
    code: 'DLE_INVALID_ARGUMENT' | 'DLE_FORMAT',
    what: string,
    key: string,
    cause: unknown,
  ): DleError {
    const why = isError(cause) ? cause.message : String(cause);
    return new DleError(code, `space "${this.prefix}": ${what}: ${why}`, {
      cause,
      details: { key },
    });
  }
}
