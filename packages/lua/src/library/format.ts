import { badArgument, numberAt, stringAt } from '../runtime/arguments.js';
import { work } from '../runtime/budget.js';
import { exponential, fixed, general, isNegative, toInteger } from '../runtime/numbers.js';
import { fail } from '../runtime/stack.js';
import { byteSet, find, skip, untilZero } from '../runtime/text.js';
import { TextBuilder } from '../runtime/text-builder.js';
import type { Values } from '../runtime/values.js';

const DIRECTIVE = /([-+ #0]{0,6})(\d{0,2})(?:\.(\d{0,2}))?(.?)/sy;
const QUOTED = new Map([
  ['"', '\\"'],
  ['\\', '\\\\'],
  ['\n', '\\\n'],
  ['\r', '\\r'],
  ['\0', '\\000'],
]);
const UNQUOTED = byteSet(/[^"\\\n\r\0]/);

interface Directive {
  readonly flags: string;
  readonly width: number;
  readonly precision: number | undefined;
  readonly letter: string;
}

/** `string.format`, which follows `printf` of C. */
export function format(args: Values): string {
  const template = stringAt(args, 0);
  const result = new TextBuilder();
  let from = 0;
  let argument = 0;
  for (let at = find(template, '%', 0); at >= 0; at = find(template, '%', from)) {
    const isEscaped = template[at + 1] === '%';
    result.add(template.slice(from, isEscaped ? at + 1 : at));
    from = at + 2;
    if (isEscaped) continue;
    if (++argument >= args.length) badArgument(argument, 'no value');
    work(250);
    DIRECTIVE.lastIndex = at + 1;
    const [all, flags = '', width, digits, letter = ''] = DIRECTIVE.exec(template)!;
    if (flags.length > 5) fail('invalid format (repeated flags)');
    if (letter >= '0' && letter <= '9') fail('invalid format (width or precision too long)');
    from = at + 1 + all.length;
    const precision = digits === undefined ? undefined : Number(digits);
    if (letter === 'q') quote(result, stringAt(args, argument));
    else result.add(convert({ flags, width: Number(width), precision, letter }, args, argument));
  }
  result.add(template.slice(from));
  return result.finish();
}

function convert(directive: Directive, args: Values, at: number): string {
  const { letter, precision } = directive;
  if (letter === 's') {
    const text = stringAt(args, at);
    if (precision === undefined && text.length >= 100) return text;
    return pad(directive, '', untilZero(text.slice(0, precision)), false);
  }
  if (letter === 'c') {
    const value = numberAt(args, at);
    const code = Math.abs(value) < 2 ** 31 ? value & 255 : 0;
    return untilZero(pad(directive, '', String.fromCharCode(code), false));
  }
  if (letter !== '' && 'diouxX'.includes(letter)) return integer(directive, numberAt(args, at));
  if (letter !== '' && 'eEfgG'.includes(letter)) return float(directive, numberAt(args, at));
  fail(`invalid option '%${untilZero(letter)}' to 'format'`);
}

function pad({ flags, width }: Directive, prefix: string, text: string, allowsZeros: boolean) {
  if (flags.includes('-')) return (prefix + text).padEnd(width);
  if (allowsZeros && flags.includes('0')) return prefix + text.padStart(width - prefix.length, '0');
  return (prefix + text).padStart(width);
}

function signOf({ flags }: Directive, hasMinus: boolean): string {
  if (hasMinus) return '-';
  if (flags.includes('+')) return '+';
  return flags.includes(' ') ? ' ' : '';
}

function integer(directive: Directive, given: number): string {
  const { flags, precision, letter } = directive;
  const isSigned = letter === 'd' || letter === 'i';
  let value = toInteger(given);
  if (!isSigned && given >= 2 ** 63) value = given < 2 ** 64 ? given : 0;
  const bits = isSigned ? BigInt(Math.abs(value)) : BigInt.asUintN(64, BigInt(value));
  const isHex = letter === 'x' || letter === 'X';
  let digits = bits.toString(isHex ? 16 : letter === 'o' ? 8 : 10);
  if (precision !== undefined) digits = (value === 0 ? '' : digits).padStart(precision, '0');
  let prefix = isSigned ? signOf(directive, value < 0) : '';
  if (flags.includes('#') && isHex && value !== 0) prefix = '0x';
  if (flags.includes('#') && letter === 'o' && !digits.startsWith('0')) digits = `0${digits}`;
  const text = pad(directive, prefix, digits, precision === undefined);
  return letter === 'X' ? text.toUpperCase() : text;
}

function float(directive: Directive, value: number): string {
  const { flags, precision = 6, letter } = directive;
  const size = Math.abs(value);
  const keepsPoint = flags.includes('#');
  let digits = Number.isNaN(value) ? 'nan' : 'inf';
  if (Number.isFinite(value)) {
    if (letter === 'f') digits = fixed(size, precision);
    else if (letter === 'e' || letter === 'E') digits = exponential(size, precision);
    else digits = general(size, precision, keepsPoint);
    if (keepsPoint && !digits.includes('.')) digits = digits.replace(/e|$/, '.$&');
  }
  const text = pad(directive, signOf(directive, isNegative(value)), digits, Number.isFinite(value));
  return letter === 'E' || letter === 'G' ? text.toUpperCase() : text;
}

function quote(result: TextBuilder, text: string): void {
  result.add('"');
  for (let from = 0; from < text.length;) {
    const at = skip(text, from, UNQUOTED);
    result.add(text.slice(from, at));
    if (at < text.length) result.add(QUOTED.get(text[at]!)!);
    from = at + 1;
  }
  result.add('"');
}
