import { expect, test } from 'vitest';
import { run } from './support.js';

test.each([
  ['return 1 + 2 * 3 ^ 2, -2 ^ 2, 2 ^ 3 ^ 2, 7 % -3, 10 / 2 .. ""', '19, -4, 512, -2, 5'],
  ['return 1e15, 0.1, 2 ^ 53, "0x10" + " 1 "', '1e+15, 0.1, 9.007199254741e+15, 17'],
  ['return nil or 0, false and 1, not 0, 1 == "1", "a" < "b"', '0, false, false, false, true'],
  ['return #"a\\0\\255", [==[\n]]x]==] --[[ c ]]', '3, ]]x'],
  ['local a, b, c = 1, 2 a, b = b, a return a, b, c', '2, 1, nil'],
  ['local t, i = {}, 1 i, t[i] = 2, "x" return t[1], t[2]', 'x, nil'],
  ['local function f() return 1, 2 end return (f()), f(), f()', '1, 1, 1, 2'],
  ['local function f() end return select("#", f()), select("#", (f()))', '0, 1'],
  ['local function f(a, b) return b end f(1, 2) return f(1)', 'nil'],
  ['local function f(...) return arg.n, arg[2] end return f(4, 5)', '2, 5'],
  ['return #{1, nil, 3}, #{n = 1, 1, nil, 3}, #{nil}', '3, 3, 0'],
  ['local t = {} for i = 20, 1, -1 do t[i] = i end return #t', '20'],
  ['local t = {} for i = 1, 2 do t[i] = function() return i end end return t[1](), t[2]()', '1, 2'],
  ['local n = 0 local function f() return function() n = n + 1 end end f()() return n', '1'],
  ['local i = 0 repeat local j = i i = i + 1 until j == 2 return i', '3'],
  ['local o = {n = 2} function o:add(m) return self.n + m end return o:add(3)', '5'],
  ['local function f(n) if n == 0 then return "end" end return f(n - 1) end return f(1e5)', 'end'],
  ['return xpcall(function() error({7}) end, function(e) return e[1] end)', 'false, 7'],
  ['return xpcall(error, error)', 'false, error in error handling'],
  ['return loadstring("return ...")(3), loadstring("\\27Lua")', /^3, nil, .*near 'char\(27\)'/],
  ['local p = {"return ", "4"} return load(function() return table.remove(p, 1) end)()', '4'],
  ['return tostring(setmetatable({}, {__tostring = function() return "x" end}))', 'x'],
])('%s', (source, expected) => {
  expect(run(source)).toMatch(typeof expected === 'string' ? exactly(expected) : expected);
});

function exactly(text: string): RegExp {
  return new RegExp(`^${text.replace(/\W/g, '\\$&')}$`);
}

test.each(['pairs(t)', 'function(t, key) return next(t, key) end, t'])(
  'a loop over %s may delete the keys that it has seen',
  (iterator) => {
    const source = `
      local t, seen = {1, 2, 3}, 0
      for round = 1, 3 do
        for i = 1, 40 do t[round .. i] = i end
        for key in ${iterator} do t[key] = nil seen = seen + 1 end
      end
      return seen, next(t)`;
    expect(run(source)).toBe('123, nil');
  },
);

test.each([
  ['local t = {n = 5} t = {1, 2, t.n} for k in t do end', '1: attempt to call a table value'],
  ['local t = {}\nreturn t.a.b', "2: attempt to index field 'a' (a nil value)"],
  ['local s return 1 + s', "1: attempt to perform arithmetic on local 's' (a nil value)"],
  ['local t = {} t:go()', "1: attempt to call method 'go' (a nil value)"],
  ['return 1 < "2"', '1: attempt to compare number with string'],
  ['local t = {} t[nil] = 1', '1: table index is nil'],
  ['local function f() error("x", 2) end\nf()', '2: x'],
  ['return ("x"):rep({})', "1: bad argument #1 to 'rep' (number expected, got table)"],
  ['if true then\nreturn 1', "2: 'end' expected (to close 'if' at line 1) near '<eof>'"],
  ['break', "1: no loop to break near '<eof>'"],
  ['x = 1 "a\\tb"', `1: unexpected symbol near '"a\tb"'`],
  ['x = 1 [=[a]=]', "1: unexpected symbol near '[=[a]=]'"],
  ['x = 1 .5e+1', "1: unexpected symbol near '.5e+1'"],
  ['x = "a\\', "1: unfinished string near '<eof>'"],
  ['x = 1e+', "1: malformed number near '1e+'"],
  ['x = a ~ b', "1: unexpected symbol near '~'"],
  ['x = a .... b', "1: unexpected symbol near '...'"],
  [`--${'-'.repeat(2_048)}\r\n${' '.repeat(1_025)}\t\v\fx = <=`, "2: unexpected symbol near '<='"],
  [`local a${', a'.repeat(200)}`, '1: main function has more than 200 local variables'],
])('%s fails', (source, message) => {
  expect(run(source)).toBe(`error: test:${message}`);
});
