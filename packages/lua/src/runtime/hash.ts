import { SLICE, touch, work } from './budget.js';

/*
 * The hash functions of the Lua in Redis. They decide the order of `pairs`, and when a table grows.
 */

const double = new Float64Array(1);
const halves = new Int32Array(double.buffer);

export function hashOfString(text: string): number {
  touch(text);
  let hash = text.length;
  for (let at = text.length - 1; at >= 0;) {
    const last = Math.max(at - SLICE, 0);
    work((at - last) * 2);
    for (; at >= last; at--) hash ^= ((hash << 5) + (hash >>> 2) + text.charCodeAt(at)) | 0;
  }
  return hash;
}

export function hashOf(
  key: undefined | boolean | number | string | { readonly id: number },
): number {
  if (typeof key === 'string') return hashOfString(key);
  if (typeof key === 'object') return key.id | 0;
  if (typeof key !== 'number') return key === true ? 1 : 0;
  if (key === 0) return 0;
  double[0] = key;
  return (halves[0]! + halves[1]!) | 0;
}
