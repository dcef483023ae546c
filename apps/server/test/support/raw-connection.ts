import { silentLogger, systemClock, systemRandom } from '@dle/common';
import { type Rpc, TcpClient } from '@dle/net';
import type { VirtualProcess } from '@dle/virtual';
import { onTestFinished } from 'vitest';

/** Opens a connection of a client, on which the test sends requests itself. */
export async function connect(
  address: string,
  virtual?: VirtualProcess['components'],
): Promise<Rpc> {
  const components = { clock: systemClock, random: systemRandom, logger: silentLogger, ...virtual };
  const connection = new TcpClient(components, {
    addresses: [address],
    hello: () => ({ protocol: [1, 1], role: 'client', lane: 'client' }),
  });
  onTestFinished(() => connection.close());
  return connection.connect({ timeoutMs: 5_000 });
}
