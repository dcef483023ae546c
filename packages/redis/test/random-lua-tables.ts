import type { Dice } from '@dle/common/testing';
import { many } from '../src/test-support/random-lua-calls.js';

/** `look` shows all that depends on the layout of a table: its border and the order of its keys. */
const PRELUDE = `collectgarbage('stop')
local out = {}
local function look(t)
  local parts = {#t, select('#', unpack(t)), table.maxn(t)}
  for key, value in pairs(t) do parts[#parts + 1] = tostring(key) .. '=' .. tostring(value) end
  out[#out + 1] = table.concat(parts, ' ')
end
-- Redis drops a key of more than 31 bits if a smaller one follows it.
local function json(t) return table.maxn(t) < 2^31 and select(2, pcall(cjson.encode, t)) or '' end
local function same(...) return ... end
local function old(...) return arg end
`;

const OTHER_KEYS = ['0', '-1', '-7', '0.5', '2^31', '2^53', '1e100', 'true', 'false'];

function key(dice: Dice, hasStrings: boolean): string {
  return dice.weighted<() => string>([
    [6, () => `${dice.between(1, 12)}`],
    [2, () => `${dice.between(1, 70)}`],
    [hasStrings ? 4 : 0, () => `'k${dice.between(1, 20)}'`],
    [+hasStrings, () => `('\\200ab'):rep(${dice.between(1, 40)}) .. ${dice.between(1, 3)}`],
    [1, () => dice.pick(OTHER_KEYS)],
  ])();
}

const value = (dice: Dice) => (dice.chance(0.3) ? 'nil' : `${dice.between(1, 99)}`);
const values = (dice: Dice) => many(dice, 1, dice.pick([4, 9, 20, 60]), value);

function table(dice: Dice, hasStrings: boolean): string {
  const field = () =>
    dice.chance(0.4) ? `[${key(dice, hasStrings)}] = ${value(dice)}` : value(dice);
  const packed = () => dice.pick(['\\192', '\\1', '\\2']);
  const count = dice.between(0, 15);
  const member = () => `"k${dice.between(1, 30)}": ${dice.between(1, 9)}`;
  return dice.pick([
    '{}',
    `{${values(dice)}}`,
    `{${many(dice, 1, dice.pick([6, 40]), field)}}`,
    `{${many(dice, 1, 6, field)}, same(${values(dice)})}`,
    hasStrings ? `old(${values(dice)})` : '{}',
    `cmsgpack.unpack('\\${0x90 + count}${many(dice, count, count, packed, '')}')`,
    `cmsgpack.unpack(cmsgpack.pack({${many(dice, 1, 9, field)}}))`,
    `cjson.decode('[${many(dice, 0, 12, () => dice.pick(['1', '2', 'false']))}]')`,
    `cjson.decode('{${many(dice, 0, hasStrings ? 12 : 0, member)}}')`,
    `redis.call('mget', ${many(dice, 1, 12, () => "'absent'")})`,
  ]);
}

function change(dice: Dice, hasStrings: boolean): string {
  const [from, to] = [dice.between(1, 20), dice.between(1, 40)];
  return dice.weighted<string>([
    [10, `t[${key(dice, hasStrings)}] = ${value(dice)}`],
    [2, `t[#t + 1] = ${value(dice)}`],
    [1, 't[#t] = nil'],
    [2, `table.insert(t, ${dice.between(-1, 12)}, ${value(dice)})`],
    [2, `table.insert(t, ${value(dice)})`],
    [3, `table.remove(t${dice.pick(['', `, ${from}`, ', 1'])})`],
    [2, `for i = ${from}, ${to}, ${from > to ? -1 : 1} do t[i] = ${value(dice)} end`],
    [1, `for k, v in pairs(t) do if v == ${value(dice)} or k == ${from} then t[k] = nil end end`],
    [1, `for k in pairs(t) do out[#out + 1] = tostring(k) if k == #t then table.remove(t) end end`],
    [1, `out[#out + 1] = cmsgpack.pack(t) .. json(t)`],
  ]);
}

/** Returns a program that changes tables, and returns how they looked after each change. */
export function randomTableProgram(dice: Dice, hasStrings = true): string {
  const life = () =>
    `t = ${table(dice, hasStrings)} look(t)\n${many(dice, 0, 25, () => `${change(dice, hasStrings)} look(t)`, '\n')}`;
  return `${PRELUDE}local t\n${many(dice, 3, 3, life, '\n')}\ncollectgarbage('restart') return out`;
}
