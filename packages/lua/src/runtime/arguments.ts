import { settle, touch } from './budget.js';
import { toInteger, toNumber, toText } from './numbers.js';
import { currentSite, fail } from './stack.js';
import { LuaFunction, LuaTable, typeName, type Value, type Values } from './values.js';

/** Fails for the argument at `at`, which counts from 0. */
export function badArgument(at: number, problem: string): never {
  const variable = settle(currentSite().left ?? "'?'");
  const name = variable.slice(variable.indexOf("'"));
  if (!variable.startsWith('method')) fail(`bad argument #${at + 1} to ${name} (${problem})`);
  if (at === 0) fail(`calling ${name} on bad self (${problem})`);
  fail(`bad argument #${at} to ${name} (${problem})`);
}

function badType(args: Values, at: number, expected: string): never {
  badArgument(
    at,
    `${expected} expected, got ${at < args.length ? typeName(args[at]) : 'no value'}`,
  );
}

export function anyAt(args: Values, at: number): Value {
  return at < args.length ? args[at] : badArgument(at, 'value expected');
}

export function tableAt(args: Values, at: number): LuaTable {
  const value = args[at];
  return value instanceof LuaTable ? value : badType(args, at, 'table');
}

export function functionAt(args: Values, at: number): LuaFunction {
  const value = args[at];
  return value instanceof LuaFunction ? value : badType(args, at, 'function');
}

export function numberAt(args: Values, at: number): number {
  return toNumber(args[at]) ?? badType(args, at, 'number');
}

/**
 * Reads an argument as a 64-bit integer. If `absent` is given, it is the default for a missing
 * argument.
 */
export function integerAt(args: Values, at: number, absent?: number): number {
  return args[at] === undefined && absent !== undefined ? absent : toInteger(numberAt(args, at));
}

/** Reads an argument as a 32-bit integer. */
export function intAt(args: Values, at: number, absent?: number): number {
  return integerAt(args, at, absent) | 0;
}

export function stringAt(args: Values, at: number, absent?: string): string {
  if (args[at] === undefined && absent !== undefined) return absent;
  const text = toText(args[at]) ?? badType(args, at, 'string');
  touch(text);
  return text;
}
