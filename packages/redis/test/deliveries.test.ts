import { once } from 'node:events';
import { connect } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { send, startPort } from './support.js';

/** This is more than the buffers of two sockets hold. */
const [ELEMENTS, ELEMENT_BYTES] = [8, 2_000_000];

it.each([true, false])(
  'a reply that waits in the node is delivered only if its client reads: %s',
  async (reads) => {
    const closed: boolean[] = [];
    const port = await startPort({
      receipts: {
        open: () => ({ id: 'pop', cover: { redeliver: [], atMostOnce: [] } }),
        close: (_receipt, isDelivered) => void closed.push(isDelivered),
      },
    });
    const pusher = await port.connect();
    await send(pusher, ...Array<string>(ELEMENTS).fill(`RPUSH jobs ${'x'.repeat(ELEMENT_BYTES)}`));
    const worker = connect(port.backend.own);
    onTestFinished(() => void worker.destroy());
    worker.write(`LPOP jobs ${ELEMENTS}\r\n`);
    await once(worker, 'readable');
    // A port that stops confirms at once what it has sent.
    await port.port.finish();
    expect(closed).toEqual([]);
    if (reads) worker.resume();
    else worker.destroy();
    await expect.poll(() => closed, { timeout: 10_000 }).toEqual([reads]);
  },
);

it('a pop stays delivered if its client leaves during a long reply behind it', async () => {
  const closed: boolean[] = [];
  const port = await startPort({
    receipts: {
      open: () => ({ id: 'pop', cover: { redeliver: [], atMostOnce: [] } }),
      close: (_receipt, isDelivered) => void closed.push(isDelivered),
    },
  });
  await send(await port.connect(), 'RPUSH jobs job', `SET long ${'x'.repeat(ELEMENT_BYTES)}`);
  const worker = connect(port.backend.own);
  worker.write(`LPOP jobs\r\n${'GET long\r\n'.repeat(ELEMENTS)}`);
  await once(worker, 'data');
  worker.destroy();
  await expect.poll(() => closed, { timeout: 10_000 }).toEqual([true]);
});
