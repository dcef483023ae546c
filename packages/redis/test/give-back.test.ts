import { once } from 'node:events';
import { connect } from 'node:net';
import { expect, test, vi } from 'vitest';
import { PortClient } from '../src/port/client.js';
import { encodeCommand } from '../src/testing/raw-client.js';
import { send, startPort, words } from './support.js';

const FILL = ['RPUSH l a b c', 'ZADD z 1 a 2.5 b inf c', 'SADD s a b c'];
const SHOW = ['LRANGE l 0 -1', 'ZRANGE z 0 -1 WITHSCORES', 'SORT s ALPHA'];
const POPS = [
  ...['LPOP l', 'RPOP l 2', 'LPOP l 9', 'BRPOP none l 0', 'LMPOP 2 none l LEFT COUNT 2'],
  ...['BLMPOP 0 1 l RIGHT', 'ZPOPMIN z', 'ZPOPMAX z 2', 'BZPOPMAX z 0', 'ZMPOP 1 z MIN COUNT 3'],
  ...['BZMPOP 0 1 z MAX', 'SPOP s', 'SPOP s 2', 'LPOP l,LPOP l,RPOP l'],
];

/** Sends commands, and calls `leave` after they have run and before their replies. */
async function leaveDuring(lines: string[], leave: 'destroy' | 'end', protocol = 2) {
  const { backend, port, connect: open } = await startPort();
  const other = await open();
  await send(other, ...FILL);
  const before = await send(other, ...SHOW);
  const socket = connect({ ...backend.own, allowHalfOpen: true });
  socket.write(encodeCommand(words(`HELLO ${protocol}`)));
  await once(socket, 'data');
  let received = '';
  socket.on('data', (chunk) => {
    received += chunk;
  });
  const run = backend.run.bind(backend);
  const left = Promise.withResolvers<void>();
  const enqueue = vi.spyOn(PortClient.prototype, 'enqueue');
  vi.spyOn(backend, 'run').mockImplementationOnce((steps, options, done) =>
    run(steps, options, async (replies) => {
      socket[leave]();
      const { link } = enqueue.mock.contexts.at(-1) as PortClient;
      enqueue.mockRestore();
      await vi.waitUntil(() => link.isGone, { interval: 2, timeout: 20_000 });
      done(replies);
      left.resolve();
    }),
  );
  socket.write(Buffer.concat(lines.map((line) => encodeCommand(words(line)))));
  await Promise.all([left.promise, once(socket, 'close')]);
  await vi.waitUntil(() => port.connectionCount === 1, { interval: 2, timeout: 20_000 });
  const after = async (): Promise<string[]> => send(other, ...SHOW);
  return { before, after, received };
}

test.each(POPS.flatMap((pop) => [2, 3].map((protocol) => [pop, protocol] as const)))(
  'what %s has taken for a client that has left goes back, in RESP%d',
  async (pop, protocol) => {
    const { before, after } = await leaveDuring(pop.split(','), 'destroy', protocol);
    await expect.poll(after, { interval: 5, timeout: 20_000 }).toEqual(before);
  },
);

test('a client that has only ended its side gets its elements, and they do not go back', async () => {
  const { after, received } = await leaveDuring(['LPOP l', 'LPOP l'], 'end');
  expect(received).toBe('$1\r\na\r\n$1\r\nb\r\n');
  expect((await after())[0]).toBe('c');
});
