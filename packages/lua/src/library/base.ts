import { anyAt, badArgument, functionAt, intAt, stringAt, tableAt } from '../runtime/arguments.js';
import { allocate, allocatedBytes, joinStrings } from '../runtime/budget.js';
import { call, metamethod, metatableOf, protect, protectedCall } from '../runtime/call.js';
import { NEXT, NEXT_INDEX } from '../runtime/iterators.js';
import { parseUnsigned, toNumber, toText } from '../runtime/numbers.js';
import { checkKey, checkWritable, rawEquals } from '../runtime/operations.js';
import { callAt, fail, LuaError, NATIVE_SITE, where } from '../runtime/stack.js';
import { TextBuilder } from '../runtime/text-builder.js';
import {
  first,
  isTrue,
  type LuaFunction,
  LuaTable,
  type Native,
  NO_VALUES,
  nils,
  type Results,
  typeName,
  Userdata,
  type Value,
  type Values,
} from '../runtime/values.js';
import { chunkEnvironment } from './environments.js';

/** The maximum number of arguments and of results of a library function. */
export const MAX_RESULTS = 8_000;
const COLLECTOR_OPTIONS = ['stop', 'restart', 'collect', 'count', 'step', 'setpause', 'setstepmul'];

/** `tostring` without `__tostring`. */
function show(value: Value): string {
  if (value === undefined) return 'nil';
  if (typeof value !== 'object') return toText(value) ?? `${value}`;
  if (value instanceof Userdata) return 'userdata: (nil)';
  allocate(200);
  return `${typeName(value)}: 0x${(0x1000_0000 + value.id * 64).toString(16)}`;
}

/** What `tostring` returns. */
export function stringOf(value: Value): Value {
  const handler = metamethod(value, '__tostring');
  return handler === undefined ? show(value) : first(call(handler, [value]));
}

function tonumber(args: Values): Value {
  const base = intAt(args, 1, 10);
  if (base === 10) return toNumber(anyAt(args, 0));
  const text = stringAt(args, 0);
  if (base < 2 || base > 36) badArgument(1, 'base out of range');
  return parseUnsigned(text, base);
}

function error(args: Values): never {
  const level = intAt(args, 1, 1);
  const text = level > 0 ? toText(args[0]) : undefined;
  if (text === undefined) throw new LuaError(args[0]);
  const site = callAt(level)?.site ?? NATIVE_SITE;
  throw new LuaError(joinStrings(where(site), text));
}

function select(args: Values): Results {
  if (typeof args[0] === 'string' && stringAt(args, 0).startsWith('#')) return args.length - 1;
  const given = intAt(args, 0);
  const from = given < 0 ? args.length + given : given;
  if (from < 1) badArgument(0, 'index out of range');
  return args.slice(from);
}

function unpack(args: Values): Results {
  const table = tableAt(args, 0);
  const from = intAt(args, 1, 1);
  const count = intAt(args, 2, table.length()) - from + 1;
  if (count <= 0) return NO_VALUES;
  if (count + args.length > MAX_RESULTS) fail('too many results to unpack');
  allocate(count * 8);
  const values = nils(count);
  for (let at = 0; at < count; at++) values[at] = table.get(from + at);
  return values;
}

function setmetatable(args: Values): Value {
  const table = tableAt(args, 0);
  const metatable = args[1];
  if (args.length < 2 || !(metatable === undefined || metatable instanceof LuaTable)) {
    badArgument(1, 'nil or table expected');
  }
  if (metamethod(table, '__metatable') !== undefined) fail('cannot change a protected metatable');
  checkWritable(table);
  table.metatable = metatable;
  return table;
}

function xpcall(args: Values): Results {
  const handler = anyAt(args, 1);
  const outcome = protectedCall(args[0], NO_VALUES);
  if (outcome[0] === true) return outcome;
  const [isHandled, value] = protectedCall(handler, [outcome[1]]);
  return [false, isHandled === true ? value : 'error in error handling'];
}

/** JavaScript collects the garbage, so only the option `count` has an effect. */
function collectgarbage(args: Values): Value {
  const option = stringAt(args, 0, 'collect');
  if (!COLLECTOR_OPTIONS.includes(option)) badArgument(0, `invalid option '${option}'`);
  if (option === 'count') return allocatedBytes() / 1_024;
  if (option === 'step') return true;
  return option.startsWith('set') ? 200 : 0;
}

function readPieces(reader: LuaFunction): string {
  for (const source = new TextBuilder(); ;) {
    const piece = first(call(reader, NO_VALUES));
    if (piece === undefined || piece === '') return source.finish();
    source.add(toText(piece) ?? fail('reader function must return a string'));
  }
}

/** The global functions. `compile` serves `load` and `loadstring`. */
export function baseLibrary(
  compile: (source: string, name: string) => LuaFunction,
): Record<string, Value | Native> {
  const load = (read: () => string, name: string): Results => {
    const outcome = protect(() => {
      const chunk = compile(read(), name);
      chunk.environment = chunkEnvironment().table ?? chunk.environment;
      return chunk;
    });
    return outcome[0] === true ? outcome[1] : [undefined, outcome[1]];
  };
  return {
    _VERSION: 'Lua 5.1',
    assert: (args) =>
      isTrue(anyAt(args, 0)) ? args : fail(stringAt(args, 1, 'assertion failed!')),
    collectgarbage,
    error,
    gcinfo: () => Math.floor(allocatedBytes() / 1_024),
    getmetatable: (args) => metamethod(anyAt(args, 0), '__metatable') ?? metatableOf(args[0]),
    ipairs: (args) => [NEXT_INDEX, tableAt(args, 0), 0],
    load: (args) => {
      const name = stringAt(args, 1, '=(load)');
      const reader = functionAt(args, 0);
      return load(() => readPieces(reader), name);
    },
    loadstring: (args) => {
      const source = stringAt(args, 0);
      return load(() => source, stringAt(args, 1, source));
    },
    next: NEXT,
    pairs: (args) => [NEXT, tableAt(args, 0), undefined],
    pcall: (args) => protectedCall(anyAt(args, 0), args.slice(1)),
    rawequal: (args) => rawEquals(anyAt(args, 0), anyAt(args, 1)),
    rawget: (args) => tableAt(args, 0).get(anyAt(args, 1)),
    rawset: (args) => {
      const [table, key, value] = [tableAt(args, 0), anyAt(args, 1), anyAt(args, 2)];
      checkWritable(table);
      checkKey(key);
      table.set(key, value);
      return table;
    },
    select,
    setmetatable,
    tonumber,
    tostring: (args) => stringOf(anyAt(args, 0)),
    type: (args) => typeName(anyAt(args, 0)),
    unpack,
    xpcall,
  };
}
