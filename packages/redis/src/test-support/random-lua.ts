import type { Dice } from '@dle/common/testing';
import { libraryCall, many, number, text } from './random-lua-calls.js';

/**
 * The start of each program. `log` records values without what Lua leaves unspecified: addresses,
 * the order of keys, and the signs of NaN and zero. `meta` is a table with all metamethods.
 *
 * If a `for` loop cannot call its iterator, Lua 5.1 blames any variable that an earlier statement
 * has left in a register. Only such loops call a userdata value, so `try` drops the name there.
 */
const PRELUDE = `local out = {}
local function show(v, depth)
  if type(v) == 'number' then return (v ~= v or v == 0) and '0' or ('%.17g'):format(v) end
  if type(v) == 'string' then return '"' .. v .. '"' end
  if type(v) ~= 'table' or depth > 4 then return v == true and 'true' or type(v) end
  local parts = {}
  for key, item in pairs(v) do parts[#parts + 1] = show(key, 9) .. '=' .. show(item, depth + 1) end
  table.sort(parts, function(a, b)
    for i = 1, #a do if a:byte(i) ~= b:byte(i) then return a:byte(i) < (b:byte(i) or -1) end end
    return #a < #b
  end)
  return '{' .. table.concat(parts, ',') .. '}'
end
local function log(...) out[#out + 1] = select('#', ...) .. show({...}, 0):sub(1, 400) end
local function try(f) local ok, e = pcall(f) if not ok then log((e:gsub("call %a+ '%S+' %((a userdata value)%)", 'call %1'))) end end
local function all(f) local t = {} for a, b in f do t[#t + 1] = {a, b} end return t end
local function after(f, t, ...) return t, f(t, ...) end
local function plain(v) return (v ~= v or v == 0) and 1 or v end
local events = {}
for name in ('add sub mul div mod unm concat call index newindex eq lt'):gmatch('%a+') do
  events['__' .. name] = function(a, b) log(name, type(a), type(b)) return #name end
end
local meta, other = setmetatable({}, events), setmetatable({}, events)
`;

const TOKENS = [
  ...'and break do else elseif end for function if in local nil not repeat return then'.split(' '),
  ...'until while a b f ( ) { } [ ] = == , ; . .. ... : + - # 1 1x "s" " [[ ]] [=[ -- ~'.split(' '),
  ...['\n', '\n', 'a = 1', 'f()', '--[[', '"\\300"', "'\\\n'"],
];

/**
 * Returns a random program that terminates, and that returns what it has logged as a list of
 * strings.
 */
export function randomProgram(dice: Dice): string {
  const parts = [
    many(dice, 8, 8, () => `try(function() log(${libraryCall(dice)}) end)`, '\n'),
    `local a, b, t = 3, 5, {1, 2, 3, x = 4}`,
    new Writer(dice).guarded(4),
    'log(a, b, t)',
  ];
  return `${PRELUDE}${parts.join('\n')}\nreturn out`;
}

/** Returns a few random tokens, which are seldom a valid program. */
export function randomTokens(dice: Dice): string {
  return many(dice, 1, 7, () => dice.pick(TOKENS), ' ');
}

class Writer {
  readonly #dice: Dice;
  /** The variables in scope. Most hold numbers. */
  #variables = ['a', 'b'];
  /** The functions in scope. A function can call only older ones, so there is no recursion. */
  #functions: string[] = [];
  #names = 0;
  #depth = 0;

  constructor(dice: Dice) {
    this.#dice = dice;
  }

  /** Blocks whose errors do not end the program. */
  guarded(count: number): string {
    return many(this.#dice, count, count, () => `try(function(...)\n${this.#block()}\nend)`, '\n');
  }

  #name(): string {
    return this.#dice.chance(0.1) ? 'a' : `v${this.#names++}`;
  }

  /** `end` gives the last statement, which sees the variables of the block. */
  #block(declared: readonly string[] = [], end: () => string = () => ''): string {
    const [variables, functions] = [this.#variables, this.#functions];
    this.#variables = [...variables, ...declared];
    this.#depth++;
    const block = `${many(this.#dice, 1, 4, () => this.#statement(), ';\n')};\n${end()}`;
    this.#depth--;
    [this.#variables, this.#functions] = [variables, functions];
    return block;
  }

  #statement(): string {
    const dice = this.#dice;
    const nested = this.#depth < 3 ? 1 : 0;
    const leave = () => (dice.chance(0.3) ? `if ${this.#condition()} then break end` : '');
    const [first, second] = [this.#name(), this.#name()];
    const n = `n${this.#names++}`;
    const count = `local ${n} = 0`;
    const step = dice.pick(['1, 3', '3, 1, -1', '0.5, 1.6, 0.5', '"1", 2', '1, 0', '1, t']);
    const branch = () => `${this.#condition()} then\n${this.#block()}`;
    return dice.weighted<() => string>([
      [4, () => `log(${this.#values()})`],
      [2, () => `${this.#target()} = ${this.#number()}`],
      [1, () => `${this.#target()}, ${this.#target()} = ${this.#values()}, 1, 2`],
      [2, () => this.#declare([first], this.#number())],
      [1, () => this.#declare([first, second], this.#values())],
      [nested, () => `if ${many(dice, 1, 3, branch, ' elseif ')} else ${this.#block()} end`],
      [nested, () => `for ${first} = ${step} do\n${this.#block([first], leave)} end`],
      [
        nested,
        () =>
          `for ${first}, ${second} in ${dice.pick(['ipairs({4, 5})', 'next, {6, 7}', 'cjson.null'])} do\n` +
          `${this.#block([first, second], leave)} end`,
      ],
      [nested, () => `${count} while ${n} < 2 do ${n} = ${n} + 1 ${this.#block([], leave)} end`],
      [
        nested,
        () =>
          `${count} repeat ${n} = ${n} + 1 ${this.#block([], () => `until ${n} > 1 or ${this.#condition()}`)}`,
      ],
      [nested * 2, () => this.#function(first, second)],
      [nested, () => this.guarded(1)],
      [
        1,
        () =>
          `local made = {} for i = 1, 2 do made[i] = function() i = i + 1 ${this.#target()} = i return i end end ` +
          'log(made[1](), made[2](), made[1]())',
      ],
      [1, () => `if ${this.#condition()} then error(${text(dice)}, ${dice.between(0, 2)}) end`],
    ])();
  }

  #declare(names: readonly string[], values: string): string {
    this.#variables = [...this.#variables, ...names];
    return `local ${names.join(', ')} = ${values}`;
  }

  #function(first: string, second: string): string {
    const name = `f${this.#names++}`;
    const body = this.#block([first, second], () => `return ${this.#values()}`);
    this.#functions = [...this.#functions, name];
    return `local function ${name}(${first}, ${second}, ...)\n${body}\nend`;
  }

  #target(): string {
    return this.#dice.pick([...this.#variables, 't.x', 't[2]', 'meta.y']);
  }

  #values(): string {
    const dice = this.#dice;
    const value = dice.weighted<() => string>([
      [6, () => this.#number()],
      [1, () => this.#condition()],
      [1, () => `${text(dice)} .. ${this.#operand()} .. ${this.#operand()}`],
      [1, () => `{${this.#operand()}, k = ${this.#operand()}, ...}`],
      [1, () => dice.pick(['...', '(...)', "select('#', ...)", 'unpack(t, 1, 2)', 'meta(1)'])],
    ]);
    const called = this.#functions.length > 0 && dice.chance(0.5);
    const args = () => many(dice, 1, 4, () => this.#number());
    return called ? `${dice.pick(this.#functions)}(${args()})` : many(dice, 1, 3, value);
  }

  #condition(): string {
    const dice = this.#dice;
    const compare = () =>
      `${dice.pick(['', '', 'not not ', 'nil or '])}(${this.#operand()} ` +
      `${dice.pick(['<', '<=', '>', '>=', '==', '~='])} ${this.#operand()})`;
    return many(dice, 1, 2, compare, dice.pick([' and ', ' or ']));
  }

  #number(): string {
    const dice = this.#dice;
    const tail = () =>
      ` ${dice.pick([...'+-*/%'])}${dice.pick([' ', ' ', '\n', ' - '])}${this.#operand()}`;
    return `plain(${this.#operand()}${many(dice, 0, 3, tail, '')})`;
  }

  /** Returns an operand. Sometimes it is not a number, to test metamethods and error messages. */
  #operand(): string {
    const dice = this.#dice;
    return dice.weighted<() => string>([
      [30, () => dice.pick(this.#variables)],
      // Lua merges the constants 0 and -0 of a function, so `plain` replaces a zero by 1.
      [15, () => `plain(${number(dice)})`],
      [8, () => dice.pick(['t.x', 't[1]', '#t', 'meta.z'])],
      [3, () => dice.pick(['meta', 'other', '"12"'])],
      [
        1,
        () =>
          dice.pick(['t', 't.no', 't.no.more', 't[9]', 'nil', 'absent', '#a', 't.x()', 't:no()']),
      ],
    ])();
  }
}
