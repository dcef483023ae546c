import { SeededRandom, silentLogger, systemClock } from '@dle/common';
import { KeepAlive } from '@dle/common/internal';
import { refusingAddress } from '@dle/common/test-support';
import { expect, it, onTestFinished } from 'vitest';
import { ConnectionPool } from '../../src/transport/connection-pool.js';

it('a client follows any number of leaders over time', async () => {
  const parts = { clock: systemClock, random: new SeededRandom(1), logger: silentLogger };
  const pool = new ConnectionPool(
    { ...parts, keepAlive: new KeepAlive() },
    [await refusingAddress()],
    0,
  );
  onTestFinished(() => pool.close());
  const [endpoint] = pool.endpointRoute.connections();
  for (let port = 2; port < 60; port++) {
    pool.followLeader(endpoint!, `127.0.0.1:${port}`);
    const followed = pool.leaderRoute.connections().map(({ address }) => address);
    expect(followed).toContain(`127.0.0.1:${port}`);
    expect(followed.length).toBeLessThanOrEqual(17);
  }
});
