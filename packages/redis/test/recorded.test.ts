import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { latin1 } from '@dle/common/internal';
import { describe, expect, onTestFinished, test } from 'vitest';
import { KEY_COMMANDS } from '../src/commands/run-step.js';
import type { Command, Endpoint } from '../src/index.js';
import { hasRedis, startRedis } from '../src/test-support/redis-server.js';
import { areEqual, nameOf } from '../src/testing/comparison.js';
import { COMMANDS_BY_TYPE, randomScenario } from '../src/testing/index.js';
import type { RandomCommands } from '../src/testing/random-commands.js';
import { commandOf, RawClient } from '../src/testing/raw-client.js';
import { startMemoryServer } from './support/memory-server.js';

/*
 * Replies of Redis 7.2, for machines without it. A file has the commands too, so it does not change
 * with the generators. `DLE_TEST_RECORD=1` asks Redis again, and makes a missing file anew.
 */

/** A line of a file: the words of a command, and then its reply. */
type Line = readonly string[];

const COMMANDS = 450;
const MAX_COMMAND_BYTES = 100;
/** Longer members would cost a collection its order. */
const MAX_WORD_BYTES = 64;
/** So many reads with replies of the same form are recorded. */
const MAX_ALIKE = 2;
const MAX_READ_BYTES = 400;
const IN_ORDER = /^(hgetall|hkeys|hvals|hscan|smembers|sscan|zscan)$/;
const OF_CONNECTION = /^(multi|exec|discard|watch|unwatch)$/;

describe.each(Object.entries(COMMANDS_BY_TYPE))('%s', (type, table) => {
  const file = new URL(`recorded/${type}.jsonl`, import.meta.url);
  const read = (): Line[] =>
    readFileSync(file, 'utf8')
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line));

  test.skipIf(!hasRedis('7.2'))('the record is that of Redis (needs Redis 7.2)', async () => {
    const redis = await startRedis(['--hz', '200']);
    onTestFinished(redis.stop);
    if (!process.env.DLE_TEST_RECORD) return expect(await replay(read(), redis)).toEqual(read());
    const lines = existsSync(file) ? await replay(read(), redis) : await record(table, redis);
    writeFileSync(file, lines.map((line) => `${JSON.stringify(line)}\n`).join(''));
  });

  test.each([16, 512])('the replies are as recorded, with pages of %i bytes', async (pageBytes) => {
    const memory = await startMemoryServer({ pageBytes });
    onTestFinished(memory.close);
    expect(await replay(read(), memory.backend.own)).toEqual(read());
  });
});

/** Returns the lines with the replies of `server`, where these differ in more than chance. */
async function replay(lines: readonly Line[], server: Endpoint): Promise<Line[]> {
  const commands = lines.map((line) => commandOf(...line.slice(0, -1)));
  const replies = await ask(commands, server);
  return lines.map((line, at) => {
    const [words, reply] = [commands[at]!, replies[at]!];
    const recorded = Buffer.from(line.at(-1)!, 'latin1');
    const isSame = areEqual(words, recorded, reply, IN_ORDER.test(nameOf(words)));
    return isSame ? line : line.with(-1, latin1(reply));
  });
}

async function record(table: RandomCommands, redis: Endpoint): Promise<Line[]> {
  const commands = randomScenario(1, COMMANDS, table)
    .batches.flatMap((batch) => batch.commands)
    .filter((words) => !OF_CONNECTION.test(nameOf(words)))
    .filter((words) => words.every(({ length }) => length <= MAX_WORD_BYTES))
    .filter((words) => Buffer.concat(words).length <= MAX_COMMAND_BYTES);
  commands.splice(commands.length >> 1, 0, commandOf('HELLO', '3'));
  const replies = (await ask(commands, redis)).map(latin1);
  const seen = new Map<string, number>();
  return commands.flatMap((words, at) => {
    const reply = replies[at]!;
    if (dependsOnTheDate(nameOf(words), reply)) return [];
    const form = `${nameOf(words)} ${words.length} ${reply.slice(0, reply[0] === '-' ? 30 : 2)}`;
    seen.set(form, (seen.get(form) ?? 0) + 1);
    const mayChange = KEY_COMMANDS.find(words[0]!)?.isWrite && reply[0] !== '-';
    const isWorthIt = seen.get(form)! <= MAX_ALIKE && reply.length <= MAX_READ_BYTES;
    return mayChange || isWorthIt ? [[...words.map(latin1), reply]] : [];
  });
}

/** The generators name fixed times from 4,000,000,000 seconds on. */
function dependsOnTheDate(name: string, reply: string): boolean {
  if (name.endsWith('ttl')) return /^:\d/.test(reply);
  if (name.endsWith('expiretime')) return /^:[1-3]/.test(reply);
  return name === 'xinfo' && /:\d{13}\r/.test(reply);
}

async function ask(commands: readonly Command[], server: Endpoint): Promise<Buffer[]> {
  const client = await RawClient.connect(server);
  onTestFinished(() => client.close());
  return client.send(commands);
}
