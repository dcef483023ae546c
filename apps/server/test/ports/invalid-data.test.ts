import { randomBytes } from 'node:crypto';
import { parseAddress } from '@dle/net';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { endpointOf, VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

let cluster: VirtualCluster;

beforeEach(async () => {
  cluster = await VirtualCluster.start(1);
});

afterEach(() => cluster.close());

/** Opens a connection and sends the bytes. The node must close it without waiting for a timeout. */
async function send(bytes: Uint8Array, thenEnd = false): Promise<void> {
  const socket = world.process(2).components.sockets.connect(parseAddress(endpointOf(1)));
  socket.on('error', () => socket.destroy());
  socket.write(bytes);
  if (thenEnd) socket.end();
  await world.until('a closed connection', () => socket.destroyed, 10);
}

async function expectServing(): Promise<void> {
  const client = cluster.newClient();
  await client.put('alive', 'yes');
  expect(`${await client.get('alive')}`).toBe('yes');
}

/** A header with the length `length` and a wrong checksum. The node must not use the length. */
function giant(length: number): Buffer {
  const header = Buffer.alloc(32);
  header.write('DLEW', 0);
  header[4] = 1;
  header[5] = 1;
  header.writeUInt16LE(32, 6);
  header.writeUInt32LE(length, 16);
  return header;
}

describe('a port that receives invalid data', () => {
  it.each([
    ['random bytes', () => randomBytes(4_096), false],
    ['an HTTP request', () => Buffer.from('GET / HTTP/1.1\r\nHost: x\r\n\r\n'.repeat(4)), false],
    ['a giant length', () => giant(0xffff_ffff), false],
    ['half a frame', () => giant(64).subarray(0, 20), true],
    ['nothing at all', () => Buffer.alloc(0), true],
  ])('survives %s, closes the connection and goes on serving', async (_, bytes, thenEnd) => {
    for (let round = 0; round < 20; round++) await send(bytes(), thenEnd);
    await expectServing();
  });

  it('logs why it has closed a connection, once for many connections', async () => {
    for (let round = 0; round < 50; round++) await send(randomBytes(4_096));
    await expectServing();
    const lines = cluster
      .logOf(1)
      .filter(({ message }) => message.includes('closed the connection with'));
    expect(lines).toMatchObject([{ code: 'DLE_BAD_FRAME' }]);
  });
});
