import { badArgument, intAt, numberAt } from '../runtime/arguments.js';
import { work } from '../runtime/budget.js';
import { scale } from '../runtime/numbers.js';
import { power } from '../runtime/operations.js';
import { fail } from '../runtime/stack.js';
import { type Native, NO_VALUES, type Value, type Values } from '../runtime/values.js';

const RANDOM_MAX = 2 ** 31 - 1;
const HALF = 2 ** 24;
const RADIANS_PER_DEGREE = Math.PI / 180;

/** The 48 bits of the generator `lrand48` of POSIX, in two halves. */
let high = 0;
let low = 0;

/**
 * If set, it replaces the generator, so that scripts share no state and do not get the same
 * numbers.
 */
let source: (() => number) | undefined;

export function startRandom(seed: number, random?: () => number): void {
  source = random;
  high = seed >>> 8;
  low = (seed & 255) * 65_536 + 0x330e;
}

function nextRandom(): number {
  if (source !== undefined) return Math.floor(source() * 2 ** 31);
  // The multiplier is 0x5de_ece66d.
  const lower = low * 0xec_e66d + 0xb;
  high = (high * 0xec_e66d + low * 0x5de + Math.floor(lower / HALF)) % HALF;
  low = lower % HALF;
  return high * 128 + (low >>> 17);
}

function random(args: Values): number {
  work(50);
  const fraction = (nextRandom() % RANDOM_MAX) / RANDOM_MAX;
  if (args.length === 0) return fraction;
  if (args.length > 2) fail('wrong number of arguments');
  const from = args.length === 1 ? 1 : intAt(args, 0);
  const to = intAt(args, args.length - 1);
  if (from > to) badArgument(args.length - 1, 'interval is empty');
  return Math.floor(fraction * ((to - from + 1) | 0)) + from;
}

function frexp(value: number): Values {
  if (value === 0 || !Number.isFinite(value)) return [value, 0];
  let exponent = Math.floor(Math.log2(Math.abs(value)));
  while (Math.abs(scale(value, -exponent)) >= 1) exponent++;
  return [scale(value, -exponent), exponent];
}

function modf(value: number): Values {
  const fraction = Math.abs(value) === Infinity ? Math.sign(value) * 0 : value % 1;
  return [Math.trunc(value), fraction];
}

function unary(compute: (value: number) => number | Values): Native {
  return (args) => compute(numberAt(args, 0));
}

function binary(compute: (a: number, b: number) => number): Native {
  return (args) => {
    work(100);
    const second = numberAt(args, 1);
    return compute(numberAt(args, 0), second);
  };
}

function extreme(isBetter: (a: number, b: number) => boolean): Native {
  return (args) => {
    let best = numberAt(args, 0);
    for (let at = 1; at < args.length; at++) {
      const value = numberAt(args, at);
      if (isBetter(value, best)) best = value;
    }
    return best;
  };
}

const SAME_AS_JAVASCRIPT = [
  ...(['abs', 'ceil', 'floor', 'sqrt', 'exp', 'log', 'log10'] as const),
  ...(['sin', 'cos', 'tan', 'asin', 'acos', 'atan', 'sinh', 'cosh', 'tanh'] as const),
];

export const MATH_LIBRARY: Record<string, Value | Native> = {
  ...Object.fromEntries(SAME_AS_JAVASCRIPT.map((name) => [name, unary(Math[name])])),
  atan2: binary(Math.atan2),
  deg: unary((value) => value / RADIANS_PER_DEGREE),
  fmod: binary((a, b) => a % b),
  frexp: unary(frexp),
  huge: Infinity,
  ldexp: binary((value, exponent) => scale(value, exponent | 0)),
  max: extreme((a, b) => a > b),
  min: extreme((a, b) => a < b),
  mod: binary((a, b) => a % b),
  modf: unary(modf),
  pi: Math.PI,
  pow: binary(power),
  rad: unary((value) => value * RADIANS_PER_DEGREE),
  random,
  randomseed: (args) => {
    startRandom(intAt(args, 0));
    return NO_VALUES;
  },
};
