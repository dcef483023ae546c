import { latin1 } from '@dle/common/internal';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { Command } from '../src/index.js';
import { Totals } from '../src/port/totals.js';
import {
  COMMANDS_BY_TYPE,
  hasRedis,
  RawClient,
  randomScenario,
  startRedis,
} from '../src/testing/index.js';
import { Store } from './command-store.js';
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
    // dle lists the first ones in place of their subcommands. The others touch no key here.
    const OTHERWISE = /^(memory|object|script|xgroup|xinfo|function\|flush|lolwut|swapdb)$/;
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
});
