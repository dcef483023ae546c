// @module-tag long

import { DleError } from '@dle/common';
import { LARGE_OPERATIONS, largeScript } from '@dle/harness';
import { expect, test } from 'vitest';
import { MemoryKeyspace } from '../src/testing/memory-keyspace.js';

const SIZE = 5_000_000;
/** Their work is bounded by the number of their arguments, beside turning strings into numbers. */
const SMALL_FUNCTIONS = new RegExp(
  `^(${[
    '(math|bit)\\..*|[gs]et(fenv|metatable)|gcinfo|x?pcall|select|tostring|type|unpack',
    'coroutine\\.(create|resume|running|status|yield)',
    'string\\.(byte|char|dump|len|sub)|table\\.[gs]etn',
    'cjson\\.(new|.*_(depth|numbers|precision|array))',
    'redis\\.(breakpoint|debug|log|replicate_commands|set_repl|setresp)',
  ].join('|')})$`,
);

/** Returns the reply of a script, and each amount of work that it has reported. */
function evaluate(source: string): { reply: string; reports: number[] } {
  const keyspace = new MemoryKeyspace(Date.now, () => {}, 4_096);
  const reports: number[] = [];
  let done = 0;
  keyspace.spend = (work) => {
    reports.push(work);
    done += work;
    if (done > 8 * SIZE) throw new DleError('DLE_LIMIT', 'enough');
  };
  const commands = [['EVAL', source, '0'].map((word) => Buffer.from(word, 'latin1'))];
  try {
    const reply = keyspace.run({ commands, isTransaction: false, watches: [] }, 2);
    return { reply: `${Buffer.from(reply.subarray(0, 10_000))}`, reports };
  } catch (thrown) {
    expect(thrown).toMatchObject({ code: 'DLE_LIMIT' });
    return { reply: '', reports };
  }
}

const sum = (numbers: readonly number[]) => numbers.reduce((a, b) => a + b, 0);
const STRING_WORK = sum(evaluate(largeScript("r('a')", SIZE)).reports);
const LIST_WORK = sum(evaluate(largeScript('list(1)', SIZE)).reports);

test.each(LARGE_OPERATIONS)('%s is charged, and in slices: %s', (_name, source) => {
  const { reply, reports } = evaluate(largeScript(source, SIZE));
  expect(reply).not.toMatch(/Error compiling|attempt to call (field|method)/);
  // Only a plain copy or comparison is done at once.
  expect(Math.max(...reports)).toBeLessThan(SIZE / 2);
  // What it takes to make the inputs does not count.
  const count = (input: RegExp) => source.match(input)?.length ?? 0;
  const inputs = count(/\br\(/g) * STRING_WORK + count(/\blist\(/g) * LIST_WORK;
  expect(sum(reports) - inputs).toBeGreaterThan(SIZE / 32);
});

test('each function that a script can reach is among them, or is small', () => {
  const { reply } = evaluate(`
    local names = {}
    for name, value in pairs(_G) do
      if type(value) == 'function' then names[#names + 1] = name end
      for field, inner in pairs(type(value) == 'table' and value ~= _G and value or {}) do
        if type(inner) == 'function' then names[#names + 1] = name .. '.' .. field end
      end
    end
    return {ok = table.concat(names, ' ')}`);
  const names = reply.slice(1).trim().split(' ');
  const tested = new Set(LARGE_OPERATIONS.map(([name]) => name));
  expect(names.length).toBeGreaterThan(100);
  expect(names.filter((name) => !tested.has(name) && !SMALL_FUNCTIONS.test(name))).toEqual([]);
});
