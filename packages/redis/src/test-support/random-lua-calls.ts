import type { Dice } from '@dle/common/testing';

/* Random calls of the libraries of Lua, as source. Their results do not depend on the machine. */

type Make = (dice: Dice) => string;

const NUMBERS = [
  ...['0', '1', '2', '3', '7', '-1', '-33', '127', '128', '255', '256', '-129', '65536', '0x1f'],
  ...['0.5', '1.5', '2.5', '-2.75', '0.125', '0.1', '1/3', '1e-5', '123456.789', '99999.95'],
  ...['2^31', '-2^31', '2^32+5', '1e14', '1e15', '2^53', '-2^40', '123456789012345678', '1e100'],
];
const NUMERALS = ['10', ' 7 ', '0x10', '1e2', '-.5', '5.', '1e', '', ' ', '1 2', 'inf', '0x', 'z1'];
const PIECES = [...'aabbc  xyAZ019_.,-%()[]"\\/\n\t\0\x7f\xe4\xff', 'ab', 'hello', '=', '42'];
const PATTERN_ITEMS = [
  ...['a', 'b', ' ', '.', '.', '%a', '%d', '%s', '%w', '%p', '%u', '%l', '%x', '%c', '%z', '%S'],
  ...['%W', '%.', '%%', '[ab]', '[^a]', '[a-c1]', '[%d_-]', '[]]', '[^%s]'],
];
const PATTERN_ODDITIES = [
  '()',
  '%b()',
  '%bab',
  '%f[%w]',
  '%1',
  '(',
  ')',
  '[a',
  '%',
  '$',
  '^',
  '%f',
];
const JSON_PIECES = [
  ...['[', ']', '{', '}', ',', ':', ' ', '"a"', '"b":', '1', '-2.5e3', '01', '+1', '0x1f', '-'],
  ...[
    'true',
    'null',
    'nul',
    '"\\u00e4\\n"',
    '"\\ud83d\\ude00"',
    '"\\ud83d"',
    '"\\x"',
    '"',
    '[1,2]',
  ],
];
const STRUCT_OPTIONS = [...'bBhHlLTiIfdxs<> ', 'i3', 'I2', 'c2', '!4', '!', 'Bc0', '?'];

export function many(dice: Dice, least: number, most: number, make: Make, glue = ', '): string {
  return Array.from({ length: dice.between(least, most) }, () => make(dice)).join(glue);
}

/** Returns the literal of a string. */
function quoted(text: string): string {
  const escaped = (found: string) => `\\${`${found.charCodeAt(0)}`.padStart(3, '0')}`;
  return `"${text.replace(/[^ !#-[\]-~]/g, escaped)}"`;
}

const joined = (dice: Dice, most: number, pieces: readonly string[]) =>
  quoted(many(dice, 0, most, () => dice.pick(pieces), ''));
export const number: Make = (dice) => dice.pick(NUMBERS);
export const text: Make = (dice) => joined(dice, 9, PIECES);
const small: Make = (dice) => `${dice.between(-4, 8)}`;
const list: Make = (dice) => `{${many(dice, 0, 9, dice.pick([small, number]))}}`;
const more = (dice: Dice, most: number, make: Make) =>
  many(dice, 0, most, () => `, ${make(dice)}`, '');

/** A value whose encoding does not depend on the order of `pairs`. */
export function data(dice: Dice, depth = 0): string {
  const inner: Make = () => data(dice, depth + 1);
  return dice.weighted<Make>([
    [3, number],
    [3, text],
    [1, () => dice.pick(['true', 'false'])],
    [depth < 3 ? 2 : 0, () => `{${many(dice, 0, 4, inner)}}`],
    [depth < 3 ? 1 : 0, () => `{[${dice.pick([text, small, () => '20'])(dice)}] = ${inner(dice)}}`],
  ])(dice);
}

function pattern(dice: Dice): string {
  const item: Make = () => {
    if (dice.chance(0.12)) return dice.pick(PATTERN_ODDITIES);
    const plain = dice.pick(PATTERN_ITEMS) + dice.pick(['', '', '*', '+', '-', '?']);
    return dice.chance(0.25) ? `(${plain})` : plain;
  };
  return quoted((dice.chance(0.1) ? '^' : '') + many(dice, 0, 3, item, ''));
}

function format(dice: Dice): string {
  const letter = dice.pick([...'ddixXoueEfffggGssqcy']);
  const flags = many(dice, 0, 2, () => dice.pick([...'-+ #0']), '');
  const size = dice.pick(['', '', '1', '12']) + dice.pick(['', '', '.', '.1', '.2', '.17']);
  const value = 'sq'.includes(letter) ? text : letter === 'c' ? () => '65' : number;
  // The flag `#` is not used with `%g`, because the C library then drops zeros when rounding adds a
  // digit.
  const used = /g/i.test(letter) ? flags.replaceAll('#', '') : flags;
  return `string.format("<%${used}${size}${letter}%%>", ${value(dice)})`;
}

function struct(dice: Dice): string {
  const layout = joined(dice, 4, STRUCT_OPTIONS);
  const packed = `struct.pack(${layout}${more(dice, 5, () => dice.pick(['2', '200', '-3', '1e6']))})`;
  return dice.pick([packed, `struct.unpack(${layout}, ${packed})`, `struct.size(${layout})`]);
}

const REPLACEMENTS = ['"<%0>"', '"%1%1"', '"%2"', '"%%"', '""', '{a = 1, b = true}', 'string.len'];
const WRONG = ['nil', 'true', '{}', '"x"', '2', 'type'];
const FUNCTIONS = [
  ...['string.rep', 'string.sub', 'string.byte', 'string.char', 'string.gsub', '("x"):find'],
  ...['table.concat', 'table.insert', 'table.remove', 'table.sort', 'unpack', 'select', 'next'],
  ...['math.floor', 'math.max', 'tonumber', 'setmetatable', 'rawget', 'rawequal', 'assert'],
  ...['bit.band', 'cjson.encode', 'cjson.decode', 'cmsgpack.pack', 'type', 'ipairs', 'xpcall'],
];

const CALLS: readonly Make[] = [
  (dice) => `string.sub(${text(dice)}, ${small(dice)}${more(dice, 1, small)})`,
  (dice) => `string.byte(${text(dice)}${more(dice, 2, small)})`,
  (dice) => `(${text(dice)}):${dice.pick(['upper', 'lower', 'reverse', 'len'])}()`,
  (dice) => `string.rep(${text(dice)}, ${small(dice)})`,
  (dice) => `string.find(${text(dice)}, ${pattern(dice)}${more(dice, 2, small)})`,
  (dice) => `string.match(${text(dice)}, ${pattern(dice)}${more(dice, 1, small)})`,
  (dice) => `all(string.gmatch(${text(dice)}, ${pattern(dice)}))`,
  (dice) =>
    `string.gsub(${text(dice)}, ${pattern(dice)}, ${dice.pick(REPLACEMENTS)}${more(dice, 1, small)})`,
  format,
  format,
  (dice) => `tostring(${number(dice)} ${dice.pick([...'*/+'])} 7)`,
  (dice) => `tonumber(${quoted(dice.pick(NUMERALS))}${dice.pick(['', '', ', 16', ', 2', ', 36'])})`,
  (dice) => `math.${dice.pick(['floor', 'ceil', 'abs', 'modf', 'frexp'])}(${number(dice)})`,
  (dice) => `math.${dice.pick(['max', 'min', 'fmod', 'ldexp'])}(${number(dice)}, ${small(dice)})`,
  (dice) =>
    `math.randomseed(${small(dice)}), math.random(), math.random(${many(dice, 1, 2, small)})`,
  (dice) => `table.concat(${list(dice)}, ${text(dice)}${more(dice, 2, small)})`,
  (dice) =>
    `after(table.insert, ${list(dice)}, ${many(dice, 1, 2, () => `${dice.between(1, 6)}`)})`,
  (dice) => `after(table.remove, ${list(dice)}${more(dice, 1, small)})`,
  (dice) => `after(table.sort, ${list(dice)}, function(a, b) return a % 3 > b % 3 end)`,
  (dice) => `after(table.sort, ${list(dice)})`,
  (dice) => `unpack(${list(dice)}${more(dice, 2, small)})`,
  (dice) => `select(${small(dice)}${more(dice, 4, number)})`,
  (dice) => `bit.${dice.pick(['tobit', 'bnot', 'bswap', 'tohex'])}(${number(dice)})`,
  (dice) =>
    `bit.${dice.pick(['band', 'bor', 'bxor', 'lshift', 'rshift', 'arshift', 'rol', 'ror', 'tohex'])}(${number(dice)}, ${small(dice)})`,
  (dice) => `cjson.encode(${data(dice)})`,
  (dice) => `cjson.decode(cjson.encode(${data(dice)}))`,
  (dice) => `cjson.decode(${joined(dice, 5, JSON_PIECES)})`,
  (dice) => `cmsgpack.pack(${many(dice, 1, 2, data)})`,
  (dice) => `cmsgpack.unpack(cmsgpack.pack(${data(dice)}):sub(1, ${dice.pick([-1, -1, -2])}))`,
  (dice) => `cmsgpack.unpack_limit(cmsgpack.pack(1, 2, "x", {3}), ${many(dice, 1, 2, small)})`,
  struct,
  (dice) => `${dice.pick(FUNCTIONS)}(${many(dice, 0, 3, () => dice.pick(WRONG))})`,
];

/** A list of expressions. It may use the functions `all` and `after` of the prelude. */
export function libraryCall(dice: Dice): string {
  return dice.pick(CALLS)(dice);
}
