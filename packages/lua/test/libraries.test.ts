import { expect, test } from 'vitest';
import { run } from './support.js';

test.each([
  ['("a,b;c"):gsub("(%a)%p", "%1%1")', 'aabbc, 2'],
  ['("key = (a(b))"):match("^(%w+)%s*=%s*()(%b())")', 'key, 7, (a(b))'],
  ['("a.b"):find(".", 1, true)', '2, 2'],
  ['(("a"):rep(40) .. "b"):find(("a"):rep(20) .. "b", 1, true)', '21, 41'],
  ['("\\228a"):upper(), ("hello"):sub(-3, -2)', '\xe4A, ll'],
  ['("%.0f %.0f %.2f %.1e"):format(0.5, 1.5, 0.125, 125)', '0 2 0.12 1.2e+02'],
  ['("%5s|%-4d|%#x|%q"):format("a", 7.9, 255, "\\0")', '    a|7   |0xff|"\\000"'],
  ['("%d %.0f"):format(2 ^ 62, 1e22)', '4611686018427387904 10000000000000000000000'],
  ['tonumber("ff", 16), tonumber("1e"), tonumber("8", 8)', '255, nil, nil'],
  ['table.concat({1, "b", 2.5}, "-"), table.maxn({[9] = 1})', '1-b-2.5, 9'],
  ['math.randomseed(0) or math.random()', '0.17082803611217'],
  ['bit.tohex(bit.rol(0x80000001, 1)), bit.tobit(2 ^ 32 + 2.5)', '00000003, 2'],
  ['cjson.encode({a = {1, cjson.null, "/\\n"}, b = {}})', '{"a":[1,null,"\\/\\n"],"b":{}}'],
  ['cjson.decode([=[{"a": ["\\u00e4", 1e2]}]=]).a[1]', '\xc3\xa4'],
  ['pcall(cjson.encode, {[20] = 1})', 'false, Cannot serialise table: excessively sparse array'],
  ['cmsgpack.pack({1, -200, 0.5}, {a = true})', '\x93\x01\xd1\xff\x38\xca?\0\0\0\x81\xa1a\xc3'],
  ['cmsgpack.unpack(cmsgpack.pack(-2 ^ 40, 0.1, nil, "x"))', '-1099511627776, 0.1, nil, x'],
  ['struct.unpack(">hBc0", struct.pack(">hBc0", -2, 2, "ab"))', '-2, ab, 6'],
])('%s', (expression, expected) => {
  expect(run(`return ${expression}`)).toBe(expected);
});

test('sort orders by a function, and notices one that is no order', () => {
  const sort = (order: string) =>
    run(`local t = {3, 9, 1, 7, 5, 2} table.sort(t, ${order}) return table.concat(t)`);
  expect(sort('function(a, b) return a > b end')).toBe('975321');
  expect(sort('function() return true end')).toMatch('invalid order function');
});
