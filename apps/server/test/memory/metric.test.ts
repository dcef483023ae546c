// @module-tag release

import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { connect as connectTls, createSecureContext } from 'node:tls';
import { describe, expect, it, onTestFinished } from 'vitest';
import { memoryMb } from './cgroups.js';
import { LONG_WAIT_MS, onSmallNodes, type SmallNodes } from './small-nodes.js';

async function metricMb({ cluster }: SmallNodes, id: number): Promise<number> {
  const text = await (await cluster.http(id, '/metrics')).text();
  return Number(/^dle_client_memory_bytes (\d+)$/m.exec(text)![1]) / 1024 ** 2;
}

describe.for([
  { what: 'idle connections', hasTls: false, connections: 3_000, sentBytes: 0 },
  { what: 'idle connections with TLS', hasTls: true, connections: 700, sentBytes: 0 },
  { what: 'incomplete requests', hasTls: false, connections: 30, sentBytes: 1_000_000 },
])('the metric is within a quarter of the resident memory', ({ what, hasTls, ...load }) => {
  const run = onSmallNodes({ mib: 512, hasTls, fill: async () => {} });
  it(`of ${what}`, (test) =>
    run(test, async (nodes) => {
      const { cluster, ca } = nodes;
      const used = await nodes.idOf('follower');
      const unused = (used % 3) + 1;
      const address = { host: '127.0.0.1', port: cluster.redisPorts[used - 1]! };
      const secureContext = createSecureContext({ ca });
      const sockets: Socket[] = [];
      onTestFinished(() => {
        for (const socket of sockets) socket.destroy();
      });
      while (sockets.length < load.connections) {
        const socket = hasTls ? connectTls({ ...address, secureContext }) : connect(address);
        sockets.push(socket.on('error', () => {}));
        socket.write('PING\r\n');
        await once(socket, 'data');
        if (load.sentBytes === 0) continue;
        socket.write(`*2\r\n$4\r\nECHO\r\n$${load.sentBytes}\r\n${'x'.repeat(load.sentBytes - 1)}`);
      }
      // The other follower is the reference, because a node shrinks some time after its start.
      const deviation = async (): Promise<number> => {
        const metric = (await metricMb(nodes, used)) - (await metricMb(nodes, unused));
        const resident =
          memoryMb(cluster.server(used).pid!) - memoryMb(cluster.server(unused).pid!);
        return Math.abs(metric / resident - 1);
      };
      await expect.poll(deviation, { timeout: LONG_WAIT_MS, interval: 1_000 }).toBeLessThan(0.25);
    }));
});
