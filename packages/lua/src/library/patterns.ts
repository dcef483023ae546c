import { badArgument, intAt, integerAt, stringAt } from '../runtime/arguments.js';
import { allocate } from '../runtime/budget.js';
import { call } from '../runtime/call.js';
import { isDigit, toText } from '../runtime/numbers.js';
import { index } from '../runtime/operations.js';
import { fail, NATIVE_SITE } from '../runtime/stack.js';
import { byteSet, find, skip } from '../runtime/text.js';
import { TextBuilder } from '../runtime/text-builder.js';
import {
  first,
  isTrue,
  LuaFunction,
  LuaTable,
  type Native,
  NO_VALUES,
  type Results,
  typeName,
  type Value,
  type Values,
} from '../runtime/values.js';
import { Matcher } from './matcher.js';

const ORDINARY = byteSet(/[^\0^$*+?.([%-]/);

/** Turns a position that counts from the end into one that counts from 1. */
export function absolute(position: number, length: number): number {
  return position >= 0 ? position : Math.max(length + position + 1, 0);
}

/**
 * Whether a pattern has no special characters. As in Lua, only the part up to a zero byte counts.
 */
function isPlain(pattern: string): boolean {
  return (pattern[skip(pattern, 0, ORDINARY)] ?? '\0') === '\0';
}

function search(args: Values, isFind: boolean): Results {
  const text = stringAt(args, 0);
  const pattern = stringAt(args, 1);
  const given = absolute(integerAt(args, 2, 1), text.length);
  const from = Math.min(Math.max(given - 1, 0), text.length);
  if (isFind && (isTrue(args[3]) || isPlain(pattern))) {
    const at = find(text, pattern, from);
    return at < 0 ? undefined : [at + 1, at + pattern.length];
  }
  const matcher = new Matcher(text, pattern);
  const anchor = pattern.startsWith('^') ? 1 : 0;
  for (let start = from; start <= (anchor === 1 ? from : text.length); start++) {
    const end = matcher.matchAt(start, anchor);
    if (end < 0) continue;
    return isFind ? [start + 1, end, ...matcher.captures()] : matcher.results(start, end);
  }
  return undefined;
}

function gmatch(args: Values): Value {
  const text = stringAt(args, 0);
  const matcher = new Matcher(text, stringAt(args, 1));
  allocate(300);
  let from = 0;
  return new LuaFunction(() => {
    for (let start = from; start <= text.length; start++) {
      const end = matcher.matchAt(start, 0);
      if (end < 0) continue;
      from = Math.max(end, start + 1);
      return matcher.results(start, end);
    }
    return NO_VALUES;
  });
}

function gsub(args: Values): Results {
  const text = stringAt(args, 0);
  const pattern = stringAt(args, 1);
  const most = intAt(args, 3, text.length + 1);
  const replace = replacerOf(args, text);
  const matcher = new Matcher(text, pattern);
  const anchor = pattern.startsWith('^') ? 1 : 0;
  const result = new TextBuilder();
  let copied = 0;
  let count = 0;
  for (let start = 0; count < most && start <= (anchor === 1 ? 0 : text.length);) {
    const end = matcher.matchAt(start, anchor);
    if (end >= 0) {
      count++;
      result.add(text.slice(copied, start));
      replace(result, matcher, start, end);
      copied = end;
    }
    start = Math.max(end, start + 1);
  }
  result.add(text.slice(copied));
  return [result.finish(), count];
}

type Replace = (result: TextBuilder, matcher: Matcher, start: number, end: number) => void;

function replacerOf(args: Values, text: string): Replace {
  const by = args[2];
  if (by instanceof LuaFunction || by instanceof LuaTable) {
    return (result, matcher, start, end) => {
      const value =
        by instanceof LuaTable
          ? index(by, matcher.capture(0, start, end), NATIVE_SITE)
          : first(call(by, matcher.results(start, end)));
      const piece = isTrue(value) ? toText(value) : text.slice(start, end);
      result.add(piece ?? fail(`invalid replacement value (a ${typeName(value)})`));
    };
  }
  if (toText(by) === undefined) badArgument(2, 'string/function/table expected');
  const template = stringAt(args, 2);
  return (result, matcher, start, end) => {
    let from = 0;
    for (let at = find(template, '%', 0); at >= 0; at = find(template, '%', from)) {
      result.add(template.slice(from, at));
      const code = template.charCodeAt(at + 1) || 0;
      if (!isDigit(code)) result.add(String.fromCharCode(code));
      else if (code === 48) result.add(text.slice(start, end));
      else result.add(`${matcher.capture(code - 49, start, end)}`);
      from = at + 2;
    }
    result.add(template.slice(from));
  };
}

const GMATCH = new LuaFunction(gmatch);

/** The functions of `string` that take patterns. */
export const PATTERN_FUNCTIONS: Record<string, Native | LuaFunction> = {
  find: (args) => search(args, true),
  match: (args) => search(args, false),
  gmatch: GMATCH,
  gfind: GMATCH,
  gsub,
};
