import { DleError, SeededRandom } from '@dle/common';
import { randomBelow, type TimeBudget, VERSION } from '@dle/common/internal';
import { turns as passTurns } from '@dle/common/test-support';
import { expect, test } from 'vitest';
import { GlobMatch, matchesGlob } from '../src/commands/glob.js';
import { receive, send, startPort, words } from './support.js';

/** A budget that allows one or two slices of work in each turn, and none while it is held. */
class Budget implements TimeBudget {
  turns = 0;
  #hasTime = false;
  #held: (() => void)[] | undefined;

  hasTime(): boolean {
    const hasTime = this.#hasTime;
    this.#hasTime = false;
    return hasTime;
  }

  postpone(work: () => void): void {
    this.turns++;
    const resume = (): void => {
      this.#hasTime = true;
      work();
      this.#hasTime = false;
    };
    if (this.#held === undefined) setImmediate(resume);
    else this.#held.push(resume);
  }

  /** Returns what lets the work go on that is postponed until the next call of `pass`. */
  hold(): { pass(): void; release(): void } {
    const held: (() => void)[] = [];
    this.#held = held;
    const pass = (): void => {
      this.#held = undefined;
    };
    const release = (): void => {
      pass();
      for (const work of held) work();
    };
    return { pass, release };
  }
}

async function start() {
  const turns = new Budget();
  const started = await startPort({}, { turns });
  return { ...started, turns, subscriber: await started.connect(), other: await started.connect() };
}

const many = (count: number, make: (at: number) => string): string[] =>
  Array.from({ length: count }, (_, at) => make(at));

const LONG_GLOB = `*${'a'.repeat(2_000)}b`;
const LONG_CHANNEL = `${'a'.repeat(4_000)}b`;

test('a match that pauses has the result of one that does not', () => {
  const random = new SeededRandom(1);
  const text = (letters: string, most: number): Buffer =>
    Buffer.from(
      many(randomBelow(random, most), () => letters[randomBelow(random, letters.length)]!).join(''),
    );
  const match = new GlobMatch();
  for (let round = 0; round < 5_000; round++) {
    const [pattern, channel] = [text('aab**?', 7), text('aab', 10)];
    const same = new RegExp(`^${`${pattern}`.replaceAll('?', '.').replaceAll('*', '.*')}$`);
    let found: boolean | undefined;
    while (found === undefined) found = match.advance(pattern, channel, 0);
    const expected = same.test(`${channel}`);
    expect([found, matchesGlob(pattern, channel)]).toEqual([expected, expected]);
  }
});

test.each([
  ['a long glob', [LONG_GLOB], `PUBLISH ${LONG_CHANNEL} x`, ':1'],
  ['many patterns', many(10_000, (at) => `*${at}`), `PUBLISH ${'a'.repeat(99)}7 x`, ':1'],
  ['many receivers', many(50, (at) => `[n${at}]*`), 'PUBLISH news x', ':50'],
  ['PUBSUB CHANNELS', [], `PUBSUB CHANNELS ${LONG_GLOB}`, LONG_CHANNEL],
  ['PUBSUB NUMPAT', many(5_000, (at) => `p${at}`), 'PUBSUB NUMPAT', ':5000'],
  ['CONFIG GET', [], `CONFIG GET${' *x'.repeat(50)} data*`, 'databases 16'],
])('long work goes on in later turns: %s', async (name, patterns, command, reply) => {
  const { turns, subscriber, other } = await start();
  if (name === 'PUBSUB CHANNELS') await send(subscriber, `SUBSCRIBE ${LONG_CHANNEL}`);
  if (patterns.length > 0) {
    await send(subscriber, `PSUBSCRIBE ${patterns.join(' ')}`);
    await subscriber.receive(patterns.length - 1);
    expect(turns.turns).toBeGreaterThan(patterns.length / 500);
  }
  turns.turns = 0;
  expect(await send(other, command)).toEqual([reply]);
  expect(turns.turns).toBeGreaterThan(20);
});

test('a message to many subscribers of one channel goes on in later turns', async () => {
  const { turns, connect, other } = await start();
  for (let at = 0; at < 300; at++) await send(await connect(), 'SUBSCRIBE news');
  turns.turns = 0;
  expect(await send(other, 'PUBLISH news x')).toEqual([':300']);
  expect(turns.turns).toBeGreaterThan(5);
});

test('a quick message does not overtake a slow one, nor does an event', async () => {
  const { port, subscriber, other } = await start();
  await send(subscriber, `PSUBSCRIBE ${LONG_GLOB}`, 'SUBSCRIBE b', 'SUBSCRIBE __keyspace@0__:b');
  const published = await send(other, `PUBLISH ${LONG_CHANNEL} 1`, 'PUBLISH b 2');
  expect(published).toEqual([':1', ':1']);
  expect(await port.answerInTurns(words(`publish ${LONG_CHANNEL} 3`))).toEqual(words('1'));
  await send(other, 'CONFIG SET notify-keyspace-events KA', `SET ${LONG_CHANNEL} x`, 'INCR b');
  const last = (await receive(subscriber, 5)).map((message) => message.split(' ').at(-1));
  expect(last).toEqual(['1', '2', '3', 'set', 'incrby']);
});

test('a subscriber does not get a message that was waiting before it came', async () => {
  const { port, turns, subscriber, other } = await start();
  await send(other, 'SUBSCRIBE news');
  const { pass, release } = turns.hold();
  expect(port.answer(words('publish news old'))).toEqual(words('1'));
  pass();
  await send(subscriber, 'SUBSCRIBE news');
  release();
  port.answer(words('publish news new'));
  expect(await receive(other, 2)).toEqual(['message news old', 'message news new']);
  expect(await receive(subscriber, 1)).toEqual(['message news new']);
});

test('subscribers lose their connections if 64 MiB of messages of other nodes wait', async () => {
  const { port, turns, subscriber, other } = await start();
  await send(subscriber, 'SUBSCRIBE news');
  const { release } = turns.hold();
  const question = [...words('publish news'), Buffer.alloc(8 * 1024 * 1024)];
  for (let at = 0; at < 7; at++) port.answer(question);
  expect(port.hasSubscribers).toBe(true);
  port.answer(question);
  release();
  await expect(subscriber.receive(1)).rejects.toThrow('closed');
  await send(other, 'SUBSCRIBE news');
  expect(await port.answerInTurns(question)).toEqual(words('1'));
});

test('a connection that closes during a long SUBSCRIBE leaves no subscription', async () => {
  const { port, subscriber } = await start();
  await send(subscriber, `SUBSCRIBE ${many(20_000, String).join(' ')}`);
  port.close();
  await passTurns(200);
  expect(port.hasSubscribers).toBe(false);
});

test('channels and patterns above their limits are refused', async () => {
  const { subscriber, other } = await start();
  const [pattern, channel] = ['p'.repeat(8_192), 'c'.repeat(65_536)];
  await send(subscriber, `PSUBSCRIBE ${pattern}`, `SUBSCRIBE ${channel}`);
  expect(await send(other, `PUBLISH ${channel} x`, 'PUBSUB NUMPAT')).toEqual([':1', ':1']);
  for (const command of ['PSUBSCRIBE', 'PUBSUB CHANNELS', 'CONFIG GET']) {
    expect((await send(other, `${command} ${pattern}p`))[0]).toMatch(/^-ERR DLE_LIMIT .* 8192 /);
  }
  for (const command of ['SUBSCRIBE', 'PUBLISH']) {
    expect((await send(other, `${command} ${channel}c x`))[0]).toMatch(/^-ERR DLE_LIMIT .* 65536 /);
  }
});

test('CONFIG SET refuses flags that would take long to read', async () => {
  const { other } = await start();
  const [reply] = await send(other, `CONFIG SET notify-keyspace-events ${'E'.repeat(257)}`);
  expect(reply).toMatch(/^-ERR CONFIG SET failed/);
});

test('a port lists its own channels and those of other ports', async () => {
  const other = await startPort();
  const subscriber = await other.connect();
  for (const name of ['', 'other', 'own']) await subscriber.send([words(`SUBSCRIBE ${name}`)]);
  const { connect } = await startPort({ ask: async (request) => [other.port.answer(request)] });
  await send(await connect(), 'SUBSCRIBE own');
  const [channels] = await (await connect()).send([words('PUBSUB CHANNELS')]);
  expect(`${channels}`).toBe('*3\r\n$3\r\nown\r\n$0\r\n\r\n$5\r\nother\r\n');
});

test.each(['SUBSCRIBE __keyevent@0__:set', 'PSUBSCRIBE *', 'PSUBSCRIBE __key*__:set'])(
  'a new subscriber gets no events of writes that its node applies late: %s',
  async (command) => {
    const { port, connect } = await startPort({ eventFlags: 'EA', catchUp: async () => 5 });
    const subscriber = await connect();
    await send(subscriber, command);
    await port.report(
      [5, 6].map((revision) => ({ name: 'set', key: Buffer.from(`k${revision}`), revision })),
    );
    expect((await receive(subscriber, 1))[0]).toMatch(/ k6$/);
  },
);

test('a setting of events that cannot be read does not end the node', async () => {
  const { backend, connect } = await startPort();
  const writer = await connect();
  backend.listener = undefined;
  let reads = 0;
  Object.defineProperty(backend, 'eventFlags', {
    get: () => {
      reads++;
      throw new DleError('DLE_IO', 'the disk has failed');
    },
  });
  expect((await send(writer, 'SET k 1'))[0]).toContain('OK');
  expect((await send(writer, 'CONFIG GET notify-keyspace-events'))[0]).toContain('DLE_IO');
  expect(reads).toBeGreaterThan(0);
});

test('a node that cannot catch up takes subscribers of messages, but not of events', async () => {
  const catchUp = () => Promise.reject(new DleError('DLE_UNAVAILABLE', 'no leader'));
  const subscriber = await (await startPort({ catchUp })).connect();
  expect(await send(subscriber, 'PSUBSCRIBE news*')).toEqual(['psubscribe news* :1']);
  await expect(send(subscriber, 'PSUBSCRIBE *')).rejects.toThrow('closed');
});

test('lost events end the connections of those who have missed them', async () => {
  let revision = 0;
  const { port, connect } = await startPort({ catchUp: async () => (revision += 10) });
  const [early, late, reader] = [await connect(), await connect(), await connect()];
  await send(early, 'PSUBSCRIBE *');
  await send(late, 'PSUBSCRIBE *');
  await send(reader, 'SUBSCRIBE news');
  port.lostEvents(20);
  await expect(early.receive(1)).rejects.toThrow('closed');
  expect(await send(await connect(), 'PUBLISH news x')).toEqual([':2']);
});

test('INFO counts keys that expire and subscriptions, and names the limit for clients', async () => {
  const { connect } = await startPort({
    countsIn: (database) => ({
      keyCount: database % 9 === 0 ? 2 : 0,
      expiring: { keys: 1, averageTtlMs: 1_499.6 + database },
    }),
    limits: { clients: 7, clientBytes: 9 },
  });
  await send(await connect(), 'SUBSCRIBE a', 'SUBSCRIBE b', 'PSUBSCRIBE c*');
  const [, info] = await send(await connect(), 'MSET a 1 b 2', 'INFO');
  const facts = ['db0:keys=2,expires=1,avg_ttl=1500', 'pubsub_channels:2', 'pubsub_patterns:1'];
  expect(info!.split(' ')).toEqual(
    expect.arrayContaining([
      ...facts,
      'db9:keys=2,expires=1,avg_ttl=1509',
      'maxclients:7',
      `dle_version:${VERSION}`,
    ]),
  );
});
