import { badArgument, intAt, stringAt } from '../runtime/arguments.js';
import { allocate } from '../runtime/budget.js';
import { LuaTable, type Native, type Value, type Values } from '../runtime/values.js';
import { decodeJson } from './json-decode.js';
import { encodeJson } from './json-encode.js';
import { JSON_NULL, JsonSettings } from './json-settings.js';
import { perRun } from './per-run.js';

/** Changes a setting if its argument is given, and returns its value. */
type Option = (settings: JsonSettings, args: Values, at: number) => Value;

function integer(name: keyof JsonSettings, min: number, max = 2 ** 31 - 1): Option {
  return (settings, args, at) => {
    const value = intAt(args, at, settings[name]);
    if (value < min || value > max) badArgument(0, `expected integer between ${min} and ${max}`);
    settings[name] = value;
    return value;
  };
}

function choice(name: keyof JsonSettings, ...more: string[]): Option {
  const choices = ['off', 'on', ...more];
  return (settings, args, at) => {
    const given = args[at];
    const word = typeof given === 'boolean' ? choices[+given] : undefined;
    const chosen = word ?? stringAt(args, at, choices[settings[name]]);
    if (!choices.includes(chosen)) badArgument(at, `invalid option '${chosen}'`);
    settings[name] = choices.indexOf(chosen);
    return more.includes(chosen) ? chosen : chosen === 'on';
  };
}

function single(args: Values): Value {
  return args.length === 1 ? args[0] : badArgument(0, 'expected 1 argument');
}

function libraryOf(settings: () => JsonSettings): Record<string, Value | Native> {
  const configure =
    (...options: Option[]): Native =>
    (args) => {
      if (args.length > options.length) badArgument(options.length, 'found too many arguments');
      return options.map((option, at) => option(settings(), args, at));
    };
  return {
    _NAME: 'cjson',
    _VERSION: '2.1.0',
    null: JSON_NULL,
    encode: (args) => encodeJson(single(args), settings()),
    decode: (args) => decodeJson(stringAt([single(args)], 0), settings()),
    encode_sparse_array: configure(
      choice('convertsSparse'),
      integer('sparseRatio', 0),
      integer('sparseSafe', 0),
    ),
    encode_max_depth: configure(integer('encodeDepth', 1)),
    decode_max_depth: configure(integer('decodeDepth', 1)),
    encode_number_precision: configure(integer('precision', 1, 14)),
    encode_keep_buffer: configure(choice('keepsBuffer')),
    encode_invalid_numbers: configure(choice('encodesInvalid', 'null')),
    decode_invalid_numbers: configure(choice('decodesInvalid')),
    new: () => {
      allocate(4_000);
      const own = new JsonSettings();
      return LuaTable.of(libraryOf(() => own));
    },
  };
}

/** `cjson`. A setting lasts until the script ends. */
export const JSON_LIBRARY: Record<string, Value | Native> = libraryOf(
  perRun(() => new JsonSettings()),
);
