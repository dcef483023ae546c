/**
 * Redis finds the digits of a double with Grisu2 (Loitsch, "Printing Floating-Point Numbers Quickly
 * and Accurately with Integers"). That scales the double in 64 bits, and so can end on another
 * last digit than JavaScript, which is exact.
 */

/** Grisu2 scales by 10^4, 10^-4, 10^-12 and so on, each rounded to 64 bits. */
const FIRST_POWER = -348;
const POWER_STEP = 8;
const POWERS = 87;
/** The scaled double has 32 to 60 bits behind its point. */
const MIN_FRACTION_BITS = 32;
const MAX_FRACTION_BITS = 60;

const bits = new DataView(new ArrayBuffer(8));

/** Returns a positive, normal double in the form of `toExponential`, with the digits of Redis. */
export function toExponentialByGrisu(value: number): string {
  bits.setFloat64(0, value);
  const fraction = BigInt.asUintN(52, bits.getBigUint64(0));
  const significand = (fraction | (1n << 52n)) << 11n;
  const { power, factor, fractionBits } = scaleFor((bits.getUint16(0) >> 4) - 1_086);
  // Twenty more decimal places leave no digit behind the point.
  const scaled = (number: bigint, margin: bigint): bigint =>
    (((number * factor + (1n << 63n)) >> 64n) + margin) * 10n ** 20n;
  const low = scaled(significand - (fraction === 0n ? 512n : 1_024n), 1n);
  const high = scaled(significand + 1_024n, -1n);
  // Find the largest power of ten that has a multiple between the bounds, and its nearest multiple.
  let unit = 1n << BigInt(fractionBits);
  let place = -20 - power;
  for (; high % (unit * 10n) < high - low; place++) unit *= 10n;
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
  for (let power = guess - ((guess - FIRST_POWER) % POWER_STEP); ; ) {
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
