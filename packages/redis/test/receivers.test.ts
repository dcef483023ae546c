// @module-tag long

import { latin1 } from '@dle/common/internal';
import { rounds, testSeeds } from '@dle/common/test-support';
import { LuaTable, type Value } from '@dle/lua';
import { toNumber } from '@dle/lua/internal';
import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import type { Command, Protocol } from '../src/backend.js';
import { KEY_COMMANDS } from '../src/commands/run-step.js';
import { giveArray, type Receiver } from '../src/protocol/receiver.js';
import { RespWriter } from '../src/protocol/resp-writer.js';
import { LuaReceiver } from '../src/scripts/to-lua.js';
import { randomScenario } from '../src/testing/random-commands.js';
import { COMMANDS_BY_TYPE } from '../src/testing/random-mix.js';
import { Store } from './command-store.js';

/** The lengths lie around the sizes at which the writer takes another path. */
const texts = fc
  .tuple(fc.constantFrom(0, 1, 12, 13, 48, 49, 250, 8_191, 8_192, 70_000), fc.nat(255))
  .map(([length, code]) => `a${String.fromCharCode(code)}\r\n`.repeat(length).slice(0, length));

type Item =
  | { readonly kind: 'integer'; readonly value: number }
  | { readonly kind: 'text' | 'bytes' | 'part' | 'pieces'; readonly value: string }
  | { readonly kind: 'ok' | 'null' }
  | { readonly kind: 'array' | 'list'; readonly value: readonly Item[] };

const { item: items } = fc.letrec<{ item: Item }>((tie) => ({
  item: fc.oneof(
    { maxDepth: 3 },
    fc.record({ kind: fc.constant('integer'), value: fc.oneof(fc.nat(), fc.maxSafeInteger()) }),
    fc.record({ kind: fc.constantFrom('text', 'bytes', 'part', 'pieces'), value: texts }),
    fc.record({ kind: fc.constantFrom('ok', 'null') }),
    {
      weight: 3,
      arbitrary: fc.record({
        kind: fc.constantFrom('array', 'list'),
        value: fc.array(tie('item'), { maxLength: 6 }),
      }),
    },
  ),
}));

function give(to: Receiver, item: Item): void {
  if (item.kind === 'integer') to.integer(item.value);
  else if (item.kind === 'text') to.text(item.value);
  else if (item.kind === 'bytes') to.bytes(Buffer.from(item.value, 'latin1'));
  else if (item.kind === 'part') {
    const page = Buffer.from(`<${item.value}>`, 'latin1');
    to.part(page, 1, page.length - 1);
    // A pop changes the page before its reply is taken.
    page.fill(0);
  } else if (item.kind === 'pieces') {
    to.beginText(item.value.length);
    for (const piece of item.value.match(/.{1,9000}/gs) ?? []) to.piece(piece);
  } else if (item.kind === 'array') {
    to.array(item.value.length);
    for (const inner of item.value) give(to, inner);
  } else if (item.kind === 'list') {
    const list = to.newList();
    for (const inner of item.value) give(list, inner);
    giveArray(to, list);
  } else to[item.kind]();
}

function encoded(item: Item): string {
  if (!('value' in item)) return item.kind === 'ok' ? '+OK\r\n' : '$-1\r\n';
  const { value } = item;
  if (typeof value === 'number') return `:${value}\r\n`;
  if (typeof value === 'string') return `$${value.length}\r\n${value}\r\n`;
  return `*${value.length}\r\n${value.map(encoded).join('')}`;
}

/** A value of Lua, with the pairs of a table in a map. */
type Plain = Value | Map<Plain, Plain>;

function plainOf(value: Value): Plain {
  if (!(value instanceof LuaTable)) return value;
  const pairs = new Map<Plain, Plain>();
  for (let at = value.seek(0); at >= 0; at = value.seek(at + 1)) {
    pairs.set(plainOf(value.keyAt(at)), plainOf(value.valueAt(at)));
  }
  return pairs;
}

/** Converts an encoded reply by the rules of Redis for `redis.call`. */
function converted(reply: string): Plain {
  let at = 0;
  const field = (name: string, value: Plain) => new Map<Plain, Plain>([[name, value]]);
  const next = (): Plain => {
    const [sign, line] = [reply[at], reply.slice(at + 1, reply.indexOf('\r\n', at))];
    at += line.length + 3;
    const number = Number(line);
    if (sign === ':') return number;
    if (sign === '_') return undefined;
    if (sign === '+') return field('ok', line);
    if (sign === ',') return field('double', toNumber(line));
    if (number < 0) return false;
    if (sign === '$') {
      at += number + 2;
      return reply.slice(at - number - 2, at - 2);
    }
    const pairs = Array.from({ length: number }, (_, nth): [Plain, Plain] =>
      sign === '*' ? [nth + 1, next()] : [next(), sign === '~' || next()],
    );
    const table = new Map(pairs.filter(([, value]) => value !== undefined));
    return sign === '*' ? table : field(sign === '~' ? 'set' : 'map', table);
  };
  const value = next();
  expect(at).toBe(reply.length);
  return value;
}

test('both receivers keep any items, however they are given', async () => {
  await fc.assert(
    fc.property(items, (item) => {
      const [writer, receiver] = [new RespWriter(2), new LuaReceiver(2)];
      give(writer, item);
      give(receiver, item);
      expect(latin1(writer.take()) === encoded(item)).toBe(true);
      expect(plainOf(receiver.value)).toEqual(converted(encoded(item)));
    }),
    { numRuns: rounds(300) },
  );
});

function run({ keyspace }: Store, words: Command, protocol: Protocol): string {
  return latin1(keyspace.run({ commands: [words], isTransaction: false, watches: [] }, protocol));
}

test.each(Object.entries(COMMANDS_BY_TYPE))('a script gets what a client gets: %s', (_, table) => {
  for (const seed of testSeeds(rounds(4), 0)) {
    const protocol = (2 + (seed % 2)) as Protocol;
    const [ofClient, ofScript] = [new Store(), new Store()];
    for (const words of randomScenario(seed, 400, table).batches.flatMap((one) => one.commands)) {
      const command = KEY_COMMANDS.find(words[0]!);
      if (command === undefined) continue;
      const reply = run(ofClient, words, protocol);
      const receiver = new LuaReceiver(protocol);
      const own = command.run;
      const redirected = vi.spyOn(command, 'run');
      redirected.mockImplementation((all, keyspace) => own(all, keyspace, receiver));
      const error = run(ofScript, words, protocol);
      redirected.mockRestore();
      const where = `seed ${seed}: ${words.map(latin1).join(' ').slice(0, 200)}`;
      if (error !== '') expect(error, where).toBe(reply);
      else expect(plainOf(receiver.value), where).toEqual(converted(reply));
    }
  }
});

test('a word that a script has stored and changed is whole at its next use', () => {
  const script = `for _, change in ipairs({{'setrange', 0, 'x'}, {'setbit', 1, 0}, {'append', 'y'},
      {'bitfield', 'set', 'u8', 0, 1}}) do
    redis.call('set', 'changed', 'word')
    redis.call(change[1], 'changed', unpack(change, 2))
    redis.call('append', 'all', 'word')
  end
  return redis.call('get', 'all')`;
  expect(new Store().run('EVAL', [script, '0'])).toBe('word'.repeat(4));
});
