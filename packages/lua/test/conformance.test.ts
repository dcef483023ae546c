import { describe, expect, test } from 'vitest';
import { run } from './support.js';

/** Programs, and what they return in redis-server 7.0.15 when `loadstring` names them `@test`. */
const PROGRAMS: Record<string, [source: string, results: string][]> = {
  tables: [
    [
      "local t, s = {'a', 'b', 'c'}, '' for k, v in pairs(t) do s = s .. v if k == 3 then table.remove(t) end end return s, #t",
      'abc, 2',
    ],
    [
      "local t, s = {1, 2, 3, 4}, '' for k, v in pairs(t) do s = s .. v table.remove(t, 1) end return s, #t",
      '13, 2',
    ],
    ['local t = {1, 2, 3} table.remove(t) return next(t, 3)', 'nil'],
    ['local t = {1, 2, x = 1} for k in pairs(t) do t[k] = nil end return next(t)', 'nil'],
    ["return pcall(next, {}, 'absent')", "false, invalid key to 'next'"],
    [
      'return #{1, nil, 3}, #{1, nil, 3, nil}, #{nil, nil, 3}, #{1, 2, nil, 4, nil, nil}',
      '3, 1, 3, 2',
    ],
    ['local t = {} t[1] = 1 t[2] = 2 t[4] = 4 return #t, unpack(t)', '4, 1, 2, nil, 4'],
    ['local t = {} t[4] = 4 t[2] = 2 t[1] = 1 return #t', '4'],
    ["local t = cmsgpack.unpack('\\148\\1\\192\\3\\4') return #t, unpack(t)", '4, 1, nil, 3, 4'],
    ["local t = cmsgpack.unpack('\\147\\1\\192\\3') return #t, unpack(t)", '1, 1'],
    ["local t = cmsgpack.unpack('\\153\\1\\2\\3\\4\\192\\6\\192\\192\\9') return #t, t[9]", '6, 9'],
    ["local t = cjson.decode('[1, null, 3]') return #t, t[2] == cjson.null", '3, true'],
    ["local t = cjson.decode('[1, 2, 3, 4, 5]') t[2] = nil return #t", '5'],
    ["local t = {1, 2, 3} table.insert(t, 6, 'x') return #t, table.maxn(t)", '3, 6'],
    ["local t = {1, 2, 3} table.insert(t, 0, 'x') return t[0], t[1], #t", 'x, nil, 4'],
    [
      'return cjson.encode({name = 1, age = 2, city = 3, x = 4, y = 5})',
      '{"y":5,"x":4,"name":1,"age":2,"city":3}',
    ],
    [
      'return cjson.encode(cjson.decode(\'{"uuid":1,"job":2,"attempts":3,"data":4,"id":5}\'))',
      '{"uuid":1,"id":5,"attempts":3,"data":4,"job":2}',
    ],
    [
      "local t, s = {}, '' for i = 1, 20 do t['k' .. i] = i end for _, v in pairs(t) do s = s .. v .. ' ' end return s",
      '16 19 11 17 15 20 10 8 1 12 3 2 9 13 18 14 6 7 4 5 ',
    ],
    [
      "local s = '' for k in pairs({[10] = 1, [0.5] = 1, [-1] = 1, [true] = 1, [2^40] = 1}) do s = s .. tostring(k) .. ' ' end return s",
      '0.5 true 10 -1 1099511627776 ',
    ],
    ['return cjson.encode({[1700000000000] = 1})', '{"1700000000000":1}'],
    ["local t = {} t[1.0] = 'a' t[2^53] = 'b' return t[1], t[2^53], t['1']", 'a, b, nil'],
    [
      'local t = {5, 2, 8, 1} table.sort(t, function(a, b) return a > b end) return table.concat(t)',
      '8521',
    ],
  ],
  numbers: [
    ["return ('%.17g'):format(tonumber('fedcba987654321', 16))", '1.1477974090308165e+18'],
    ["return ('%.17g'):format(tonumber('8a3f5c7e9b1d2f47', 16))", '9.9617825996048425e+18'],
    ["return ('%.17g'):format(tonumber('20000000000001f', 16))", '1.441151880758559e+17'],
    ["return ('%.17g'):format(tonumber('1000000000000081', 16))", '1.1529215046068472e+18'],
    ["return ('%.17g'):format(tonumber('0x1000000000000081'))", '1.1529215046068472e+18'],
    [
      "return tonumber('1ffffffffffffffff', 16), tonumber('-1', 16), tonumber('0x', 16), tonumber(' 0X1f ', 16)",
      '1.844674407371e+19, 1.844674407371e+19, nil, 31',
    ],
    [
      "return tonumber('zz', 36), tonumber('2', 2), tonumber('', 2), tonumber('1 1', 2), tonumber('\\n -10 \\n', 36)",
      '1295, nil, nil, nil, 1.844674407371e+19',
    ],
    [
      "return tonumber('.'), tonumber('.5'), tonumber('5.'), tonumber('1e'), tonumber('1e+2'), tonumber('- 1')",
      'nil, 0.5, 5, nil, 100, nil',
    ],
    [
      "return tonumber('0x.8p1'), tonumber('0x1p-2'), tonumber('0x1.8'), tonumber('-0x10'), tonumber('0x1p')",
      '1, 0.25, 1.5, -16, nil',
    ],
    [
      "return tonumber(('0'):rep(900) .. '12.5'), tonumber('0.' .. ('0'):rep(900) .. '25e901'), tonumber('1' .. ('0'):rep(900) .. 'e-900')",
      '12.5, 2.5, 1',
    ],
    [
      "return ('%.17g'):format(tonumber('9007199254740993.' .. ('0'):rep(900) .. '1')), ('%.17g'):format(tonumber('9007199254740993.' .. ('0'):rep(900)))",
      '9007199254740994, 9007199254740992',
    ],
    [
      "return tonumber('1e' .. ('9'):rep(20)), tonumber('1e-' .. ('9'):rep(20)), tonumber('inf')",
      'inf, 0, inf',
    ],
    [
      'return 0.1 + 0.2, 1e14, 1e15, 123456.789, 1e-4, 1e-5, 1 / 3, -2.5',
      '0.3, 1e+14, 1e+15, 123456.789, 0.0001, 1e-05, 0.33333333333333, -2.5',
    ],
    ["return 5 % -3, -5 % 3, 5.5 % 2, 2 ^ -1, '10' + 1, 10 .. ''", '-1, 1, 1.5, 0.5, 11, 10'],
    [
      'math.randomseed(42) return math.random(), math.random(100), math.random(-5, 5)',
      '0.74452500033403, 35, -4',
    ],
  ],
  calls: [
    [
      'local function f(n) if n == 0 then return 0 end return 1 + f(n - 1) end return f(15000)',
      '15000',
    ],
    ['local function f() return 1 + f() end return pcall(f)', 'false, test:1: stack overflow'],
    [
      'local function f(n) if n == 0 then return 0 end return 1 + select(2, pcall(f, n - 1)) end return f(150)',
      '150',
    ],
    ["local function f(...) return select('#', ...), ... end return f(nil, nil)", '2, nil, nil'],
    [
      'local function f(a, ...) local b, c = ... return a, b, c, (...) end return f(1, 2)',
      '1, 2, nil, 2',
    ],
    ['local function f(...) return arg.n, #arg end return f(1, nil, 3)', '3, 3'],
    [
      'local t = setmetatable({}, {__call = function(self, a, b) return a + b end}) return t(1, 2), (function() return t(3, 4) end)()',
      '3, 7',
    ],
    [
      "local function f() error('x', 2) end local function g() return f() end return pcall(g)",
      'false, x',
    ],
    ["return select(2, pcall(error, 'x')), select(2, pcall(error, 'x', 2))", 'x, test:1: x'],
    ['local a = 1 local function f() a = 10 return 1 end return a + f(), a', '11, 10'],
    ['local a = 1 a = {a, a} return a[1], a[2]', '1, 1'],
    ['local a, b = nil, 2 b = a or b a = b and a return a, b', 'nil, 2'],
    [
      'local a, b, c = (function() return 1, 2 end)() a, b, c = c, a, b return a, b, c',
      'nil, 1, 2',
    ],
    [
      'local fs = {} for i, v in ipairs({1, 2}) do fs[i] = function() v = v + 1 return v end end return fs[1](), fs[1](), fs[2]()',
      '2, 3, 3',
    ],
    [
      'local n = 0 for i = 1, 3 do for j = 1, 3 do if j == 2 then break end n = n + 1 end i = 9 end return n',
      '3',
    ],
    [
      "local s = '' for a, b, c in function(_, k) if not k then return 1, 2, 3 end end do s = a .. b .. c end return s",
      '123',
    ],
    [
      'return pcall(function() for _ in 5 do end end)',
      'false, test:1: attempt to call a number value',
    ],
  ],
  coroutines: [
    [
      'local f = coroutine.wrap(function(a) local b, c = coroutine.yield(a + 1) return b + c end) return f(1), f(2, 3), pcall(f)',
      '2, 5, false, cannot resume dead coroutine',
    ],
    [
      'local c = coroutine.create(function() return coroutine.yield() end) return coroutine.resume(c), coroutine.status(c), coroutine.resume(c, 1, 2)',
      'true, suspended, true, 1, 2',
    ],
    [
      "local c = coroutine.create(function() error('x') end) local ok, e = coroutine.resume(c) return ok, e, coroutine.status(c), coroutine.resume(c)",
      'false, test:1: x, dead, false, cannot resume dead coroutine',
    ],
    [
      'local function walk(n) if n > 0 then walk(n - 1) coroutine.yield(n) end end local s = 0 for n in coroutine.wrap(function() walk(5000) end) do s = s + n end return s',
      '12502500',
    ],
    [
      'local a a = coroutine.create(function() return coroutine.wrap(function() return coroutine.status(a), coroutine.resume(a) end)() end) return coroutine.resume(a)',
      'true, normal, false, cannot resume normal coroutine',
    ],
    [
      'return coroutine.wrap(function() return pcall(coroutine.yield) end)()',
      'false, attempt to yield across metamethod/C-call boundary',
    ],
    [
      'return coroutine.running(), type(coroutine.wrap(function() return coroutine.running() end)()), pcall(coroutine.yield)',
      'nil, thread, false, attempt to yield across metamethod/C-call boundary',
    ],
    [
      "return pcall(function() coroutine.wrap(function() error('x') end)() end)",
      'false, test:1: test:1: x',
    ],
    [
      'return pcall(function() coroutine.create(type) end)',
      "false, test:1: bad argument #1 to 'create' (Lua function expected)",
    ],
  ],
  metatables: [
    [
      "local t = setmetatable({}, {__index = setmetatable({}, {__index = function(_, k) return k .. '!' end})}) return t.a, t[1], rawget(t, 'a')",
      'a!, 1!, nil',
    ],
    [
      'local log = {} local t = setmetatable({a = 1}, {__newindex = log}) t.a = 2 t.b = 3 return t.a, t.b, log.b',
      '2, nil, 3',
    ],
    [
      'local m = {__lt = function(a, b) return a[1] < b[1] end} local a, b = setmetatable({1}, m), setmetatable({2}, m) return a < b, a <= b, a > b, a == b',
      'true, true, false, false',
    ],
    [
      "local t = setmetatable({}, {__concat = function(a, b) return type(a) .. type(b) end}) return 1 .. 2 .. t, t .. 'a' .. 'b'",
      '1numbertable, tablestring',
    ],
    [
      'local t = setmetatable({}, {__metatable = 1, __len = type}) return getmetatable(t), #t, pcall(setmetatable, t, {})',
      '1, 0, false, cannot change a protected metatable',
    ],
  ],
  strings: [
    ["return (('a'):rep(16383) .. 'bcd'):find('bcd', 1, true)", '16384, 16386'],
    ["return (('a'):rep(16385) .. 'bcd'):find('bcd', 1, true)", '16386, 16388'],
    [
      "return ('abc'):find('', 10), ('a\\0.'):find('\\0.'), ('abc'):find('', 2, true)",
      '4, 2, 2, 1',
    ],
    [
      "local s = ('ab'):rep(9000) .. 'c' return s:reverse():sub(1, 3), s:reverse():reverse() == s, s:upper():sub(-3), #s:upper()",
      'cba, true, ABC, 18001',
    ],
    ["return ('a'):rep(300):find(('a?'):rep(300))", '1, 300'],
    [
      "return ('one two'):gsub('%f[%w]%w', string.upper), ('abc'):gsub('', '-')",
      'One Two, -a-b-c-, 4',
    ],
    [
      "return ('%q'):format('a\"\\\\\\r'), ('%5.2s|%-5d|%05.1f'):format('abc', 3, 2.25)",
      '"a\\"\\\\\\r",    ab|3    |002.2',
    ],
    [
      "return ('key=val'):match('(%w+)=()(%w+)'), ('abab'):match('(ab)%1'), ('x'):rep(0)",
      'key, ab, ',
    ],
  ],
};

describe.each(Object.entries(PROGRAMS))('%s', (_topic, programs) => {
  test.each(programs)('%s', (source, results) => {
    expect(run(source)).toBe(results);
  });
});

// Current versions of Redis do not have these functions. The results follow the manual of Lua 5.1.
describe('environments', () => {
  test.each([
    ['setfenv(1, setmetatable({}, {__index = _G})) x = 1 return x, rawget(_G, "x")', '1, nil'],
    ['local f = setfenv(function() return math.pi end, {math = {pi = 3}}) return f()', '3'],
    ['local f = setfenv(function() return function() return x end end, {x = 2}) return f()()', '2'],
    ['local function f() setfenv(2, {x = 3}) end f() return x', '3'],
    ['setfenv(0, {x = 4}) return loadstring("return x")(), x', '4, nil'],
    [
      'return getfenv() == _G, getfenv(type) == _G, (pcall(setfenv, type, {}))',
      'true, true, false',
    ],
  ])('%s', (source, results) => {
    expect(run(source)).toBe(results);
  });
});
