import { toExponentialByGrisu } from './grisu.js';

/** Redis prints all digits of an integer up to this value. */
const MAX_PLAIN_INTEGER = 2 ** 62;

/** Returns the text that Redis has for a double: the fewest digits that suffice. */
export function printDouble(value: number): string {
  if (Number.isSafeInteger(value)) return Object.is(value, -0) ? '-0' : `${value}`;
  if (Number.isNaN(value)) return 'nan';
  if (value < 0) return `-${printDouble(-value)}`;
  if (value === Number.POSITIVE_INFINITY) return 'inf';
  if (value <= MAX_PLAIN_INTEGER && Number.isInteger(value)) return `${BigInt(value)}`;
  if (value >= 1e-3 && !Number.isInteger(value)) {
    // JavaScript prints the same, unless Redis uses an exponent, or rounds a tie: see `shortest`.
    const text = `${value}`;
    const places = text.length - text.indexOf('.') - 1;
    if ((value < 1e4 || places < 7) && (text.length < 17 || !isTie(value, places))) return text;
  }
  const scientific = shortest(value);
  const mark = scientific.indexOf('e');
  const exponent = Number(scientific.slice(mark + 1));
  const digits = scientific[0] + scientific.slice(2, Math.max(mark, 2));
  // The zeros behind the digits or, if negative, the places behind the point.
  const zeros = exponent + 1 - digits.length;
  if (zeros > 7 || (zeros < -6 && Math.abs(exponent) > 3)) return scientific;
  return exponent < 0 ? `0.${'0'.repeat(-exponent - 1)}${digits}` : withPoint(digits, exponent + 1);
}

function shortest(value: number): string {
  const text = value.toExponential();
  const mark = text.indexOf('e');
  // Grisu2 in BigInt is too slow for all scores. Outside of ties, it rarely gives other digits.
  const places = mark - 2 - Number(text.slice(mark + 1));
  return mark >= 17 && isTie(value, places) ? toExponentialByGrisu(value) : text;
}

/** Whether `value` lies exactly between two decimals with so many places behind the point. */
function isTie(value: number, places: number): boolean {
  return (value * 2 ** places) % 1 === 0.5;
}

function withPoint(digits: string, inFront: number): string {
  if (digits.length <= inFront) return digits.padEnd(inFront, '0');
  return `${digits.slice(0, inFront)}.${digits.slice(inFront)}`;
}
