import { Userdata } from '../runtime/values.js';

/** `cjson.null` */
export const JSON_NULL: Userdata = new Userdata();

export class JsonSettings {
  /** Whether a table that is too sparse for an array becomes an object. */
  convertsSparse = 0;
  sparseRatio = 2;
  sparseSafe = 10;
  encodeDepth = 1_000;
  decodeDepth = 1_000;
  precision = 14;
  keepsBuffer = 1;
  /** For NaN and infinity: 0 refuses them, 1 writes them, 2 writes null. */
  encodesInvalid = 0;
  decodesInvalid = 1;
}
