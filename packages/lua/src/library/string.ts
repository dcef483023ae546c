import { badArgument, functionAt, intAt, integerAt, stringAt } from '../runtime/arguments.js';
import { allocate, SLICE, settle, work } from '../runtime/budget.js';
import { MAX_STRING } from '../runtime/operations.js';
import { fail } from '../runtime/stack.js';
import { allocateString, TextBuilder } from '../runtime/text-builder.js';
import type { Native, Results, Value, Values } from '../runtime/values.js';
import { MAX_RESULTS } from './base.js';
import { format } from './format.js';
import { absolute, PATTERN_FUNCTIONS } from './patterns.js';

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
  const length = text.length * count;
  if (length > MAX_STRING) allocateString(length);
  // V8 repeats a string by doubling it, and copies the bytes only when the result is read.
  allocate(32 * (33 - Math.clz32(count)));
  work(Math.min(length, SLICE) >> 2);
  return settle(text.repeat(count));
}

/** Implements `string.sub`. The result shares its memory with the original string. */
function sub(args: Values): string {
  const text = stringAt(args, 0);
  const from = Math.max(absolute(integerAt(args, 1), text.length), 1);
  allocate(32);
  return text.slice(from - 1, absolute(integerAt(args, 2, -1), text.length));
}

/** Makes a function that changes a copy of its argument, slice by slice. */
function onBytes(change: (bytes: Buffer) => void, isBackwards = false): Native {
  return (args) => {
    const text = stringAt(args, 0);
    const result = new TextBuilder();
    for (let at = 0; at < text.length; at += SLICE) {
      const end = isBackwards ? text.length - at : at + SLICE;
      const slice = text.slice(Math.max(end - SLICE, 0), end);
      work(150 + slice.length * 3);
      allocate(slice.length);
      const bytes = Buffer.from(slice, 'latin1');
      change(bytes);
      result.add(bytes.toString('latin1'));
    }
    return result.finish();
  };
}

/**
 * Returns a function that switches the case of the 26 ASCII letters from the code `a` on. The
 * methods of JavaScript would change other bytes too.
 */
function switchCase(a: number): Native {
  return onBytes((bytes) => {
    for (let at = 0; at < bytes.length; at++) {
      if (bytes[at]! >= a && bytes[at]! < a + 26) bytes[at]! ^= 32;
    }
  });
}

export const STRING_LIBRARY: Record<string, Native | Value> = {
  ...PATTERN_FUNCTIONS,
  byte,
  char,
  dump: (args) => functionAt(args, 0) && fail('unable to dump given function'),
  format,
  len: (args) => (typeof args[0] === 'string' ? args[0] : stringAt(args, 0)).length,
  lower: switchCase(65),
  rep,
  reverse: onBytes((bytes) => bytes.reverse(), true),
  sub,
  upper: switchCase(97),
};
