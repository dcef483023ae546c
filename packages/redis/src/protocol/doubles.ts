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
    const isPlain = value < 1e4 || text.length - text.indexOf('.') <= 7;
    if (isPlain && (text.length < 14 || !Number.isInteger(value * 2 ** 18))) return text;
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
  if (text.length < 18 || !Number.isInteger(value * 2 ** 18)) return text;
  // Of two equally near decimals, JavaScript takes the even one, and Redis the greater one.
  const roundedUp = value.toExponential(text.indexOf('e') - 2);
  return Number(roundedUp) === value ? roundedUp : text;
}

function withPoint(digits: string, inFront: number): string {
  if (digits.length <= inFront) return digits.padEnd(inFront, '0');
  return `${digits.slice(0, inFront)}.${digits.slice(inFront)}`;
}
