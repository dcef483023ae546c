import { agreesWithGrisu, toExponentialByGrisu } from './grisu.js';

/** Redis prints all digits of an integer up to this value. */
const MAX_PLAIN_INTEGER = 2 ** 62;

/** Returns the text that Redis has for a double: nearly always the fewest digits. */
export function printDouble(value: number): string {
  if (Number.isSafeInteger(value)) return Object.is(value, -0) ? '-0' : `${value}`;
  if (Number.isNaN(value)) return 'nan';
  if (value < 0) return `-${printDouble(-value)}`;
  if (value === Number.POSITIVE_INFINITY) return 'inf';
  if (value <= MAX_PLAIN_INTEGER && Number.isInteger(value)) return `${BigInt(value)}`;
  if (value >= 1e-3 && !Number.isInteger(value)) {
    // JavaScript prints the same, unless Redis uses an exponent, or finds other digits.
    const text = `${value}`;
    const places = text.length - text.indexOf('.') - 1;
    if ((value < 1e4 || places < 7) && agreesWithGrisu(value, places)) return text;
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
  const places = Math.max(0, mark - 2) - Number(text.slice(mark + 1));
  // Grisu2 in BigInt is too slow for all scores.
  return agreesWithGrisu(value, places) ? text : toExponentialByGrisu(value);
}

function withPoint(digits: string, inFront: number): string {
  if (digits.length <= inFront) return digits.padEnd(inFront, '0');
  return `${digits.slice(0, inFront)}.${digits.slice(inFront)}`;
}
