/**
 * Redis finds the digits of a double with Grisu2 (Loitsch, "Printing Floating-Point Numbers Quickly
 * and Accurately with Integers"). That scales the double in 64 bits, and so can end on more digits
 * or on another last digit than JavaScript, which is exact.
 */

/** Grisu2 scales by 10^4, 10^-4, 10^-12 and so on, each rounded to 64 bits. */
const FIRST_POWER = -348;
const POWER_STEP = 8;
const POWERS = 87;
/** The scaled double has 32 to 60 bits behind its point. */
const MIN_FRACTION_BITS = 32;
const MAX_FRACTION_BITS = 60;

const bits = new DataView(new ArrayBuffer(8));

/** The powers of ten that a double holds exactly. */
const TENS = Array.from({ length: 23 }, (_, power) => Number(`1e${power}`));
/** Twice the largest error of Grisu2, as a share of the distance between two doubles. */
const ERROR = 2 ** -9;

/**
 * Whether Grisu2 certainly finds the digits that JavaScript has for a positive double, with
 * `places` of them behind the point. It may not if that decimal is almost as near to another
 * double, or another decimal almost as near to this double. That is so for few in a thousand.
 */
export function agreesWithGrisu(value: number, places: number): boolean {
  if (places < 0 || places >= TENS.length) return false;
  bits.setFloat64(0, value);
  bits.setUint32(0, bits.getUint32(0) & 0x7ff0_0000);
  bits.setUint32(4, 0);
  const powerOfTwo = bits.getFloat64(0);
  // All three distances are in units of the last decimal place.
  const toNextDouble = powerOfTwo * Number.EPSILON * TENS[places]!;
  const toDecimal = distanceToInteger(value, TENS[places]!);
  const toBound = toNextDouble / (value === powerOfTwo ? 4 : 2);
  return toDecimal + toNextDouble * ERROR < Math.min(toBound, 0.5);
}

/** Returns how far the exact product is from the nearest integer. This is Dekker's product. */
function distanceToInteger(a: number, b: number): number {
  const product = a * b;
  const aHigh = upperHalf(a);
  const bHigh = upperHalf(b);
  const aLow = a - aHigh;
  const bLow = b - bHigh;
  const roundedOff = aHigh * bHigh - product + aHigh * bLow + aLow * bHigh + aLow * bLow;
  const rest = product - Math.round(product) + roundedOff;
  return Math.abs(rest - Math.round(rest));
}

/** Rounds to 26 bits, so that the product of two such numbers is exact. */
function upperHalf(number: number): number {
  const spread = number * (2 ** 27 + 1);
  return spread - (spread - number);
}

/** Returns a positive double in the form of `toExponential`, with the digits of Redis. */
export function toExponentialByGrisu(value: number): string {
  bits.setFloat64(0, value);
  const fraction = BigInt.asUintN(52, bits.getBigUint64(0));
  const biased = bits.getUint16(0) >> 4;
  // A subnormal double has no leading 1, and so is shifted further.
  const shift = biased > 0 ? 11 : 64 - fraction.toString(2).length;
  const significand = (biased > 0 ? fraction | (1n << 52n) : fraction) << BigInt(shift);
  const halfStep = 1n << BigInt(shift - 1);
  const { power, factor, fractionBits } = scaleFor(Math.max(biased, 1) - 1_075 - shift);
  // Twenty more decimal places leave no digit behind the point.
  const scaled = (number: bigint, margin: bigint): bigint =>
    (((number * factor + (1n << 63n)) >> 64n) + margin) * 10n ** 20n;
  const low = scaled(significand - (fraction === 0n ? halfStep / 2n : halfStep), 1n);
  const high = scaled(significand + halfStep, -1n);
  // Find the largest power of ten that has a multiple between the bounds, and its nearest multiple.
  let unit = 1n << BigInt(fractionBits);
  let place = -20 - power;
  // Redis accepts the lower bound itself only if that is a whole number after scaling.
  const width = high - low + (low % (unit * 10n ** 20n) === 0n ? 1n : 0n);
  for (; high % (unit * 10n) < width; place++) unit *= 10n;
  let digits = (scaled(significand, 0n) + unit / 2n) / unit;
  if (digits * unit > high) digits--;
  else if (digits * unit < low) digits++;
  const text = `${digits}`;
  const exponent = place + text.length - 1;
  return `${text.replace(/^.(?=.)/, '$&.')}e${exponent < 0 ? '' : '+'}${exponent}`;
}

/** Returns the power of ten that Redis takes for a significand of 64 bits times 2^`exponent`. */
function scaleFor(exponent: number): { power: number; factor: bigint; fractionBits: number } {
  const guess = Math.trunc(-(exponent + POWERS) * Math.log10(2));
  for (let power = guess - ((guess - FIRST_POWER) % POWER_STEP); ;) {
    const shift = 63 - Math.floor(power * Math.log2(10));
    const fractionBits = shift - exponent - 64;
    if (fractionBits > MAX_FRACTION_BITS) power += POWER_STEP;
    else if (fractionBits < MIN_FRACTION_BITS) power -= POWER_STEP;
    else {
      const [tens, by] = [10n ** BigInt(Math.abs(power)), BigInt(shift + 1)];
      const twice = power < 0 ? (1n << by) / tens : tens << by;
      return { power, factor: (twice + 1n) >> 1n, fractionBits };
    }
  }
}
