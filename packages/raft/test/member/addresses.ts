import { randomInt } from 'node:crypto';
import { createServer } from 'node:net';

const [LOWEST, HIGHEST] = (process.env.DLE_TEST_PORTS ?? '10000-31999').split('-').map(Number) as [
  number,
  number,
];
/** Each worker of Vitest has its own block of ports, as for the clusters of the server. */
const BLOCK = Math.floor((HIGHEST - LOWEST + 1) / 16);
const FIRST = LOWEST + BLOCK * (Number(process.env.VITEST_POOL_ID ?? 0) % 16);
let position = randomInt(BLOCK);

/** Returns addresses that stay free while their member is down: no outgoing connection gets them. */
export async function freeAddresses(count: number): Promise<string[]> {
  const addresses: string[] = [];
  while (addresses.length < count) {
    const port = FIRST + (position++ % BLOCK);
    const isFree = await new Promise((resolve) => {
      const holder = createServer().once('error', () => resolve(false));
      holder.listen(port, '127.0.0.1', () => holder.close(() => resolve(true)));
    });
    if (isFree) addresses.push(`127.0.0.1:${port}`);
  }
  return addresses;
}
