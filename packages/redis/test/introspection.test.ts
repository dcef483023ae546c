// @module-tag long

import { latin1 } from '@dle/common/internal';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { Command } from '../src/index.js';
import { Totals } from '../src/port/admin/totals.js';
import { hasRedis, startRedis } from '../src/test-support/redis-server.js';
import { COMMANDS_BY_TYPE, randomScenario } from '../src/testing/index.js';
import { RawClient } from '../src/testing/raw-client.js';
import { decode, type Reply, Store } from './command-store.js';
import { startMemoryServer } from './support/memory-server.js';
import { plain, send, startPort, words } from './support.js';

test('RANDOMKEY reaches the keys of each prefix, also one that is a prefix of others', () => {
  const store = new Store();
  store.fill('MSET', 3_000, (at) => [`${['a:', 'user:', '\xff\xff'][at % 3]}${at}`, '']);
  store.run('SET user: x');
  const picked = Array.from({ length: 600 }, () => store.run('RANDOMKEY') as string);
  expect(store.run('EXISTS', picked)).toBe('600');
  expect(new Set(picked).size).toBeGreaterThan(400);
  for (const prefix of ['a:', 'user:', '\xff\xff']) {
    expect(picked.filter((key) => key.startsWith(prefix)).length).toBeGreaterThan(100);
  }
});

test('the rates are those of the last whole second', () => {
  const totals = new Totals();
  totals.advance(0);
  totals.commands += 7;
  expect([999, 1_000, 1_999, 2_000].map((now) => totals.ratesAt(now).commands)).toEqual([
    0, 7, 7, 0,
  ]);
  totals.commands += 7;
  expect(totals.ratesAt(9_000).commands).toBe(0);
});

describe.skipIf(!hasRedis('7.2'))('COMMAND answers as Redis (needs Redis 7.2)', () => {
  async function start(): Promise<readonly [RawClient, RawClient]> {
    const redis = await startRedis();
    onTestFinished(redis.stop);
    const expected = await RawClient.connect(redis);
    onTestFinished(() => expected.close());
    return [expected, await (await startPort()).connect()];
  }

  test('with the flags of the keys of valid commands', async () => {
    const [expected, actual] = await start();
    const { keyspace } = new Store();
    const isValid = (command: Command): boolean =>
      latin1(keyspace.run({ commands: [command], isTransaction: false, watches: [] }, 2))[0] !==
      '-';
    const questions = Object.values(COMMANDS_BY_TYPE)
      .flatMap((table) => randomScenario(1, 1_000, table).batches)
      .flatMap(({ commands }) => commands)
      .filter(isValid)
      .map((command) => [...words('COMMAND GETKEYSANDFLAGS'), ...command]);
    const [left, right] = await Promise.all([expected.send(questions), actual.send(questions)]);
    const differences = new Map<string, string>();
    for (const [at, question] of questions.entries()) {
      const [one, other] = [plain(left[at]!), plain(right[at]!)];
      // Redis cannot tell the key of a `PFMERGE` without sources.
      if (question.length === 4 && /pfmerge/i.test(`${question[2]}`)) continue;
      if (one !== other) differences.set(`${question[2]}`, `${question}: ${one} / ${other}`);
    }
    expect([...differences.values()]).toEqual([]);
  });

  test('with the commands of a category, as far as both have them', async () => {
    const clients = await start();
    const listed = (filter: string): Promise<string[][]> =>
      Promise.all(
        clients.map(async (client) => (await send(client, `COMMAND LIST${filter}`))[0]!.split(' ')),
      );
    const all = await listed('');
    // These touch no key here.
    const OTHERWISE = /^(function\|flush|lolwut|migrate|.*\|help)$/;
    const isCommon = (name: string): boolean =>
      !OTHERWISE.test(name) && all.every((names) => names.includes(name));
    const categories = `bitmap blocking connection geo hash hyperloglog keyspace list pubsub read
      scripting set sortedset stream string transaction write`.split(/\s+/);
    for (const category of categories) {
      const lists = await listed(` FILTERBY ACLCAT ${category}`);
      const [expected, actual] = lists.map((names) => names.filter(isCommon).sort());
      expect.soft(actual, category).toEqual(expected);
    }
  });

  test('with the arity and the places of the keys of each command and subcommand', async () => {
    const clients = await start();
    const [names] = await send(clients[1], 'COMMAND LIST');
    const [expected, actual] = await Promise.all(
      clients.map((client) => ask(client, `COMMAND INFO ${names}`)),
    );
    let compared = 0;
    for (const [at, theirs] of expected!.entries()) {
      // `DUMP` has an option here.
      if (typeof theirs === 'string' || theirs[0] === 'dump') continue;
      const [left, right] = [theirs, actual![at]!].map((info) => {
        const [name, arity, flags, first, last, step, , , specs] = info as Reply[][];
        if (flags!.includes('movablekeys')) return [name, arity, 'movable'];
        // The channels of these are keys only in cluster mode.
        if (flags!.includes('pubsub')) return [name, arity, 'pubsub'];
        return [name, arity, first, last, step, specs!.length > 0];
      });
      // A command with subcommands names the key that most of them have.
      if (theirs[9]!.length > 0) expect.soft(right!.slice(0, 2)).toEqual(left!.slice(0, 2));
      else expect.soft(right).toEqual(left);
      compared++;
    }
    expect(compared).toBeGreaterThan(280);
  });

  test('with the replies of commands for administration', async () => {
    const lines = [
      'SWAPDB 0 16',
      'SWAPDB a 1',
      'SWAPDB 1 b',
      'SAVE',
      'BGSAVE now',
      'REPLICAOF NO ONE',
      'SCRIPT KILL',
      'COMMAND GETKEYS MIGRATE host 1 key 0 5',
      'COMMAND GETKEYS MIGRATE host 1  0 5 KEYS a b',
      'ACL WHOAMI',
      'ACL USERS',
      'ACL CAT nothing',
      'ACL GENPASS 0',
      'ACL GETUSER other',
      'ACL DRYRUN default GET key',
      'ACL DRYRUN default GET',
      'ACL DRYRUN default nothing',
      'ACL DRYRUN other GET key',
      'CLIENT PAUSE -1',
      'CLIENT PAUSE x',
      'CLIENT PAUSE 1 SOME',
      'CLIENT UNPAUSE',
    ];
    const [expected, actual] = await start();
    expect(await send(actual, ...lines)).toEqual(await send(expected, ...lines));
  });
});

test('COMMAND DOCS has the arguments of each command that takes some', async () => {
  const client = await (await startPort()).connect();
  const fields = (reply: Reply): Record<string, Reply[]> =>
    Object.fromEntries(
      (reply as Reply[]).flatMap((one, at, all) => (at % 2 ? [] : [[one, all[at + 1]]])),
    );
  /** The fewest words that an argument has. */
  const least = (argument: Reply): number => {
    const { type, flags, arguments: parts } = fields(argument);
    if (flags?.includes('optional')) return 0;
    const counts = parts?.map(least) ?? [1];
    return `${type}` === 'oneof' ? Math.min(...counts) : counts.reduce((sum, count) => sum + count);
  };
  const docs = fields(await ask(client, 'COMMAND DOCS'));
  const wrong = (await ask(client, 'COMMAND')).filter(([name, arity]) => {
    const { arguments: all = [], subcommands } = fields(docs[name as string]!);
    const count = all.reduce((sum, argument) => sum + least(argument), 1);
    return subcommands === undefined && count !== Math.abs(Number(arity));
  });
  // These only get an error.
  expect(wrong.map(([name]) => name).sort()).toEqual(['cluster', 'migrate']);
  expect(Object.keys(fields(await ask(client, 'COMMAND DOCS GET get no client|list')))).toEqual([
    'get',
    'client|list',
  ]);
});

test.for([
  ['FCALL f 0', /^-ERR unknown command 'FCALL', .*EVALSHA/],
  ['FUNCTION LOAD x', /^-ERR unknown subcommand 'LOAD'.*EVALSHA/],
  ['JSON.GET a', /^-ERR unknown command 'JSON.GET', .*no modules/],
  ['MODULE LOAD x', /no modules/],
  ['HEXPIRE a 1 FIELDS 1 f', /^-ERR unknown command 'HEXPIRE', .*a key for each field/],
  ['ACL SETUSER a', /dle token/],
  ['CLUSTER HELP', /sentinels/],
  ['CONFIG SET maxmemory 1', /evicts no keys/],
  ['CONFIG SET maxmemory-policy allkeys-lru', /evicts no keys/],
  ['CONFIG SET requirepass a', /dle token/],
] as const)('the error of %s says what to use instead', async ([line, error]) => {
  const client = await (await startPort()).connect();
  expect((await send(client, line))[0]).toMatch(error);
});

test('with tokens, ACL describes no user that could do everything', async () => {
  const server = await startMemoryServer({ password: 'token' });
  onTestFinished(server.close);
  const client = await RawClient.connect(server.backend.own);
  onTestFinished(() => client.close());
  expect(await send(client, 'ACL USERS', 'AUTH shop token', 'ACL WHOAMI', 'ACL LIST')).toEqual([
    expect.stringMatching(/^-NOAUTH/),
    '+OK',
    'shop',
    expect.stringContaining('dle token list'),
  ]);
});

test('LATENCY HISTOGRAM counts the calls of a command', async () => {
  const client = await (await startPort()).connect();
  await send(client, 'SET a 1', 'SET a 2', 'GET a');
  const [name, [, calls, , buckets] = [], ...more] = await ask(client, 'LATENCY HISTOGRAM SET del');
  expect([name, calls, buckets!.at(-1), more]).toEqual(['set', '2', '2', []]);
  await send(client, 'CONFIG RESETSTAT');
  expect(await ask(client, 'LATENCY HISTOGRAM')).toEqual(['config|resetstat', expect.anything()]);
});

test('SWAPDB swaps all types with their expiry, and refuses large databases', () => {
  const store = new Store(16);
  store.fill('SADD both', 500).fill('RPUSH list', 500).run('PEXPIRE list 5000');
  store.run('SELECT 3|SET both text PX 7|SET gone x|DEL gone|SETBIT bits 99999 1|SWAPDB 0 3');
  expect(store.run('DBSIZE|GET both|PTTL both|BITCOUNT bits')).toEqual(['2', 'text', '7', '1']);
  expect(store.run('SELECT 3|DBSIZE|SCARD both|PTTL both|LINDEX list 499|PTTL list')).toEqual([
    'OK',
    '2',
    '500',
    '-1',
    'm499',
    '5000',
  ]);
  store.keyspace.count = () => 50_001;
  expect(store.run('SWAPDB 0 3')).toMatch(/at most 100000 keys/);
});

async function ask(client: RawClient, line: string): Promise<Reply[]> {
  return decode((await client.send([words(line)]))[0]!) as Reply[];
}
