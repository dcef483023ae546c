import { queryObjects } from 'node:v8';
import { describe, expect, test } from 'vitest';
import { call, Lua, LuaTable, type Spend } from '../src/index.js';
import { run } from './support.js';

class Stop extends Error {}

function limit(maxWork: number, maxBytes: number): Spend {
  let [done, allocated] = [0, 0];
  return (work, bytes) => {
    done += work;
    allocated += bytes;
    if (done > maxWork || allocated > maxBytes) throw new Stop();
  };
}

describe('the budget', () => {
  const long = 'local s = ("a"):rep(1e5) ';

  test.each([
    'while true do end',
    'repeat until false',
    'for i = 1, 1, 0 do end',
    'for _ in math.abs, 1 do end',
    'local function f() return f() end f()',
    'while true do pcall(function() while true do end end) end',
    'xpcall(error, function() while true do end end)',
    'load(function() return " " end)',
    'local s = ("a"):rep(40) s:find(("a*"):rep(40) .. "b")',
    `${long} s:find(".-b")`,
    `${long} s:find("%bab")`,
    `${long} s:find(("a"):rep(5e4) .. "b", 1, true)`,
    `${long} local t = ("a"):rep(1e5) for i = 1, 1e3 do local _ = s == t end`,
    'table.insert({}, -2 ^ 31 + 1, 1)',
    'local t = {} for i = 1, 2e4 do t[i] = -i end table.sort(t)',
    'local t = {} for i = 1, 60 do t = {t, t} end cjson.encode(t)',
    'local t = {} for i = 1, 9 do t[i] = t end cmsgpack.pack(t)',
    'loadstring(("do end "):rep(1e5))',
  ])('stops the work of %s', (source) => {
    expect(() => run(source, limit(5e6, Infinity))).toThrow(Stop);
    expect(run('return pcall(error, "next")')).toBe('false, next');
  });

  test.each([
    'local s = "a" while true do s = s .. s end',
    'pcall(string.rep, "abc", 2 ^ 30)',
    'local t = {} for i = 1, 1e9 do t[i] = i end',
    'local t = {} for i = 1, 1e9 do t[-i] = i end',
    'local t while true do t = {t} end',
    'local f while true do local g = f f = function() return g end end',
    'local function f(...) return f(1, ...) end f()',
    `${long} s:gsub(".", s)`,
    `${long} table.concat({s:byte(1, 999)}, s)`,
  ])('stops the memory of %s', (source) => {
    expect(() => run(source, limit(Infinity, 2e6))).toThrow(Stop);
  });

  test('counts a string that grows piece by piece once', () => {
    const source = 'local s = "" for i = 1, 1e4 do s = s .. "0123456789" end return s:sub(-1), #s';
    expect(run(source, limit(5e6, 2e6))).toBe('9, 100000');
  });
});

describe('the limit of memory', { tags: 'long' }, () => {
  const lua = new Lua();
  const within = (source: string) =>
    lua.run({ spend() {}, maxBytes: 64e6 }, () => call(lua.compile(source, '@test'), []));

  test.each([
    'local t = {} for i = 1, 3e6 do t[i] = {} end',
    'local s, t = ("a"):rep(1e5), {} for i = 1, 3e3 do t[i] = s .. i end for i = 1, #t do t[i]:byte() end',
    'local t = {} for i = 1, 300 do t[i] = (("a"):rep(1e6) .. i):sub(1, 20) end',
  ])('counts what is kept: %s', (source) => {
    expect(() => within(source)).toThrow(expect.objectContaining({ code: 'DLE_LIMIT' }));
  });

  test.each([
    'local s = ("a"):rep(5e6) for i = 1, 60 do local _ = s .. i end',
    'for i = 1, 3e6 do local _ = {i} end',
    'local s, t = ("a"):rep(1e6), {} for i = 1, 1e5 do t[i] = s end',
  ])('does not count garbage, or one string twice: %s', (source) => {
    expect(within(`${source} return 1`)).toBe(1);
  });

  test('counts the numbers that fill an existing table', () => {
    const tables = 'local all = {} for i = 1, 600 do all[i] = {unpack({}, 1, 7000)} end';
    const fillWith = (value: string) =>
      within(`${tables} for _, t in ipairs(all) do for i = 1, 7000 do t[i] = ${value} end end`);
    fillWith('true');
    const fill = () => fillWith('i + 0.5');
    expect(fill).toThrow(expect.objectContaining({ code: 'DLE_LIMIT' }));
  });

  test.each([
    ['tables', '{unpack({}, 1, 7000)}', 75],
    ['long strings', 'i % 40 == 0 and ("a"):rep(2.24e6):upper()', 100],
  ])('does not grow by the %s that an earlier script has left', (_, value, tooMuch) => {
    const keep = (megabytes: number) =>
      within(`local all = {} for i = 1, ${megabytes}e6 / 56e3 do all[i] = ${value} end`);
    for (const megabytes of [20, 30, 40]) {
      keep(megabytes);
      expect(() => keep(tooMuch)).toThrow(expect.objectContaining({ code: 'DLE_LIMIT' }));
    }
  });

  test('the error of a stopped script does not keep its tables alive', async () => {
    const source = 'local t = {} for i = 1, 1e4 do t[i] = {} end for i = 1, 1e9 do t[-i] = 1 end';
    const before = queryObjects(LuaTable, { format: 'count' });
    const stopsInTable: Spend = (_, bytes) => {
      if (bytes > 1e6) throw new Stop();
    };
    const error = await (async () => run(source, stopsInTable))().catch((thrown) => thrown);
    expect(queryObjects(LuaTable, { format: 'count' }) - before).toBeLessThan(1_000);
    expect(error).toBeInstanceOf(Stop);
  });
});

describe('deep nesting is an error of Lua', () => {
  const recursions = [
    'local function f() return 1 + f() end f()',
    'local function f(...) local t = {k = {f(...)}} end f()',
    'local function f() for _ in pairs({1}) do for _ in f do end end end f()',
    `local function f() return f()${' + 1'.repeat(400)} end f()`,
    'local function f() assert(pcall(f)) end f()',
    'local function f() ("a"):gsub(".", f) end f()',
    'local function f() table.sort({1, 2}, f) end f()',
    'local t = setmetatable({}, {__index = function(t, k) return t[k] end}) return t.x',
    'local t = setmetatable({}, {__lt = function(a, b) return a < b end}) return t < t',
    'return tostring(setmetatable({}, {__tostring = tostring}))',
    'local function f() coroutine.wrap(f)() end f()',
    'cmsgpack.unpack(("\\145"):rep(1e5))',
    'cjson.decode_max_depth(1e6) cjson.decode(("["):rep(1e5))',
    'local t = {} t[1] = t cjson.encode_max_depth(1e6) cjson.encode(t)',
  ];
  test.each(recursions)('%s', (source) => {
    expect(run(source)).toMatch(/stack overflow$/);
  });

  test('also if the parser or a pattern begins at the deepest call', () => {
    const source = `
      local sources = {"return " .. ("{f("):rep(300), ("a(function() "):rep(300)}
      local function f()
        local isDeeper, found = pcall(f)
        if isDeeper then return found end
        found = select(2, loadstring(sources[1])) .. select(2, loadstring(sources[2])) ..
          select(2, pcall(string.find, ("a"):rep(2000), ("a?"):rep(2000)))
        assert(not found:find("overflow"))
        return found
      end
      return f()`;
    expect(run(source)).toMatch(/too many syntax levels.*too many syntax levels.*too complex/);
  });

  test.each([
    `return ${'('.repeat(300)}1${')'.repeat(300)}`,
    `${'do '.repeat(300)}${'end '.repeat(300)}`,
    `return 1${' .. 1'.repeat(20_000)}`,
    `return ${'not '.repeat(20_000)}1`,
  ])('source %#', (source) => {
    expect(run(source)).toBe('error: test:1: chunk has too many syntax levels');
  });

  test.each([
    [`return 1${' + 1'.repeat(20_000)}`, '20001'],
    [`local a = {} a.b = function() return a end return #a${'.b()'.repeat(20_000)}`, '0'],
    [`local a if a${' or a and 1'.repeat(20_000)} or 1 then return 1 end`, '1'],
  ])('but a chain has any length: %#', (source, expected) => {
    expect(run(source)).toBe(expected);
  });

  test('and recursion goes as deep as in Redis, from a deep stack of the host too', () => {
    const source = `
      local function walk(n, path)
        if n == 0 then return select(2, pcall(string.len, path)) end
        for _, child in ipairs({n - 1}) do
          if child >= 0 then
            local found = {size = 1 + walk(child, "p")}
            return found.size
          end
        end
      end
      return walk(16000)`;
    const below = (frames: number): string => (frames === 0 ? run(source) : `${below(frames - 1)}`);
    expect(below(3_000)).toBe('16001');
  });
});

describe('scripts are kept apart', () => {
  test.each([
    'x = 1',
    'type = nil',
    '_G._G.x = 1',
    'string.rep = nil',
    'getmetatable("").__index = nil',
    'rawset(math, "pi", 3)',
    'setmetatable(cjson, {})',
    'table.insert(bit, 1)',
    'setmetatable({}, {__newindex = table}).x = 1',
    'loadstring("x = 1")()',
  ])('%s is refused', (source) => {
    expect(run(source)).toMatch(/Attempt to modify a readonly table$/);
  });

  test('settings, random numbers and addresses begin anew', () => {
    const look = 'return cjson.encode(1 / 3), math.random(), tostring(string), gcinfo()';
    const before = run(look);
    const change = 'cjson.encode_number_precision(2) math.randomseed(9) tostring({})';
    expect(run(`${change} return cjson.encode(1 / 3)`)).toBe('0.33');
    expect(run(look)).toBe(before);
  });

  test('setfenv lasts until the run ends', () => {
    const lua = new Lua();
    const script = lua.compile('local seen = type(x) setfenv(1, {x = 1}) return seen, x', '@test');
    const once = () => lua.run({ spend() {} }, () => call(script, []));
    expect(once()).toEqual(['nil', 1]);
    expect(once()).toEqual(['nil', 1]);
  });

  test.each(['__proto__', 'constructor', 'length', 'array'])('%s is an ordinary key', (key) => {
    const source = `
      local t = cjson.decode('{"${key}": 1}')
      return t.${key}, ({}).${key}, ("").${key}, string.${key}, ${key}, cjson.encode(t)`;
    expect(run(source)).toBe(`1, nil, nil, nil, nil, {"${key}":1}`);
  });
});
