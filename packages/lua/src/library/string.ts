import { badArgument, functionAt, intAt, integerAt, stringAt } from '../runtime/arguments.js';
import { allocate, work } from '../runtime/budget.js';
import { fail } from '../runtime/stack.js';
import type { Native, Results, Value, Values } from '../runtime/values.js';
import { MAX_RESULTS } from './base.js';
import { format } from './format.js';
import { absolute, PATTERN_FUNCTIONS } from './patterns.js';
import { allocateString } from './text-builder.js';

function byte(args: Values): Results {
  const text = stringAt(args, 0);
  const given = absolute(integerAt(args, 1, 1), text.length);
  const last = Math.min(absolute(integerAt(args, 2, given), text.length), text.length);
  const from = Math.max(given, 1);
  if (from === last) return text.charCodeAt(from - 1);
  if (last - from + 1 + args.length > MAX_RESULTS) fail('stack overflow (string slice too long)');
  const codes: Value[] = [];
  for (let at = from; at <= last; at++) codes.push(text.charCodeAt(at - 1));
  allocate(codes.length * 8);
  return codes;
}

function char(args: Values): string {
  allocateString(args.length);
  const bytes = Buffer.allocUnsafe(args.length);
  for (let at = 0; at < args.length; at++) {
    const code = intAt(args, at);
    if (code < 0 || code > 255) badArgument(at, 'invalid value');
    bytes[at] = code;
  }
  return bytes.toString('latin1');
}

function rep(args: Values): string {
  const text = stringAt(args, 0);
  const count = Math.max(intAt(args, 1), 0);
  allocateString(text.length * count);
  return text.repeat(count);
}

/** The result shares the bytes of the string. */
function sub(args: Values): string {
  const text = stringAt(args, 0);
  const from = Math.max(absolute(integerAt(args, 1), text.length), 1);
  allocate(32);
  return text.slice(from - 1, absolute(integerAt(args, 2, -1), text.length));
}

/** Makes a function that changes a copy of the bytes of its argument. */
function onBytes(change: (bytes: Buffer) => void): Native {
  return (args) => {
    const text = stringAt(args, 0);
    work(150 + text.length * 3);
    allocateString(text.length);
    const bytes = Buffer.from(text, 'latin1');
    change(bytes);
    return bytes.toString('latin1');
  };
}

/** Switches the case of the 26 letters from `a` on. JavaScript would change other bytes too. */
function switchCase(a: number): Native {
  return onBytes((bytes) => {
    for (let at = 0; at < bytes.length; at++) {
      if (bytes[at]! >= a && bytes[at]! < a + 26) bytes[at]! ^= 32;
    }
  });
}

export const STRING_LIBRARY: Record<string, Native> = {
  ...PATTERN_FUNCTIONS,
  byte,
  char,
  dump: (args) => functionAt(args, 0) && fail('unable to dump given function'),
  format,
  len: (args) => (typeof args[0] === 'string' ? args[0] : stringAt(args, 0)).length,
  lower: switchCase(65),
  rep,
  reverse: onBytes((bytes) => bytes.reverse()),
  sub,
  upper: switchCase(97),
};
