import { createHash } from 'node:crypto';
import { DleError } from '@dle/common';
import { expect, test } from 'vitest';
import { detachMessages } from '../src/protocol/messages.js';
import { BoundedCache } from '../src/scripts/bounded-cache.js';
import { compiled } from '../src/scripts/compiled.js';
import { MemoryKeyspace } from '../src/testing/memory-keyspace.js';

const sha = (source: string) => createHash('sha1').update(source).digest('hex');

function start(now = () => 1_700_000_000_123) {
  const keyspace = new MemoryKeyspace(now, () => {}, 512);
  const raw = (...words: string[]) => {
    const commands = [words.map((word) => Buffer.from(word, 'latin1'))];
    return keyspace.run({ commands, isTransaction: false, watches: [] }, 2);
  };
  const send = (...words: string[]) =>
    Buffer.from(raw(...words))
      .toString('latin1')
      .replace(/[$*]\d+\r\n/g, '')
      .replaceAll('\r\n', ' ')
      .trim();
  const evaluate = (source: string, ...args: string[]) => send('EVAL', source, '0', ...args);
  return { keyspace, raw, send, evaluate };
}

test('a script gets keys and arguments of any bytes, and whole numbers stay digits', () => {
  const { send } = start();
  const source = `
    redis.call('mset', KEYS[1], ARGV[1], 'a', 3e8, 'b', 2 ^ 53, 'c', 0.1)
    return {redis.call('mget', KEYS[1], 'a', 'b', 'c', 'd'), 3.9, true}`;
  expect(send('EVAL', source, '1', 'k\0\xff', '\0\xfe')).toBe(
    '\0\xfe 300000000 9007199254740992 0.1 $-1 :3 :1',
  );
});

test('a script cannot block', () => {
  const { evaluate } = start();
  expect(evaluate("return redis.pcall('blpop', 'none', 0)")).toBe('$-1');
  expect(evaluate("return redis.pcall('xread', 'block', 0, 'streams', 's', '$')")).toBe(
    '-ERR xread command is not allowed with BLOCK option from scripts',
  );
  expect(evaluate("return redis.pcall('xread', 'streams', 's', '$')")).toBe('$-1');
  expect(evaluate("return redis.pcall('blmpop', 0, 1, 'a', 'left')")).toBe('$-1');
});

test('an error of Lua keeps the earlier writes, and names its line', () => {
  const { send, evaluate } = start();
  const source = "redis.call('set', 'a', 'x')\nredis.call('incr', 'a')";
  expect(evaluate(source)).toBe(
    `-ERR value is not an integer or out of range script: ${sha(source)}, on @user_script:2.`,
  );
  expect(send('GET', 'a')).toBe('x');
  expect(evaluate('error({})')).toMatch(/^-ERR unknown error script: /);
});

test.each([
  ['a key that is too long', "pcall(redis.pcall, 'set', ('k'):rep(1e5), 1)", 'DLE_KEY_TOO_LARGE'],
  ['too much memory', "pcall(string.rep, 'x', 2 ^ 29)", 'DLE_LIMIT'],
  ['a huge reply', "local s = ('x'):rep(1e8) return {s, s, s}", 'DLE_LIMIT'],
])('%s passes pcall, and undoes the writes', (_name, source, code) => {
  const { send, evaluate } = start();
  expect(() => evaluate(`redis.call('set', 'a', 1) ${source}`)).toThrow(
    expect.objectContaining({ code }),
  );
  expect(send('EXISTS', 'a')).toBe(':0');
});

test.each([
  'while true do pcall(redis.call, "ping") end',
  'local t = {} for i = 1, 60 do t = {t, t} end return t',
  'do end '.repeat(20_000),
])('the step limits all work for a script: %#', (source) => {
  const { keyspace, evaluate } = start();
  let done = 0;
  keyspace.spend = (work) => {
    done += work;
    if (done > 5e6) throw new DleError('DLE_LIMIT', 'too long');
  };
  expect(() => evaluate(source)).toThrow('too long');
});

test.each(['t[1] = t', 't.map = {[t] = 1}', 't.set = {[t] = true}'])(
  'a reply that contains itself is refused: %s',
  (link) => {
    expect(start().evaluate(`local t = {} ${link} return t`)).toBe('-ERR reached lua stack limit');
  },
);

test('a script leaves nothing for the next one', () => {
  const { evaluate } = start();
  evaluate("redis.setresp(3) ARGV.x = 1 setmetatable(KEYS, {}) redis.call('select', 1)");
  expect(evaluate("return {type(redis.call('get', 'a')), type(ARGV.x)}")).toBe('boolean nil');
  expect(evaluate('redis.call = nil')).toMatch('readonly table');
  expect(evaluate('return os')).toMatch("nonexistent global variable 'os'");
  const random = 'return tostring(math.random())';
  expect(evaluate(random)).not.toBe(evaluate(random));
});

test('a script gets a long reply in pieces', () => {
  const { send, evaluate } = start();
  send('SET', 'text', 'x');
  const source = `
    local item = ('x'):rep(5e4)
    for i = 1, 110 do redis.call('rpush', 'list', i .. item, '') end
    local all = redis.call('lrange', 'list', 0, -1)
    for i = 1, 110 do assert(all[2 * i - 1] == i .. item and all[2 * i] == '') end
    return {#all, redis.pcall('lrange', 'text', 0, -1), pcall(redis.call, 'lrange', 'text', 0, -1)}`;
  expect(evaluate(source)).toMatch(/^:220 -WRONGTYPE .* \$-1 WRONGTYPE/);
});

test('math.random takes each number from the keyspace, until the script sets a seed', () => {
  const { keyspace, evaluate } = start();
  let draws = 0;
  keyspace.random = () => (++draws + 0.5) / 100;
  const two = 'return {math.random(0, 99), math.random(0, 99)}';
  expect(evaluate(two)).toBe(':1 :2');
  // As in Redis.
  expect(evaluate(`math.randomseed(0) ${two}`)).toBe(':17 :74');
  expect(evaluate(two)).toBe(':3 :4');
});

test('redis.log writes a bounded number of bounded lines', () => {
  const { keyspace, evaluate } = start();
  const lines: string[] = [];
  Object.assign(keyspace, { log: (level: string, text: string) => lines.push(`${level} ${text}`) });
  evaluate(`redis.log(redis.LOG_WARNING, 'gr\\195\\188n', 7, {})
    for i = 1, 5000 do redis.log(redis.LOG_NOTICE, ('x'):rep(1e4)) end`);
  expect(lines).toEqual(['warn grün 7', ...Array(999).fill(`info ${'x'.repeat(1_024)}`)]);
});

test('redis.acl_check_cmd asks for each key of the command', () => {
  const { keyspace, evaluate } = start();
  const allows = (access: string, key?: Uint8Array) => access === 'read' || `${key}` === 'own';
  Object.assign(keyspace, { allows });
  const commands = ["'get', 'x'", "'set', 'own', 'x'", "'mset', 'own', 1, 'x', 2", "'flushall'"];
  const checks = [...commands, "'lmpop', 2, 'own', 'x', 'left'", "'ping'"].map(
    (words) => `tostring(redis.acl_check_cmd(${words}))`,
  );
  expect(evaluate(`return {${checks}}`)).toBe('true true false false false true');
});

test('SELECT holds until the script ends', () => {
  const { keyspace, send } = start();
  const script = "redis.call('select', 3) return redis.call('incr', 'n')";
  const commands = [
    ['EVAL', script, '0'],
    ['EVAL', script, '0'],
    ['GET', 'n'],
  ].map((words) => words.map((word) => Buffer.from(word)));
  const reply = keyspace.run({ commands, isTransaction: true, watches: [] }, 2);
  expect(`${reply}`).toBe('*3\r\n:1\r\n:2\r\n$-1\r\n');
  expect(send('DBSIZE')).toBe(':0');
});

test('TIME is that of the step, and INFO has the version', () => {
  const { evaluate } = start();
  expect(evaluate("return redis.call('time')")).toBe('1700000000 123000');
  const version = "redis.call('info'):match('redis_version:([%d.]+)')";
  expect(evaluate(`return ${version} == redis.REDIS_VERSION`)).toBe(':1');
});

test('messages travel with the reply, in order', () => {
  const source = "redis.call('publish', 'a', 1) redis.call('spublish', 'b', 2) return 7";
  const { messages, reply } = detachMessages(start().raw('EVAL', source, '0'))!;
  const shown = messages.map(
    (one) => `${Buffer.from(one.channel)} ${Buffer.from(one.message)} ${one.isSharded}`,
  );
  expect([...shown, `${Buffer.from(reply)}`]).toEqual(['a 1 false', 'b 2 true', ':7\r\n']);
});

test('SCAN has numbers for cursors, which the next script can use', () => {
  const { send, evaluate } = start();
  send('MSET', ...[...'abcde'].flatMap((key) => [key, '1']));
  const page = `
    local found = redis.call('scan', tonumber(ARGV[1]), 'count', 2)
    return {tostring(tonumber(found[1])), table.concat(found[2])}`;
  let [cursor, seen] = ['0', ''];
  do {
    const [next, keys = ''] = evaluate(page, cursor).split(' ');
    [cursor, seen] = [next!, seen + keys];
  } while (cursor !== '0');
  expect(seen).toBe('abcde');
  // A cursor that the script has stored may be from another process.
  expect(evaluate(page, '77')).toBe(evaluate(page, '0'));
  expect(evaluate(page, '7.5')).toMatch(/^-ERR invalid cursor/);
});

test('only the keyspace says whether a script exists', () => {
  const [one, other] = [start(), start()];
  expect(one.evaluate('return 1')).toBe(':1');
  expect(one.send('EVALSHA', sha('return 1').toUpperCase(), '0')).toBe(':1');
  expect(other.send('EVALSHA', sha('return 1'), '0')).toMatch(/^-NOSCRIPT/);
  other.keyspace.putScript(sha('return 2'), Buffer.from('return 2'));
  expect(other.send('EVALSHA', sha('return 2'), '0')).toBe(':2');
  one.send('SCRIPT', 'FLUSH');
  expect(one.send('EVALSHA', sha('return 1'), '0')).toMatch(/^-NOSCRIPT/);
});

test('without room for a script, EVAL runs it and SCRIPT LOAD says what to do', () => {
  const { keyspace, send, evaluate } = start();
  keyspace.putScript = () => false;
  expect(evaluate('return 3')).toBe(':3');
  expect(() => send('SCRIPT', 'LOAD', 'return 3')).toThrow('SCRIPT FLUSH');
});

test('SCRIPT refuses a wrong subcommand', () => {
  const { send } = start();
  expect(send('SCRIPT', 'NO')).toBe("-ERR unknown subcommand 'NO'. Try SCRIPT HELP.");
  expect(send('SCRIPT', 'LOAD')).toMatch("wrong number of arguments for 'script|load'");
  expect(send('SCRIPT', 'HELP')).toMatch('+EXISTS +FLUSH +KILL +LOAD');
});

test('EVAL_RO writes nothing but its source', () => {
  const { send } = start();
  const source = "return redis.pcall('set', 'a', 1)";
  expect(send('EVAL_RO', source, '0')).toMatch(/^-ERR Write commands are not allowed/);
  expect(send('EVALSHA_RO', sha(source), '0')).toMatch(/^-ERR Write commands are not allowed/);
  expect(send('SCRIPT', 'EXISTS', sha(source))).toBe(':1');
});

test('a new script each second does not fill the cache, and one in use stays compiled', () => {
  let now = 1_700_000_000_000;
  const { evaluate } = start(() => now);
  const used = 'return "used"';
  evaluate(used);
  const script = compiled.get(sha(used), now);
  for (let second = 0; second < 600; second++) {
    now += 1_000;
    expect(evaluate(`return ${second}`)).toBe(`:${second}`);
    if (second % 30 === 0) evaluate(used);
  }
  expect(compiled.get(sha(used), now)).toBe(script);
  const kept = Array.from({ length: 600 }, (_, second) => compiled.get(sha(`return ${second}`)));
  expect(kept.filter((one) => one !== undefined).length).toBeLessThanOrEqual(120);
  expect(evaluate('return 0')).toBe(':0');
});

test('the cache forgets its oldest entries', () => {
  const cache = new BoundedCache<number>(10);
  for (const [at, key] of [...'abbc'].entries()) cache.set(key, at, 4);
  expect([...'abc'].map((key) => cache.get(key))).toEqual([undefined, 2, 3]);
});
