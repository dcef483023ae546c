import { expect, test } from 'vitest';
import { type Keyspace, runStep, type StoredString } from '../src/index.js';

/** Returns a function that runs a command on a keyspace with none of the optional members. */
function start(more: Partial<Keyspace> = {}): (...words: string[]) => string {
  const values = new Map<string, StoredString>();
  const keyspace: Keyspace = {
    now: 1_500,
    get: (key) => values.get(`${key}`),
    set: (key, value, expiresAt) => void values.set(`${key}`, { value, expiresAt }),
    delete: (key) => values.delete(`${key}`),
    keysFrom: (prefix, from, limit) =>
      [...values.keys()]
        .filter((key) => key.startsWith(`${Buffer.from(prefix)}`) && key >= `${Buffer.from(from)}`)
        .sort()
        .slice(0, limit)
        .map((key) => Buffer.from(key)),
    count: () => values.size,
    clear: () => values.clear(),
    event: () => {},
    ...more,
  };
  return (...words) => {
    const commands = [words.map((word) => Buffer.from(word))];
    return `${Buffer.from(runStep({ commands, isTransaction: false, watches: [] }, keyspace, 2))}`;
  };
}

test('the essential members serve strings, listings, the time and flushes', () => {
  const run = start();
  expect(run('SETRANGE', 'key', '100000', 'a')).toBe(':100001\r\n');
  expect(run('KEYS', '*')).toBe('*1\r\n$3\r\nkey\r\n');
  expect(run('RANDOMKEY')).toBe('$3\r\nkey\r\n');
  expect(run('TIME')).toBe('*2\r\n$1\r\n1\r\n$6\r\n500000\r\n');
  expect([run('SELECT', '0'), run('FLUSHALL'), run('DBSIZE')].join('')).toBe(
    '+OK\r\n+OK\r\n:0\r\n',
  );
});

test.for([
  ['HSET key field value', 'hashes, lists, sets or streams'],
  ['SELECT 1', 'further databases'],
  ['EVAL return 0', 'scripts'],
  ['SCRIPT FLUSH', 'scripts'],
  ['PUBLISH channel message', 'messages from scripts'],
])('%s is refused without its optional member', ([line, what]) => {
  expect(() => start()(...line!.split(' '))).toThrow(`this store has no ${what}`);
});

test('math.random repeats itself unless the keyspace has random numbers', () => {
  const script = () => undefined;
  const draw = (more: Partial<Keyspace>) => start(more)('EVAL', 'return math.random(1000)', '0');
  expect(draw({ script })).toBe(draw({ script }));
  expect(draw({ script, random: () => 0.5 })).toBe(':501\r\n');
});
