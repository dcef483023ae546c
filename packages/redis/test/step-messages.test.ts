import { expect, test, vi } from 'vitest';
import { StepMessages } from '../src/index.js';
import { receive, send, startPort } from './support.js';

/** Starts a port whose backend attaches `count` messages to each reply, as a script can. */
async function start(count: number) {
  const { backend, connect } = await startPort();
  const run = backend.run.bind(backend);
  let number = 0;
  const attach = (reply: Uint8Array): Uint8Array => {
    const messages = new StepMessages();
    for (let at = 0; at < count; at++) {
      messages.add(Buffer.from('news'), Buffer.from(`${number++}`), at === 1);
    }
    return messages.attachTo(reply);
  };
  backend.run = (steps, options, done) => run(steps, options, (all) => done(all.map(attach)));
  const subscriber = await connect();
  await send(subscriber, 'SUBSCRIBE news', 'SSUBSCRIBE news');
  return { ask: vi.spyOn(backend, 'ask'), subscriber, client: await connect() };
}

test.each([
  [['INCR a'], ':1'],
  [['MULTI', 'INCR a', 'EXEC'], ':1'],
  [['MULTI', 'INCR a', 'PING', 'EXEC'], ':1 +PONG'],
  [['SCAN 0'], '0'],
])('the messages of a step are published before those after it: %s', async (lines, reply) => {
  const { ask, subscriber, client } = await start(2);
  expect((await send(client, ...lines, 'PUBLISH news end')).slice(-2)).toEqual([reply, ':1']);
  const expected = ['message news 0', 'smessage news 1', 'message news end'];
  expect(await receive(subscriber, 3)).toEqual(expected);
  const requests = ask.mock.calls.map(([request]) => request!.join(' '));
  expect(requests).toEqual(['publish news 0', 'spublish news 1', 'publish news end']);
});

test('many messages of several steps keep their order', async () => {
  const { subscriber, client } = await start(300);
  expect(await send(client, 'INCR a', 'INCR a')).toEqual([':1', ':2']);
  const numbers = (await receive(subscriber, 600)).map((line) => Number(line.split(' ')[2]));
  expect(numbers).toEqual(numbers.map((_, at) => at));
});
