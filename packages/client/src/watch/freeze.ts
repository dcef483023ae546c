/**
 * Freezes plain objects and arrays with everything in them. Returns whether `value` is frozen. Some
 * values cannot be, such as bytes, dates and objects of a class.
 */
export function freeze(value: unknown): boolean {
  // This is also true for strings, numbers and other primitive values.
  if (Object.isFrozen(value)) return true;
  const prototype: unknown = Object.getPrototypeOf(value);
  const isPlain = Array.isArray(value) || prototype === Object.prototype || prototype === null;
  return isPlain && Object.values(Object.freeze(value) as object).every(freeze);
}
