import type { Redis } from 'ioredis';
import { expect } from 'vitest';

/** The last size needs a chunked transfer, as a command and as a reply. */
const SIZES = [10, 300_000, 4_500_000];
const CLIENTS = 4;

/**
 * Lets clients write and take large values with their own names in them until `disturb` has ended.
 * Each must get only its own values, and each value once. `connect` is called once for each client.
 */
export async function exchangeOwnValues(
  connect: () => Redis,
  disturb: () => Promise<void>,
): Promise<void> {
  let isOver = false;
  const exchange = async (redis: Redis, client: number): Promise<void> => {
    const key = `own/${client}`;
    for (let round = client; !isOver || round < client + SIZES.length; round++) {
      const value = Buffer.alloc(SIZES[round % SIZES.length]!, `${client}.${round} `);
      expect(await redis.rpush(key, value)).toBe(1);
      const taken = await redis.lpopBuffer(key);
      expect(taken?.equals(value), `the value of client ${client} in round ${round}`).toBe(true);
    }
  };
  const clients = Array.from({ length: CLIENTS }, (_, client) => exchange(connect(), client));
  await Promise.all([...clients, disturb()].map((one) => one.finally(() => (isOver = true))));
}
